//go:build cgo

package fsm

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
)

const (
	lostPage    = 2000
	scriptPages = scriptBytes / memstore.PageSize
)

// losingTracker never reports the run of pages that holds lostPage. It remembers its memories.
type losingTracker struct {
	memstore.Tracking
	memories []*memstore.Memory
}

func (l *losingTracker) Track(m *memstore.Memory, c memstore.MemoryConfig) (memstore.Mechanism, error) {
	l.memories = append(l.memories, m)
	under, err := l.Tracking.Track(m, c)
	return losingMechanism{under}, err
}

type losingMechanism struct{ memstore.Mechanism }

func (l losingMechanism) Collect(runs []memstore.PageRun) ([]memstore.PageRun, error) {
	runs, err := l.Mechanism.Collect(runs)
	return slices.DeleteFunc(runs, func(r memstore.PageRun) bool {
		return r.Start <= lostPage && lostPage < r.End
	}), err
}

func twoScripts(t *testing.T, cfg Config) *replica {
	r := newReplica(t, cfg)
	for _, name := range []string{"a", "b"} {
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: name, Module: scriptModule(t)}), StatusReplied)
	}
	return r
}

// A lost write stops the machine within one rotation, on demand, and before its instance is replaced.
func TestAuditFindsALostWrite(t *testing.T) {
	rounds := func(n int, msg Message) func(*replica) error {
		return func(r *replica) (err error) {
			for i := 0; i < n && err == nil; i++ {
				r.index++
				_, err = r.ApplyRound(r.index, &Round{Messages: []Message{msg}})
			}
			return err
		}
	}
	const rotation = 2 * scriptPages / auditRoundPages
	ways := map[string]func(*replica) error{
		"full":    func(r *replica) error { _, err := r.Audit(t.Context()); return err },
		"mapping": func(r *replica) error { r.checkpoint(); return r.tryMap(0) },
		"idle":    rounds(rotation, Message{Kind: KindOpenSession}),
		"busy":    rounds(rotation, update("b", "run", "")),
		"upgrade": rounds(1, Message{Kind: KindUpgrade, Canister: "b", Module: scriptModule(t)}),
		"limits":  rounds(1, Message{Kind: KindLimits, Canister: "b", Arg: []byte("Fuel=1000000")}),
	}
	eachTracker(t, func(t *testing.T, cfg Config) {
		cfg.Tracker = &losingTracker{Tracking: cfg.Tracker}
		for name, find := range ways {
			r := twoScripts(t, cfg)
			write := scriptOp(scriptFill, lostPage*memstore.PageSize+5, 1, 7)
			wantStatus(t, r.one(update("b", "run", string(write))), StatusReplied)
			err := find(r)
			got, ok := errors.AsType[*AuditError](err)
			want := memstore.MismatchError{Page: lostPage, Offset: 5, Live: 7}
			if !ok || got.Canister != "b" || *got.MismatchError != want || !errors.Is(r.Stopped(), got) {
				t.Errorf("%s: got %v, stopped by %v", name, err, r.Stopped())
			}
		}
	})
}

func TestAuditKeepsItsBudget(t *testing.T) {
	const rounds = 1000
	tracker := &losingTracker{Tracking: memstore.TrackerAuto}
	r := twoScripts(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache), Tracker: tracker})
	for range rounds {
		r.one(update("a", "run", ""))
	}
	audited := int(tracker.memories[0].Stats().Audited + tracker.memories[1].Stats().Audited)
	if off := audited - rounds*auditRoundPages; max(off, -off) > memstore.AuditSlice {
		t.Errorf("%d rounds audited %d pages", rounds, audited)
	}
}

// Full audits run concurrently with rounds, upgrades and restores. They are complete, and change no root.
func TestAuditDuringRounds(t *testing.T) {
	cfg := Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)}
	r, quiet := twoScripts(t, cfg), twoScripts(t, cfg)
	ctx, cancel := context.WithCancel(t.Context())
	var auditing sync.WaitGroup
	defer auditing.Wait()
	defer cancel()
	auditing.Go(func() {
		for {
			got, err := r.Audit(ctx)
			if errors.Is(err, context.Canceled) {
				return
			}
			if err != nil || got.Canisters != 2 || got.Pages != 2*scriptPages {
				t.Errorf("got %+v, %v", got, err)
				return
			}
		}
	})
	for n := range 60 {
		msg := update("b", "run", string(scriptOp(scriptFill, (n+1)<<16, 1<<17, n)))
		if n%20 == 19 {
			msg = Message{Kind: KindUpgrade, Canister: "a", Module: scriptModule(t)}
			r.checkpoint()
			if err := r.Restore(r.openNewest()); err != nil {
				t.Fatal(err)
			}
		}
		wantStatus(t, r.one(msg), StatusReplied)
		if quiet.one(msg); r.Latest() != quiet.Latest() {
			t.Fatalf("message %d: the roots differ", n)
		}
	}
}
