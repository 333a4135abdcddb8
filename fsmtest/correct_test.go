package fsmtest_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// correct are machines without a defect, each of another kind. More of them, with databases, are in the module fsmtest/public.
var correct = []struct {
	name    string
	machine func(testing.TB) raft.FSM
	command func(*rand.Rand) []byte
}{
	{"map", plain[correctMachine], toyCommand},
	{"background goroutine", newGarbage, toyCommand},
	{"batches", plain[batchesMachine], toyCommand},
	{"sync.Map and atomics", plain[sharedMapMachine], toyCommand},
	{"linked list", plain[queueMachine], toyCommand},
	{"heap", plain[heapMachine], numberCommand},
	{"graph with cycles", plain[graphMachine], numberCommand},
	{"cache on demand", plain[cacheMachine], toyCommand},
	{"configuration store", newMembers, toyCommand},
	{"lock from Snapshot to Release", plain[lockingMachine], toyCommand},
	{"treap", plain[treapMachine], numberCommand},
	{"search tree that Restore rebuilds", plain[searchTreeMachine], numberCommand},
}

func numberCommand(r *rand.Rand) []byte { return fmt.Appendf(nil, "%d %d", r.IntN(12), r.IntN(12)) }

// TestNoCorrectMachineIsAccused runs a few seeds. `make seeds` runs a thousand.
func TestNoCorrectMachineIsAccused(t *testing.T) {
	for _, c := range correct {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			heard := &recorder{TB: t}
			o := fsmtest.Options{New: c.machine, Command: c.command, Seeds: 6}
			if !longtest.Enabled() {
				o.Seeds = 1
			}
			fsmtest.Run(heard, o)
			for _, text := range append(heard.failures, heard.notes...) {
				t.Error(text)
			}
		})
	}
}

func FuzzMachine(f *testing.F) {
	fsmtest.Fuzz(f, fsmtest.Options{New: plain[correctMachine], Command: toyCommand})
}
