package fuzz

import (
	"math/bits"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// Once a sequence has given the program a generated nil pointer, a nil dereference counts only as a warning. Nearly
// every long sequence has such a pointer, so that rule would hide the program's own nil bugs. A sequence with this
// warning therefore runs again without generated nil pointers, and is a violation if it still fails.

// nilSuspects queues the sequences that are to run again without nil pointers.
type nilSuspects struct {
	traces []*sequence.Trace
	// seen counts the examples of each warning.
	seen map[runner.Key]uint
}

// add queues the first, second, fourth and so on example of each warning. A method that needs its argument fails for
// each nil, so most examples are alike.
func (n *nilSuspects) add(f *runner.Counterexample) {
	if n.seen == nil {
		n.seen = map[runner.Key]uint{}
	}
	n.seen[f.Key]++
	if bits.OnesCount(n.seen[f.Key]) == 1 {
		n.traces = append(n.traces, f.Trace)
	}
}

// repeatWithoutNil runs the queued sequences. A sequence that is queued meanwhile waits for the next call.
func (w *worker) repeatWithoutNil() error {
	traces := w.suspects.traces
	w.suspects.traces = nil

	for _, trace := range traces {
		if w.done() {
			break
		}
		steps := w.Encoded(w.WithoutNil(trace.Steps(), w.fillNil))
		if err := w.runSequence(seedWork, func() error { return w.replaySeed(steps) }); err != nil {
			return err
		}
	}
	return nil
}

// fillNil returns arg with a generated value in place of the nil pointer p.
func (w *worker) fillNil(m *runner.Method, arg []byte, p *candid.Part) []byte {
	g := w.generator
	g.Canister, g.Room = m.Canister, generate.MaxValues
	return slices.Concat(arg[:p.Start], g.AppendValue([]byte{1}, p.Type.Resolved().Elem, 1), arg[p.End:])
}
