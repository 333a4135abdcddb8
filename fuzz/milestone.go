package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// milestone is something that has happened in a walk (see walk.go), such as one particular error, with a saved state in
// which it happened. Milestones are the corpus of walks, which resume from the rare ones. Edge coverage keeps only the
// first state that reached an edge, and that is often a dead end, such as a loan without a lender. So a milestone's
// state is replaced now and then.
type milestone struct {
	kind milestoneKind
	// hits counts how often the milestone has occurred.
	hits int
	// picks counts the walks that have started here.
	picks int
	// picksAtReplace is the value that picks had when a shortened history was last replaced by an unshortened one.
	picksAtReplace int
	// shortened is set if the shortener has removed the needless moves from history.
	shortened bool
	// score says how promising state is (see scoreOf).
	score float64
	// state is nil if it was evicted to free memory, or never saved.
	state *runner.State
	// history has the moves that led to state.
	history *history
	// actors are the main users of the walk that saved state.
	actors [][]byte
	// call is, for an error, a call that fails with that error in state.
	call *callDraft
	// failed is set if the milestone is an error.
	failed bool
	// method is set for a milestone of kindOutcome.
	method *methodStats
	// fuel is the least fuel that a call with this outcome has used. It tells a later check from an earlier one.
	fuel uint64
	// passRate counts the mutations of calls with this error, and how many of them got past it.
	passRate rate
	// bestCloseness is the greatest closeness so far, for an error or a milestone of kindDistance. The closeness of two
	// compared amounts is the smaller divided by the greater, from 0 to 1 (see branchDistance). Near 1, a small change
	// may flip the comparison.
	bestCloseness float64
}

// isBeyond reports whether the error m is more promising than the error other: it comes from a later check and is not
// much more common, or it is much rarer.
func (m *milestone) isBeyond(other *milestone) bool {
	if m.fuel > other.fuel {
		return m.hits < 4*other.hits
	}
	return 16*m.hits < other.hits && m != other
}

// milestoneKind says what has happened at a milestone.
type milestoneKind uint8

const (
	kindOutcome  milestoneKind = iota // a method ended in a certain way (see outcomeHash)
	kindPair                          // one method succeeded right after another, for the same or another caller
	kindPath                          // a method succeeded on a certain path through its code (see coverage.path)
	kindDistance                      // two amounts that a property compares were closer than ever
	milestoneKinds
)

const (
	// maxMilestones limits the milestones of each kind.
	maxMilestones = 1024
	// maxOutcomes limits the milestones of kindOutcome for one method.
	maxOutcomes = 32
	// maxMilestoneSteps is the length of the longest sequence from which a walk resumes.
	maxMilestoneSteps = 200
)

// milestones holds the milestones of a worker.
type milestones struct {
	w      *walker
	byKey  map[uint64]*milestone
	byKind [milestoneKinds][]*milestone
	// beingShortened is the milestone whose history the shortener is working on, or nil. No hits are counted meanwhile.
	beingShortened *milestone
	// foundShorter is set once the shortener's current try has reached that milestone with a shorter history.
	foundShorter bool
}

// find returns the milestone with a kind and key, which it creates if need be. Beyond maxMilestones, a new one is not
// kept.
func (all *milestones) find(kind milestoneKind, key uint64) *milestone {
	key = value.Mix(key, uint64(kind))
	m := all.byKey[key]
	if m == nil {
		if m = (&milestone{kind: kind}); len(all.byKind[kind]) < maxMilestones {
			all.byKey[key], all.byKind[kind] = m, append(all.byKind[kind], m)
		}
	}
	return m
}

func (all *milestones) each(yield func(*milestone) bool) {
	for _, list := range all.byKind {
		for _, m := range list {
			if !yield(m) {
				return
			}
		}
	}
}

// discard drops the saved states of sequences with at least the given size.
func (all *milestones) discard(size int) {
	for m := range all.each {
		if m.state != nil && m.state.Trace.Size() >= size {
			m.state = nil
		}
	}
}

// pickWeighted returns a random milestone of list that has a state, with a probability in proportion to its
// weight, or nil.
func (all *milestones) pickWeighted(list []*milestone, weight func(*milestone) float64) (chosen *milestone) {
	w := all.w
	sum := 0.0
	for _, m := range list {
		if m.state != nil {
			own := weight(m)
			if sum += own; w.generator.Float64()*sum < own {
				chosen = m
			}
		}
	}
	return chosen
}

