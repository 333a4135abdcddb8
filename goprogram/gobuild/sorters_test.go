//go:build cgo

package gobuild

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

func TestEditedSortersAreRefused(t *testing.T) {
	longtest.Require(t, "compiles Go modules")
	u := startProgram(t, "testdata/sorted", canister.OptBaseline)
	u.install(fsm.KindInstall)
	u.call("bid", 2)
	u.call("bid", 1)
	u.upgrade()

	built, err := Build(t.Context(), "testdata/sorted",
		Options{Cache: testcache.Builds(), Flags: Flags{Args: []string{"-tags=reversed"}}})
	u.check(err)
	u.module, err = workload.ParseModule("upgraded", built.Wasm)
	u.check(err)
	u.apply(u.change(fsm.KindUpgrade), "book.captured may have lost its order.*//lockstep:drop book.byItems.order "+
		"book.searched.order book.converted.order book.captured.order book.byIndexes.order "+
		"book.byKey.order book.byHand.order book.descending.order$")
}
