package node

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

func TestLogHoldIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h logHold
		var now logMark
		// next takes a checkpoint after 100 entries of 1 MiB, and returns the highest index that it may remove.
		next := func(isDiskTight bool) uint64 {
			now = logMark{index: now.index + 100, bytes: now.bytes + 100<<20}
			return h.checkpoint(now, isDiskTight)
		}
		expect := func(what string, want ...uint64) {
			t.Helper()
			for _, want := range want {
				if got := next(false); got != want {
					t.Fatalf("%s: at %d, the log goes up to %d, want %d", what, now.index, got, want)
				}
			}
		}
		renew := func(writer, after uint64) {
			if err := h.renew(wire.Hold{Writer: writer, After: after}); err != nil {
				t.Fatal(err)
			}
		}

		expect("no writer", 100, 200)
		renew(1, 150)
		renew(2, 190)
		expect("the slower writer counts", slices.Repeat([]uint64{150}, 10)...)
		expect("beyond the limit, the log shrinks in steps", 600, 900, 1200, 1500, 1700)

		renew(1, 1750)
		expect("the writer has begun anew", 1700, 1700, 1700)
		time.Sleep(holdLease + 1)
		expect("the writer is gone", 2000, 2200)

		renew(1, 2200)
		if got := next(true); got != now.index {
			t.Errorf("on a full disk, the log stays after %d", got)
		}

		for writer := range uint64(maxHolders) {
			renew(writer, 0)
		}
		if h.renew(wire.Hold{Writer: maxHolders}) == nil {
			t.Error("the writers have no limit")
		}
	})
}

// sizedLog has the entries from first on except hole, all of one size.
type sizedLog struct {
	raft.LogStore
	first, hole uint64
	data        []byte
}

func (l sizedLog) FirstIndex() (uint64, error) { return l.first, nil }

func (l sizedLog) GetLog(index uint64, entry *raft.Log) error {
	if index == l.hole {
		return raft.ErrLogNotFound
	}
	entry.Data = l.data
	return nil
}

func TestLogHoldCountsTheLogFromBeforeARestart(t *testing.T) {
	for name, tc := range map[string]struct {
		entries, entryBytes, hole uint64
		hasWriter                 bool
		after                     uint64
		// want are the results of two checkpoints, with 100 entries between them.
		want [2]uint64
	}{
		"a usual log": {entries: 50_000, want: [2]uint64{50_000, 50_100}},
		"a long log shrinks in steps": {entries: 10*seedEntries + 5,
			want: [2]uint64{2*seedEntries + 5, 5*seedEntries + 5}},
		"a writer after a hole":      {entries: 500, hole: 400, hasWriter: true, after: 450, want: [2]uint64{400, 400}},
		"a writer reaches the limit": {entries: 992, entryBytes: 1 << 20, hasWriter: true, want: [2]uint64{0, 192}},
	} {
		var h logHold
		if tc.hasWriter {
			_ = h.renew(wire.Hold{After: tc.after}) // the first writer is never refused
		}
		now := logMark{index: tc.entries}
		h.seed(sizedLog{first: 1, hole: tc.hole, data: make([]byte, tc.entryBytes)}, now, seedEntries, defaultTrailing)

		got := [2]uint64{h.checkpoint(now, false),
			h.checkpoint(logMark{index: now.index + 100, bytes: 100 * tc.entryBytes}, false)}
		if got != tc.want {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

func TestAReleasedLogCountsAsRoom(t *testing.T) {
	const mib = 1 << 20
	for name, tc := range map[string]struct {
		room          diskRoom
		holds, extras bool
	}{
		"a long log": {room: diskRoom{free: 200 * mib, checkpoint: 10 * mib}},
		"a released log": {room: diskRoom{free: 200 * mib, reusable: 200 * mib, checkpoint: 10 * mib},
			holds: true, extras: true},
		"a full disk": {room: diskRoom{free: mib, reusable: 500 * mib, checkpoint: 10 * mib}, holds: true},
	} {
		holds, extras := tc.room.fitsHeldLog(), tc.room.fitsExtraCheckpoint()
		if holds != tc.holds || extras != tc.extras {
			t.Errorf("%s: it fits a held log: %v, and an extra checkpoint: %v", name, holds, extras)
		}
	}
}

func (c *cluster) skipIfDiskIsTight() {
	if c.nodes[0].current().checkpointer.isDiskTight() {
		c.t.Skip("the disk has no room for a held log or an extra backup")
	}
}

func TestEveryReplicaHoldsItsLog(t *testing.T) {
	c, client := startCounting(t, 2, 3, func(cfg *Config) {
		cfg.CheckpointEvery = 4
		cfg.TrailingLogs = 2
	})
	c.skipIfDiskIsTight()
	hold := func(after uint64) {
		for _, address := range c.addresses() {
			if err := client.HoldLog(c.ctx, address, 7, after); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.agree()
	after := c.nodes[0].Status().Index
	hold(after)

	c.addUntil(client, "counter", func() bool {
		return c.nodes[0].Status().Checkpoints.Index > after+30 && c.nodes[1].Status().Checkpoints.Index > after+30
	})
	for i := range c.nodes {
		if first := c.logBegins(i); first > after+1 {
			t.Errorf("the log of replica %d begins at %d, and is held after %d", i, first, after)
		}
	}

	// The log is released up to a checkpoint, and a slow replica takes few. Both have one before this index.
	later := max(c.nodes[0].Status().Index, c.nodes[1].Status().Index)
	hold(later)
	c.addUntil(client, "counter", func() bool {
		isReleased := func(i int) bool {
			return c.logBegins(i) > after+1 && c.nodes[i].Status().Checkpoints.Index > later+30
		}
		return isReleased(0) && isReleased(1)
	})
	err := client.Rounds(c.ctx, c.addresses()[0], after, func(uint64, []byte) error { return nil })
	if failed, _ := errors.AsType[*CallError](err); !errors.Is(err, ErrCompacted) || failed.Code != http.StatusGone {
		t.Errorf("the download of released entries ends with %v", err)
	}
	if first := max(c.logBegins(0), c.logBegins(1)); first > later+1 {
		t.Errorf("a log begins at %d, and is held after %d", first, later)
	}
}

func TestExtraBackupsKeepTheWayBack(t *testing.T) {
	c, client := startCounting(t, 1, 3, func(cfg *Config) { cfg.TrailingLogs = 1 })
	c.skipIfDiskIsTight()
	back := func(take func(context.Context, string) (*Backup, error)) {
		c.add(client, "counter", 3)
		b, err := take(c.ctx, c.addresses()[0])
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		if status := c.nodes[0].Status(); b.Round != status.Round || status.ApplySeconds <= 0 || status.RoundsApplied == 0 {
			t.Errorf("a backup of round %d, with the status %+v", b.Round, status)
		}
	}
	oldest := func() uint64 {
		metas, err := c.nodes[0].current().checkpoints.List()
		if err != nil {
			t.Fatal(err)
		}
		return metas[len(metas)-1].Index
	}

	for range 2 {
		back(func(ctx context.Context, address string) (*Backup, error) { return client.Backup(ctx, address, false) })
	}
	checkpoint, log := oldest(), c.logBegins(0)
	for range 3 {
		back(client.ExtraBackup)
	}
	if oldest() != checkpoint || c.logBegins(0) != log {
		t.Errorf("the oldest checkpoint has moved from %d to %d, and the log from %d to %d", checkpoint, oldest(), log,
			c.logBegins(0))
	}
}