// pickRare returns a random milestone of list, or nil. It prefers milestones that have a high score and were seldom
// picked.
func (all *milestones) pickRare(list []*milestone) *milestone {
	return all.pickWeighted(list, func(m *milestone) float64 {
		score := m.score
		if m.isIrreproducible() {
			return 0
		}
		if m.kind == kindPath {
			score *= 1 + 30/float64(20+m.hits)
		} else if m.failed && !m.isFrontier() {
			score /= 2
		}
		return score * score * score / float64((2+m.picks)*(2+m.picks))
	})
}

// failedCall sometimes returns a call of m that has reached a rare error, as a base for mutations, if m has no
// successful example yet. Otherwise it returns nil.
func (all *milestones) failedCall(m *runner.Method) *callDraft {
	record := &all.w.methods[m.Center]
	if len(record.examples) > 0 || !all.w.generator.WithProbability(50) {
		return nil
	}
	if known := all.pickRare(record.outcomes); known != nil && known.call != nil && known.call.target == m {
		return known.call
	}
	return nil
}

// isIrreproducible reports whether the walks from m have hardly ever reached it again. That holds for a path in an
// allocator or a garbage collector, which seems special only until other methods have taken it too.
func (m *milestone) isIrreproducible() bool {
	return (m.kind == kindPath || m.kind == kindPair) && m.picks > 4+6*m.hits
}

// isFrontier reports whether the error m comes from the deepest check that its method has reached, and the method
// seldom succeeds.
func (m *milestone) isFrontier() bool {
	later := func(other *milestone) bool { return other.failed && other.fuel > m.fuel }
	return m.method.successes < rareHits && !slices.ContainsFunc(m.method.outcomes, later)
}

// pickBlocked returns the deepest error of a random method that has never succeeded, or nil. It prefers errors that
// need earlier moves: a method that fails in the initial state mostly waits for another method to succeed.
func (all *milestones) pickBlocked() *milestone {
	return all.pickWeighted(all.byKind[kindOutcome], func(m *milestone) float64 {
		if !m.failed || m.method.successes > 0 || !m.isFrontier() {
			return 0
		}
		depth := float64(1 + min(m.history.len(), 4))
		return depth * depth / float64(10+m.picks)
	})
}

// recordHit counts a hit of m in the current state, and reports whether m now holds that state. A shorter history
// replaces the old one, and an equally long one sometimes does. A slightly longer one can replace only a shortened
// history from which many walks have started.
func (all *milestones) recordHit(m *milestone) bool {
	w := all.w
	if all.beingShortened != nil {
		if m != all.beingShortened || all.foundShorter || w.history.len() >= m.history.len() {
			return false
		}
		all.foundShorter = all.saveState(m)
		return all.foundShorter
	}

	m.hits++
	switch longer := w.history.len() - m.history.len(); {
	case m.state == nil || longer < 0:
		m.shortened = false
	case longer == 0 && w.generator.WithProbability(10):
	case m.shortened && m.picks > m.picksAtReplace+20 && longer < 6 && w.generator.WithProbability(10):
		m.shortened, m.picksAtReplace = false, m.picks
	default:
		return false
	}
	return all.saveState(m)
}

// saveState stores the current state and history in m, and reports whether it did. It refuses a long sequence.
func (all *milestones) saveState(m *milestone) bool {
	w := all.w
	if w.lengthOf(w.Trace) > maxMilestoneSteps {
		return false
	}
	m.state, m.history, m.actors = new(w.Save()), w.history, w.actors
	m.score = all.scoreOf(m)
	return true
}

// outcomeOf returns the milestone for the way in which a call of m ended.
func (all *milestones) outcomeOf(m *runner.Method, r *fsm.Result, failed bool) *milestone {
	w := all.w
	key, known := value.Mix(uint64(m.Center), all.outcomeHash(r, failed)), &w.methods[m.Center].outcomes
	if failed { // several checks may return the same error, such as false
		key = value.Mix(key, uint64(w.coverage.path))
	}

	// Beyond maxOutcomes, a method's new outcomes share two milestones: one for successes and one for errors.
	if len(*known) >= maxOutcomes && all.byKey[value.Mix(key, uint64(kindOutcome))] == nil {
		if key = uint64(m.Center) << 1; failed {
			key++
		}
	}

	outcome := all.find(kindOutcome, key)
	if outcome.method == nil && len(*known) < maxOutcomes {
		*known = append(*known, outcome)
	}
	outcome.method = &w.methods[m.Center]
	if outcome.failed = failed; outcome.fuel == 0 || r.Fuel < outcome.fuel {
		outcome.fuel = r.Fuel
	}
	return outcome
}

