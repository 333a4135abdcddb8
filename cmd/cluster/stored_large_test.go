package main

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gostate/statesource"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// A program that release 0.9.0 has built and installed saves its state into one growing buffer. Under rule set 8, it
// gets out with more than 512 MiB.
func TestStoredModuleIsUpgradedWithALargeState(t *testing.T) {
	longtest.Require(t, "it needs 6 GiB of memory")
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	check(unpackArchive(dir, filepath.Join(storedDir, "af91b986", "stored.tar.zst")))
	checkpoint, err := snapshot.OpenDir(filepath.Join(dir, "data/n1/checkpoints/checkpoint-13-2-0"))
	check(err)
	defer checkpoint.Close()
	canisters, err := statesource.FromCheckpoint(checkpoint)
	check(err)
	module, err := statesource.Named(canisters, "table").Module()
	check(err)

	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: testcache.Modules()})
	check(err)
	defer engine.Close()
	machine, err := fsm.New(fsm.Config{Engine: engine})
	check(err)
	defer machine.Close()
	check(machine.RestoreCheckpoint(checkpoint))
	apply := func(msg fsm.Message) {
		t.Helper()
		now := machine.Status()
		result, err := machine.ApplyRound(now.Index+1, &fsm.Round{Time: now.Time, Messages: []fsm.Message{msg}})
		if check(err); result.Results[0].Status != fsm.StatusReplied {
			t.Fatalf("%s: %s: %.300s", msg.Kind, result.Results[0].Status, result.Results[0].Text)
		}
	}

	const keys, keyBytes = 1040, 512 << 10
	for i := range keys {
		command := fmt.Appendf(nil, `{"Op":"set","Key":"%d%s"}`, i, strings.Repeat("k", keyBytes))
		blob := append(binary.AppendUvarint([]byte("DIDL\x01\x6d\x7b\x01\x00"), uint64(len(command))), command...)
		apply(fsm.Message{Kind: fsm.KindUpdate, Canister: "table", Method: "apply", Arg: blob})
	}
	apply(fsm.Charter{Cluster: machine.Status().Cluster, Rules: fsm.Rules8}.Message())
	apply(fsm.Message{Kind: fsm.KindUpgrade, Canister: "table", Module: module})

	if got := machine.Status().Canisters[0].PagesUsed * snapshot.PageSize; got < keys*keyBytes {
		t.Errorf("the program has %d bytes after its upgrade, want at least %d", got, keys*keyBytes)
	}
}
