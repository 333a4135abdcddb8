package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// A program that release 0.9.0 has built and installed saves its state into one growing buffer. Under rule set 8, it
// gets out with 544 MiB. The archive has its source, and the module that "cluster build" of that release made of it.
func TestStoredModuleIsUpgradedWithALargeState(t *testing.T) {
	longtest.Require(t, "it needs 7 GiB of memory")
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	check(unpackArchive(dir, filepath.Join(storedDir, "af91b986", "files.tar.zst")))
	old, err := os.ReadFile(filepath.Join(dir, "files.wasm"))
	check(err)
	built, err := gobuild.Build(t.Context(), filepath.Join(dir, "files"), gobuild.Options{Cache: testcache.Builds()})
	check(err)

	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: testcache.Modules(), OptLevel: canister.OptBaseline})
	check(err)
	defer engine.Close()
	machine, err := fsm.New(fsm.Config{Engine: engine})
	check(err)
	defer machine.Close()

	noArguments := []byte("DIDL\x00\x00")
	apply := func(msg fsm.Message) []byte {
		t.Helper()
		round, err := machine.ApplyRound(machine.Status().Index+1, &fsm.Round{Time: 1e18, Messages: []fsm.Message{msg}})
		check(err)
		if r := round.Results[0]; r.Status != fsm.StatusReplied {
			t.Fatalf("%s: %s: %.300s", msg.Kind, r.Status, r.Text)
		}
		return round.Results[0].Reply
	}
	call := func(method string) []byte {
		return apply(fsm.Message{Kind: fsm.KindUpdate, Canister: "files", Method: method, Arg: noArguments})
	}
	moveTo := func(rules fsm.Rules) {
		apply(fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: rules}.Message().WithSecret([32]byte{1}))
	}

	moveTo(fsm.Rules7)
	apply(fsm.Message{Kind: fsm.KindInstall, Canister: "files", Module: old, Arg: noArguments})
	for range 544 / 32 {
		call("add")
	}
	before := call("sum")

	moveTo(fsm.Rules8)
	apply(fsm.Message{Kind: fsm.KindUpgrade, Canister: "files", Module: built.Wasm})
	if after := call("sum"); !bytes.Equal(before, after) {
		t.Errorf("the sum has changed from %x to %x", before, after)
	}
}