// outcomeHash identifies the kind of a result: its status, the cases of the variants, options and Booleans before its
// first vector, and the kind of an error's text.
func (all *milestones) outcomeHash(r *fsm.Result, failed bool) uint64 {
	w := all.w
	h := value.Mix(0, uint64(r.Status))
	addText := func(text string) {
		for _, b := range []byte(w.Stats.Masked(text)) {
			h = value.Mix(h, uint64(b))
		}
	}

	addText(r.Text)
	for _, p := range w.Stats.Messages.Decode(r.Reply).Parts {
		switch p.Type.Kind {
		case candid.Vec:
			return h
		case candid.Variant, candid.Opt, candid.Bool:
			h = value.Mix(h, uint64(r.Reply[p.Start]))
		case candid.Text:
			if failed {
				addText(string(value.Contents(value.Text, r.Reply[p.Start:p.End])))
			}
		}
	}
	return h
}

// scoreOf estimates how promising the state of m is. It sums the depths of the distinct methods in the history, where a
// depth is the number of moves that a method needs to succeed. A pair counts only as much as its shallower method
// allows, and a long history lowers the score.
func (all *milestones) scoreOf(m *milestone) float64 {
	w := all.w
	var centers []int
	sum, least := 1.0, 6.0

	// An unshortened history may have needless moves, so only its three newest methods count. A move that is not a
	// successful call, such as a wait or an upgrade, has the placeholder w.eventMethod, which does not limit a pair.
	for h := m.history; h != nil && (m.shortened || len(centers) < 3); h = h.older {
		center := h.call.target.Center
		depth := float64(max(min(w.methods[center].depth, 6), 1))
		if m.history.length-h.length < 2 && h.call.target != w.eventMethod && m.kind == kindPair {
			least = min(least, depth)
		}
		if !slices.Contains(centers, center) {
			centers, sum = append(centers, center), sum+depth
		}
	}

	if m.kind == kindDistance {
		sum = (sum + 10) * (m.bestCloseness + 0.1)
	}

	// repeats counts the moves whose method the history has more than once, apart from the first of each. The shortener
	// has removed the needless moves, so a path that still has a few repeats needs them, as in two deposits before a
	// withdrawal. Such a state is hard to reach by chance, and gets a bonus. Otherwise, many repeats lower the score.
	if repeats := float64(m.history.len() - len(centers)); m.shortened && m.kind == kindPath && repeats <= 3 {
		sum += 2 * repeats
	} else if m.shortened {
		sum *= min(1, float64(len(centers)+3)/float64(m.history.len()+1))
	}
	return sum * least / 6
}

// pick returns the milestone at which the next walk starts, or nil for a start elsewhere. Errors of methods that have
// never succeeded get extra energy, which falls with each pick.
func (all *milestones) pick() *milestone {
	w := all.w
	g := w.generator
	if blocked := all.pickBlocked(); blocked != nil && g.WithProbability(4+1000/(50+blocked.picks)) {
		return blocked
	}

	kind := g.Weighted([]int{kindOutcome: 15, kindPair: 35, kindPath: 28, kindDistance: 12, milestoneKinds: 10})
	if kind == int(kindDistance) && len(all.byKind[kind]) == 0 {
		kind = int(kindPath)
	}
	if kind == int(milestoneKinds) {
		return nil
	}
	return all.pickRare(all.byKind[kind])
}

// saveIfCloser stores the current state in m if closeness is a new best, or equals the best with a shorter history, or
// if m has no state. It reports whether it did.
func (all *milestones) saveIfCloser(m *milestone, closeness float64) bool {
	w := all.w
	if all.beingShortened != nil {
		return closeness >= m.bestCloseness && all.recordHit(m)
	}

	shorter := closeness == m.bestCloseness && w.history.len() < m.history.len()
	if (m.state != nil && closeness <= m.bestCloseness && !shorter) || !all.saveState(m) {
		return false
	}
	m.bestCloseness, m.shortened = closeness, m.shortened && shorter
	m.score = all.scoreOf(m)
	return true
}

// recordErrorHit is like recordHit for the outcome of a failed call. While the call's method seldom succeeds, the
// outcome keeps the state in which the call came closest to passing its check.
func (all *milestones) recordErrorHit(t tryResult) bool {
	m := t.outcome
	if m.method.successes >= rareHits || t.closeness == m.bestCloseness {
		return all.recordHit(m)
	}
	if all.beingShortened == nil {
		m.hits++
	}
	return all.saveIfCloser(m, t.closeness)
}
