package fsmtest_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// fuzzFSM would be named FuzzFSM in your state machine's package.
func fuzzFSM(f *testing.F) {
	fsmtest.Fuzz(f, fsmtest.Options{
		New:     func(t testing.TB) raft.FSM { return newToy() },
		Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "set k%d v%d", r.IntN(8), r.IntN(100)) },
	})
}

// Call Fuzz from a fuzz target, and run go test -fuzz FuzzFSM.
func ExampleFuzz() { _ = fuzzFSM }
