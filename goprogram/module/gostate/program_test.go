//go:build cgo

package gostate_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// kindsModule builds testdata/kinds.
var kindsModule = sync.OnceValues(func() (workload.Module, error) {
	dir, err := os.MkdirTemp("", "lockstep-kinds-")
	if err != nil {
		return workload.Module{}, err
	}
	defer os.RemoveAll(dir)
	err = cmp.Or(os.CopyFS(dir, os.DirFS("testdata/kinds")),
		os.WriteFile(dir+"/go.mod", []byte("module kinds\ngo 1.24\n"), 0o666))
	if err != nil {
		return workload.Module{}, err
	}

	built, err := gobuild.Build(context.Background(), dir, gobuild.Options{Cache: testcache.Builds()})
	if err != nil {
		return workload.Module{}, err
	}
	return workload.ParseModule("kinds", built.Wasm)
})

// kinds is a state machine that runs testdata/kinds.
type kinds struct {
	*testing.T
	module  workload.Module
	machine *fsm.Machine
	index   uint64
}

func startKinds(t *testing.T) *kinds {
	k := &kinds{T: t}
	var err error
	k.module, err = kindsModule()
	k.check(err)

	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: testcache.Modules(), OptLevel: canister.OptBaseline})
	k.check(err)
	t.Cleanup(engine.Close)
	k.machine, err = fsm.New(fsm.Config{Engine: engine})
	k.check(err)
	t.Cleanup(func() { k.machine.Close() })

	k.apply(fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}.Message().WithSecret([32]byte{1}))
	k.apply(k.module.Installation())
	return k
}

func (k *kinds) check(err error) {
	if k.Helper(); err != nil {
		k.Fatal(err)
	}
}

func (k *kinds) apply(m fsm.Message) fsm.Result {
	k.Helper()
	k.index++
	round, err := k.machine.ApplyRound(k.index, &fsm.Round{Time: int64(k.index) * 1e9, Messages: []fsm.Message{m}})
	k.check(err)
	if r := round.Results[0]; r.Status != fsm.StatusReplied {
		k.Fatalf("%v %s: %s: %s", m.Kind, m.Method, r.Status, r.Text)
	}
	return round.Results[0]
}

// call sends an update with arguments in Candid's text, and returns its reply.
func (k *kinds) call(method, format string, args ...any) []byte {
	k.Helper()
	arg, err := candid.Encode("("+fmt.Sprintf(format, args...)+")", k.module.Interface.Methods[method].Args)
	k.check(err)
	return k.apply(fsm.Message{Kind: fsm.KindUpdate, Canister: "kinds", Method: method, Arg: arg}).Reply
}

// canister returns the program's newest state, which stays until the test ends.
func (k *kinds) canister() statesource.Canister {
	k.Helper()
	view, err := k.machine.View(k.Context(), fsm.NewestRound)
	k.check(err)
	k.Cleanup(func() { k.check(view.Release()) })
	return statesource.FromView(view)[0]
}

func (k *kinds) state() *gostate.State {
	k.Helper()
	c := k.canister()
	s, err := c.Open()
	k.check(err)
	return s
}

func (k *kinds) show(s *gostate.State, path string) *gostate.Node {
	k.Helper()
	n, err := s.Show(path, gostate.Options{})
	k.check(err)
	return n
}

func (k *kinds) compare(a, b *gostate.State, path string) gostate.Changes {
	k.Helper()
	changes, err := gostate.Compare(a, b, path, gostate.Options{})
	k.check(err)

	full, err := gostate.CompareInFull(a, b, path)
	k.check(err)
	if !slices.Equal(changeLines(changes), changeLines(full)) || changes.More != full.More {
		k.Errorf("the shortcut finds %.500q, and a full comparison %.500q", changeLines(changes), changeLines(full))
	}
	return changes
}

func lines(n *gostate.Node) []string { return n.Lines(func(path string) string { return path }) }
