package fsmtest_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// This machine leaves a counter out of its snapshots. Run reports the field and the commands that expose it.
func ExampleRun_report() {
	heard := &recorder{TB: named{}}
	fsmtest.Run(heard, fsmtest.Options{
		New:     plain[counterMachine],
		Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "delete k%d", r.IntN(8)) },
	})
	fmt.Println(strings.Join(heard.failures, "\n"))
	// Output:
	// after Restore, the machine differs from the one that was saved:
	//     deleted:  1 before,  0 after
	// commands that show it (1 of 20 were enough):
	//      1  delete k3
	//      2  (snapshot, restore)
	// Snapshot does not write this field, or Restore does not rebuild it as it was.
	// If replicas need not agree on it: Options{Ignore: []string{"deleted"}}.
	// to repeat it: go test -run '^TestFSM$' -fsmtest.seed=1
}

// named is a test outside of go test.
type named struct{ testing.TB }

func (named) Name() string   { return "TestFSM" }
func (named) Cleanup(func()) {}
func (named) Log(...any)     {}

// ExampleRun and ExampleFuzz need a *testing.T and a *testing.F, so these two run their code.
func TestExampleRun(t *testing.T) { testFSM(t) }
func FuzzExample(f *testing.F)    { fuzzFSM(f) }
