package gobuild

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// A failure that chaos has found in the replicas' module is replayed in one without JSON. It may need one order of a map.
func TestJSONMovesNoRandomNumber(t *testing.T) {
	longtest.Require(t, "compiles two Go modules")
	dir := testfiles.Write(t, map[string]string{"go.mod": "module p\n\ngo 1.24\n", "p.go": `package p

import "math/rand/v2"

type T struct{}
func New(string) *T { return new(T) }
func (*T) Roll() map[string]uint64 { return map[string]uint64{"n": rand.Uint64()} }
`})
	u := startProgram(t, dir, canister.OptBaseline)
	u.install(fsm.KindInstall)
	want := u.call("roll")

	built, err := Build(t.Context(), dir, Options{Cache: testcache.Builds(), NoJSON: true})
	u.check(err)
	u = startModule(t, built, canister.OptBaseline)
	u.install(fsm.KindInstall)
	u.expect("roll", want)
}
