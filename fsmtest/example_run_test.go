package fsmtest_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// testFSM would be named TestFSM in your state machine's package.
func testFSM(t *testing.T) {
	fsmtest.Run(t, fsmtest.Options{
		New:     func(t testing.TB) raft.FSM { return newToy() },
		Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "set k%d v%d", r.IntN(8), r.IntN(100)) },
	})
}

// Call Run from an ordinary test.
func ExampleRun() { _ = testFSM }
