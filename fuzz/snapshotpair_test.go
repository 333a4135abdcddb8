package fuzz

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func TestTheVerdictNamesALeftOutRestore(t *testing.T) {
	app := watModule(t, "app", pong, xIsZero, `(func (export "canister_update restore") (call $inc) (call $ok))`)
	app.SnapshotPair = []string{"restore"}

	r := searched(t, testConfig{Steps: 50}, app)
	wantVerdict(t, r, verdict.Held, "but no call of app.restore was generated")
	wantNote(t, r, "give the package's directory")
}
