package fuzzer

import "github.com/lockstep-raft/lockstep/internal/fuzzer/generate"

// probe tries variations of the successful call t in its place, since a missing check shows only in a call that passes
// all others. It ends with one of the calls that succeeded.
func (w *walker) probe(t tried) (tried, error) {
	for range min(2*len(t.call.decisions), 12) {
		if err := w.undo(); err != nil {
			return t, err
		}
		d, err := w.newDraft(t.call.target, t.call, nil)
		if err != nil {
			return t, err
		}
		if d.SameCall(&t.call.Step) {
			continue
		}
		next, err := w.try(d)
		if err != nil {
			return t, err
		}
		w.learnLinks(d, !next.failed)
		if d.record(w.generator.valuer, !next.failed); !next.failed && w.generator.WithProbability(50) {
			t = next
		}
	}
	if err := w.undo(); err != nil {
		return t, err
	}
	return w.try(t.call)
}

// look asks a few queries, whose replies are values for later calls and may have peaks.
func (w *walker) look() error {
	for range (len(w.queries) + 2) / 3 {
		query, err := w.newDraft(generate.Pick(w.generator, w.queries), nil, w.history)
		if err == nil {
			err = w.observe(query)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
