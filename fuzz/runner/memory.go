package runner

import (
	"bytes"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A memory leak is reported if repeating one call enlarges a canister in each quarter of the repetitions, and by more
// than a threshold in total. Garbage also accumulates until the collector runs, so the threshold depends on the
// language.
const (
	// minRepetitions is the number of repetitions from which a leak is judged.
	minRepetitions = 1000
	// leakBytes is the threshold for a module without a garbage collector.
	leakBytes = 256 << 10
	// collectedBytes is the threshold for Go and AssemblyScript.
	collectedBytes = 32 << 20
	// motokoBytes is the threshold for Motoko, whose collector first runs after 64 MiB.
	motokoBytes = 192 << 20
)

// memoryWatch follows the size of the called canister during a repeated call.
type memoryWatch struct {
	r    *Runner
	step sequence.Step
	// sizes holds the canister's size in bytes at the start, and after each quarter of the repetitions.
	sizes []uint64
}

func (r *Runner) watchMemory(s *sequence.Step) *memoryWatch {
	w := &memoryWatch{r: r, step: *s}
	w.sample(0)
	return w
}

// sample is called before the first repetition and after each one, with the number done so far. It records the
// canister's size at the start and after each quarter.
func (w *memoryWatch) sample(done int) {
	if c := w.r.Named(w.step.Canister); c != nil && done == w.step.Times*len(w.sizes)/4 {
		w.sizes = append(w.sizes, c.MemoryBytes+c.StableBytes)
	}
}

// verdict warns of a leak if the memory grew in every quarter, and by more than the threshold in total. It returns the
// failure that ends the sequence, if any.
func (w *memoryWatch) verdict() error {
	c := w.r.Named(w.step.Canister)
	if w.step.Times < minRepetitions || len(w.sizes) < 5 || c == nil {
		return nil
	}
	for i := range 4 {
		if w.sizes[i+1] <= w.sizes[i] {
			return nil
		}
	}
	if grown := w.sizes[4] - w.sizes[0]; grown >= leakBytes && grown >= leakThreshold(c.Module.Program) {
		w.r.report(&Counterexample{Key: Key{sequence.ProblemMemory, w.r.groupOf(c.Name), w.step.Method},
			canister: c.Name, subject: wording.Verbatim("the memory of " + c.Name),
			reason: wording.Format("only grows: by %d bytes for each equal call of %s", grown/uint64(w.step.Times),
				w.step.Method)})
	}
	return w.r.verdict()
}

// leakThreshold returns the threshold for p, in bytes. It recognizes the language by names in the module.
func leakThreshold(p *program.Program) uint64 {
	if _, motoko := p.Metadata("motoko:compiler"); motoko || bytes.Contains(p.Binary, []byte("__motoko_")) {
		return motokoBytes
	}
	if bytes.Contains(p.Binary, []byte("runtime.gcBgMarkWorker")) ||
		bytes.Contains(p.Binary, []byte("\x03env\x05abort")) {
		return collectedBytes
	}
	return leakBytes
}
