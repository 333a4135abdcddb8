//go:build cgo

package bitrot

import (
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// fakeAuditor is a machine whose audit and outcalls a test can replace.
type fakeAuditor struct {
	*fsm.Machine
	audit    func() error
	outcalls []fsm.Outcall
}

func (f *fakeAuditor) Audit(ctx context.Context) (fsm.AuditResult, error) {
	if f.audit != nil {
		return fsm.AuditResult{}, f.audit()
	}
	return f.Machine.Audit(ctx)
}

func (f *fakeAuditor) Outcalls(int) []fsm.Outcall { return f.outcalls }

// restoredGate returns a gate around a machine that maps a checkpoint.
func restoredGate(t *testing.T) (*Gate, *fakeAuditor) {
	t.Helper()
	engine, err := canister.NewEngine(canister.EngineConfig{})
	noError(t, err)
	t.Cleanup(engine.Close)
	machine, err := fsm.New(fsm.Config{Engine: engine})
	noError(t, err)
	auditor := &fakeAuditor{Machine: machine}
	gate := NewGate(machine, auditor)
	t.Cleanup(func() { noError(t, gate.Close()) })

	module, err := canister.ParseWAT([]byte(`(module (memory 1) (data (i32.const 0) "balance"))`))
	noError(t, err)
	install := fsm.Message{Kind: fsm.KindInstall, Canister: "a", Module: module}
	_, err = machine.ApplyRound(1, &fsm.Round{Messages: []fsm.Message{install}})
	noError(t, err)

	store, err := snapshot.OpenStore(snapshot.Config{Dir: t.TempDir(), Hashing: fsm.Hashing(), Merge: snapshot.MergeWhenAsked})
	noError(t, err)
	sink, err := store.Create(1, 1, 1, raft.Configuration{}, 1, nil)
	noError(t, err)
	captured, err := machine.Snapshot()
	noError(t, err)
	defer captured.Release()
	noError(t, captured.Persist(sink))

	_, reader, err := store.Open(sink.ID())
	noError(t, err)
	noError(t, gate.Restore(reader))
	return gate, auditor
}

// recording returns a fault that appends the kinds of its events to kinds.
func recording(kinds *[]history.Kind) Fault {
	return Fault{
		Random:   rand.New(rand.NewPCG(1, 2)),
		Record:   func(e history.Event) { *kinds = append(*kinds, e.Kind) },
		Eligible: func(fs.FileInfo) bool { return true },
		Changing: func(fs.FileInfo) error { return nil },
	}
}

func removeMappedFiles(t *testing.T, g *Gate) {
	view, err := g.View(t.Context(), fsm.NewestRound)
	if err == nil {
		err = errors.Join(os.RemoveAll(view.Checkpoint().Dir), view.Release())
	}
	if err != nil {
		t.Error(err)
	}
}

func TestStrike(t *testing.T) {
	found, missed := []history.Kind{history.Damaged}, []history.Kind{history.Damaged, history.Inspected}
	for name, tc := range map[string]struct {
		prepare func(*Gate, *fakeAuditor, *Fault)
		want    []history.Kind
	}{
		"the audit finds it": {func(*Gate, *fakeAuditor, *Fault) {}, found},
		"a removed file":     {func(g *Gate, _ *fakeAuditor, _ *Fault) { removeMappedFiles(t, g) }, found},
		"a blind audit":      {func(_ *Gate, a *fakeAuditor, _ *Fault) { a.audit = func() error { return nil } }, missed},
		"a pending outcall":  {func(_ *Gate, a *fakeAuditor, _ *Fault) { a.outcalls = []fsm.Outcall{{}} }, nil},
		"a closed machine":   {func(g *Gate, _ *fakeAuditor, _ *Fault) { g.Close() }, nil},
		"no eligible file": {func(_ *Gate, _ *fakeAuditor, f *Fault) {
			f.Eligible = func(fs.FileInfo) bool { return false }
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			var kinds []history.Kind
			gate, auditor := restoredGate(t)
			fault := recording(&kinds)
			tc.prepare(gate, auditor, &fault)

			struck, err := gate.Strike(t.Context(), fault)
			noError(t, err)
			if struck != (tc.want != nil) || !slices.Equal(kinds, tc.want) {
				t.Errorf("struck: %v, with events %v; want %v", struck, kinds, tc.want)
			}
			if _, err := auditor.Machine.Audit(t.Context()); snapshot.IsDamage(err) != struck {
				t.Errorf("struck: %v, but an audit returns %v", struck, err)
			}
		})
	}
}

func TestNoCallRunsBeforeTheAudit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate, auditor := restoredGate(t)
		var calls sync.WaitGroup
		var returned atomic.Int32
		auditor.audit = func() error {
			for _, call := range []func(){
				func() { gate.Apply(&raft.Log{Index: 2}) },
				func() { gate.Query(fsm.Query{Canister: "a", Method: "get"}) },
				func() { gate.Inspect(&fsm.Message{Kind: fsm.KindUpdate, Canister: "a", Method: "put"}) },
				func() { gate.Interface("a") },
			} {
				calls.Go(func() {
					call()
					returned.Add(1)
				})
			}
			synctest.Wait()
			if n := returned.Load(); n != 0 {
				t.Errorf("%d calls have passed the gate", n)
			}
			return errors.New("corrupt")
		}

		_, err := gate.Strike(t.Context(), recording(new([]history.Kind)))
		calls.Wait()
		if err != nil || returned.Load() != 4 {
			t.Errorf("%d of 4 calls ran after the audit; error %v", returned.Load(), err)
		}
	})
}
