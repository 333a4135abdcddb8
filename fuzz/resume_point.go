package fuzz

import (
	"math"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// resumePoints holds saved states from which the strategy typedCalls continues.
//
// That strategy can also resume at a corpus entry, which is the first state that reached some of the user's code. But
// the first state may be a dead end, such as an order for one item that cannot be split. So for each code path through
// an update, resumePoints keeps a few later states too, and replaces them as others come.
type resumePoints struct {
	paths []*pathStates
	// byPath has the same elements as paths, by userCoverage.path.
	byPath map[uint64]*pathStates
}

// pathStates holds saved states just after successful calls that took the same code path.
type pathStates struct {
	// states may have nil elements.
	states [4]*runner.State
	// hits counts the successful calls with this path.
	hits int
	// picks counts the sequences that have started at one of the states.
	picks int
}

const (
	// maxPaths limits resumePoints.paths.
	maxPaths = 256
	// maxResumeSteps is the length of the longest sequence that is worth resuming. After a longer one, the state has so
	// many objects that the next calls seldom use the same one.
	maxResumeSteps = 40
)

// note counts a successful update, and may save the state after it. It prefers the states of short sequences.
func (l *resumePoints) note(w *worker) {
	p := l.byPath[w.userCoverage.path]
	if p == nil && len(l.paths) < maxPaths {
		p = new(pathStates)
		l.paths = append(l.paths, p)
		l.byPath[w.userCoverage.path] = p
	}
	if p == nil || !w.savesStates() {
		return
	}
	p.hits++

	g := w.generator
	slot, length := &p.states[g.IntN(len(p.states))], w.lengthOf(w.Trace)
	switch {
	case length > maxResumeSteps && p.hits > 1:
	case *slot == nil || length < w.lengthOf((*slot).Trace) || g.WithProbability(20):
		*slot = new(w.Save())
	}
}

// resume goes to a state in l or to a corpus entry, and reports whether there was one.
func (l *resumePoints) resume(w *worker) (bool, error) {
	if w.generator.WithProbability(60) {
		if s := l.pickPath(w.generator); s != nil {
			return true, w.goTo(s.Trace, s)
		}
	}
	if e := pickUserEntry(w); e != nil {
		return true, w.goTo(e.trace, e.after)
	}
	return false, nil
}

// pickPath returns a state after a path that is rare and was seldom picked, or nil.
func (l *resumePoints) pickPath(g *stepGenerator) *runner.State {
	var chosen *pathStates
	sum := 0.0
	for _, p := range l.paths {
		weight := 1 / math.Sqrt(float64(2+p.hits)) / float64(2+p.picks)
		if sum += weight; g.Float64()*sum <= weight {
			chosen = p
		}
	}
	if chosen == nil {
		return nil
	}

	chosen.picks++
	for range 8 {
		if s := generate.Pick(g, chosen.states[:]); s != nil {
			return s
		}
	}
	return nil
}

// pickUserEntry returns a corpus entry with new coverage of the user's packages, or nil. It prefers entries that are
// short, have many different updates, and were seldom resumed.
func pickUserEntry(w *worker) (chosen *corpusEntry) {
	sum := 0.0
	for _, e := range w.corpus {
		length := w.lengthOf(e.trace)
		if e.userNovelty == nothingNew || length > 2*maxResumeSteps {
			continue
		}

		promise := float64(1+e.variety) / float64(1+e.resumed)
		if e.userNovelty == newEdge {
			promise *= 4
		}
		weight := promise * promise / float64(10+length)
		if sum += weight; w.generator.Float64()*sum <= weight {
			chosen = e
		}
	}

	if chosen != nil {
		chosen.resumed++
	}
	return chosen
}

// appendStates appends the saved states of l to states. Some may be nil.
func (l *resumePoints) appendStates(states []*runner.State) []*runner.State {
	for _, p := range l.paths {
		states = append(states, p.states[:]...)
	}
	return states
}

// discard drops the saved states, so that their pages can be freed.
func (l *resumePoints) discard() {
	for _, p := range l.paths {
		clear(p.states[:])
	}
}
