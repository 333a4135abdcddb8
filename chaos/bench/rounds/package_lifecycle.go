package rounds

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

const (
	// restSlices is the length of the rest, in slices. By default it outlasts the quiet time before a mapping.
	restSlices = 40
	// maxUpgradeMB keeps the pause of an upgrade within the timeout of a call.
	maxUpgradeMB = 300
)

// measureRest measures the memory of systems that answer only a few reads, which keep Lockstep's copy for queries.
func (b *bench) measureRest(ctx context.Context) error {
	b.Progress("at rest")
	for range restSlices {
		for _, w := range b.ways {
			if _, err := w.run(ctx, load{op: reads, clients: 1, length: time.Nanosecond, random: true}); err != nil {
				return err
			}
		}
		ctxwait.Sleep(ctx, b.Slice) // the next read reports an interruption
	}

	for _, w := range b.ways {
		row := Row{Operation: atRest, Way: w.name, StateMB: b.stateMB}
		if err := w.system.addMemory(&row); err != nil {
			return err
		}
		b.result.Rows = append(b.result.Rows, row)
	}
	return nil
}

// measureUpgrade upgrades Lockstep's program while one client writes. The row has that client's longest call.
func (b *bench) measureUpgrade(ctx context.Context, w *way, module []byte) error {
	b.Progress("upgrading")
	client, err := b.connect(w.store.(jsonStore).address, true)
	if err != nil {
		return err
	}

	// A custom section makes it another module, which the replicas must compile.
	edited := append(slices.Clip(module), "\x00\x05\x04edit"...)
	upgraded := make(chan error, 1)
	go func() {
		_, err := reply(client.Change(ctx, "store", fsm.Message{Kind: fsm.KindUpgrade, Module: edited}))
		upgraded <- err
	}()

	l := load{op: writes, clients: 1, length: b.Slice, random: true}
	row := Row{Operation: upgrading, Clients: 1, Way: w.name, StateMB: b.stateMB}
	for len(upgraded) == 0 {
		s, err := w.run(ctx, l)
		if err != nil {
			return err
		}
		row.Longest = max(row.Longest, w.row(l, s).Longest)
	}
	if err := <-upgraded; err != nil {
		return err
	}

	err = w.system.addMemory(&row)
	b.result.Rows = append(b.result.Rows, row)
	return err
}
