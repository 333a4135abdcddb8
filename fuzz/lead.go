package fuzz

import (
	"math"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// leads holds the states from which the strategy typedCalls resumes. There are two kinds. A corpus entry is the first
// state that reached some code of the user's. But the first may be a dead end, such as an order for one item that
// cannot be split. So for each path through an update, a few later states are kept too, and replaced as others come.
type leads struct {
	paths []*pathLeads
	// byPath is indexed by ownCoverage.path.
	byPath map[uint64]*pathLeads
}

// pathLeads are states just after successful calls that took the same path.
type pathLeads struct {
	// states may have nil elements.
	states [4]*runner.State
	// hits counts those calls, and picks the sequences that have started here.
	hits, picks int
}

const (
	// maxPaths limits leads.paths.
	maxPaths = 256
	// maxLeadLength is the length of the longest sequence from which to resume. A longer one has too many objects for
	// the next calls to meet at one.
	maxLeadLength = 40
)

// note may keep the current state, which follows a successful update.
func (l *leads) note(w *worker) {
	p := l.byPath[w.own.path]
	if p == nil && len(l.paths) < maxPaths {
		p = new(pathLeads)
		l.paths = append(l.paths, p)
		l.byPath[w.own.path] = p
	}
	if p == nil || !w.saves() {
		return
	}
	p.hits++

	g := w.generator
	slot, length := &p.states[g.IntN(len(p.states))], w.lengthOf(w.Trace)
	switch {
	case length > maxLeadLength && p.hits > 1:
	case *slot == nil || length < w.lengthOf((*slot).Trace) || g.WithProbability(20):
		*slot = new(w.Save())
	}
}

// resume goes to a lead, and reports whether there was one.
func (l *leads) resume(w *worker) (bool, error) {
	if w.generator.WithProbability(60) {
		if s := l.pickPath(w.generator); s != nil {
			return true, w.goTo(s.Trace, s)
		}
	}
	if e := pickOwnEntry(w); e != nil {
		return true, w.goTo(e.trace, e.after)
	}
	return false, nil
}

// pickPath returns a state after a path that is rare and was seldom picked, or nil.
func (l *leads) pickPath(g *generator) *runner.State {
	var chosen *pathLeads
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

// pickOwnEntry returns a corpus entry with new coverage of the user's packages, or nil. Those that were tried least come
// first.
func pickOwnEntry(w *worker) (chosen *entry) {
	sum := 0.0
	for _, e := range w.corpus {
		length := w.lengthOf(e.trace)
		if e.own == nothingNew || length > 2*maxLeadLength {
			continue
		}

		promise := float64(1+e.variety) / float64(1+e.resumed)
		if e.own == newEdge {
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

// appendStates appends the saved states that only l holds.
func (l *leads) appendStates(states []*runner.State) []*runner.State {
	for _, p := range l.paths {
		states = append(states, p.states[:]...)
	}
	return states
}

// discard drops those states.
func (l *leads) discard() {
	for _, p := range l.paths {
		clear(p.states[:])
	}
}
