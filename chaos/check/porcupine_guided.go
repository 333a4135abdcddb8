package check

import (
	"cmp"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// GuidedModel returns a model that accepts the same complete orders of ops as Model, but rejects a call at once if a
// call that must precede it is still open. Porcupine then orders linearizable calls without backtracking, which may
// otherwise take exponential time. Its partial orders are shorter, so Model explains a violation better.
func GuidedModel(ops []porcupine.Operation) porcupine.Model {
	calls := make([]call, len(ops))
	for i, op := range ops {
		calls[i] = op.Input.(call)
	}
	slices.SortFunc(calls, compareCalls)
	return porcupine.Model{
		Init: func() any { return 0 }, // the number of calls in the order so far
		Step: func(done, input, _ any) (bool, any) {
			before, _ := slices.BinarySearchFunc(calls, input.(call), compareCalls)
			return done.(int) >= before, done.(int) + 1
		},
	}
}

// compareCalls orders calls by round, and a round's messages before its queries.
func compareCalls(a, b call) int {
	reads := func(c call) int {
		if c.class == history.Query {
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(a.round, b.round), reads(a)-reads(b))
}
