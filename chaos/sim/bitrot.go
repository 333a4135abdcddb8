package sim

import (
	"context"
	"io/fs"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/bitrot"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
)

// corruptPageRetry is the time between two attempts of plan.CorruptPage.
const corruptPageRetry = 50 * time.Millisecond

// gated wraps the replica's state machine for plan.CorruptPage, if the plan has such a fault. Bare raft is left out,
// since it cannot repair a replica.
func (inc *incarnation) gated(machine node.Machine) node.Machine {
	c := inc.m.c
	auditor, audits := inc.stateMachine().(bitrot.Auditor)
	needed := slices.ContainsFunc(c.plan.Faults, func(f plan.Fault) bool { return f.Kind == plan.CorruptPage })
	if !needed || !audits || c.seams.Bare {
		return machine
	}

	gate := bitrot.NewGate(machine, auditor)
	inc.pageGate.Store(gate)
	return gate
}

// corruptPages changes one mapped page of each given replica, as soon as it has one and reserveForCorruption allows it.
// It gives up when the fault ends.
func (c *injector) corruptPages(f injection) endFunc {
	var hits atomic.Uint64
	ctx, cancel := context.WithCancel(context.Background())
	for _, n := range f.nodes {
		go func() {
			for !c.corruptPage(ctx, c.members[n-1], f.number, &hits) && ctxwait.Sleep(ctx, corruptPageRetry) {
			}
		}()
	}
	return func() uint64 {
		cancel()
		return hits.Load()
	}
}

// corruptPage makes one attempt, and reports whether it has changed a page. It counts the hit before the audit, which a
// slow disk can delay beyond the fault's end.
func (c *injector) corruptPage(ctx context.Context, m *member, fault int, hits *atomic.Uint64) bool {
	inc := m.current()
	if inc == nil || !inc.ready() || inc.pageGate.Load() == nil {
		return false
	}
	release, ok := c.reserveForCorruption(m.number)
	if !ok {
		return false
	}
	defer release()

	// After a crash, the next incarnation shares the files, and this gate does not protect it.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(inc.ctx, cancel)()

	var stream uint64
	m.rng.with(func(r *rand.Rand) { stream = r.Uint64() })
	struck, err := inc.pageGate.Load().Strike(ctx, bitrot.Fault{
		Number: uint32(fault),
		Random: rand.New(rand.NewPCG(c.plan.Seed, stream)),
		Record: func(e history.Event) {
			e.Node = uint8(m.number)
			c.record(e)
		},
		Eligible: func(fs.FileInfo) bool { return true }, // only samples share a simulated replica's files
		Changing: func(file fs.FileInfo) error {
			inc.files.MarkCorrupted(file) // no later sample is taken from this replica
			err := c.replayer.samples.unshare(file)
			if err == nil {
				hits.Add(1)
			}
			return err
		},
	})
	if err != nil {
		inc.record(history.Event{Kind: history.Note, Fault: uint32(fault), Text: err.Error()})
	}
	return struck
}
