package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// milestone is an event that walks count, with a saved state in which it occurred. Walks resume from the rare ones.
// Coverage keeps only the first state that reached an edge, which is often a dead end, such as a loan without a lender.
// So a milestone's state is replaced now and then.
type milestone struct {
	kind milestoneKind
	// hits counts the occurrences, and picks the walks that started here. pickedAt is the value of picks when the
	// history was last replaced by a long one.
	hits, picks, pickedAt int
	// short is set if the history was shortened. score is the result of scoreOf.
	short bool
	score float64
	// state is nil if it was discarded to free memory.
	state   *runner.State
	history *history
	actors  [][]byte
	// failed reports whether the milestone is an error. call is then a call that fails so in state.
	call   *draft
	failed bool
	method *methodRecord
	// fuel is the least fuel that a call with this outcome has used. It tells a later check from an earlier one.
	fuel uint64
	// escapes counts the variations of calls with this error, and those that got past it.
	escapes rate
	// peak is the greatest closeness so far, of a gap or an error.
	peak float64
}

// beyond reports whether the error m is more promising than the error other: it comes from a later check and is not
// much more common, or it is much rarer.
func (m *milestone) beyond(other *milestone) bool {
	if m.fuel > other.fuel {
		return m.hits < 4*other.hits
	}
	return 16*m.hits < other.hits && m != other
}

// milestoneKind is a kind of event.
type milestoneKind uint8

const (
	kindOutcome milestoneKind = iota // a method ended in a certain way (see outcomeHash)
	kindPair                         // one method succeeded right after another, for the same or another caller
	kindPath                         // a method succeeded on a certain way through its code (see coverage.path)
	kindGap                          // two amounts that a property compares were closer than ever
	milestoneKinds
)

const (
	// maxMilestones limits the milestones of each kind, and maxOutcomes those of kindOutcome for one method.
	maxMilestones = 1024
	maxOutcomes   = 32
	// maxResumeLength is the length of the longest sequence from which a walk resumes.
	maxResumeLength = 200
)

// milestones holds the milestones of a worker.
type milestones struct {
	w      *walker
	byKey  map[uint64]*milestone
	byKind [milestoneKinds][]*milestone
	// sought is the milestone whose history is being shortened, or nil. No other is counted meanwhile. reached is set
	// once it has a shorter history.
	sought  *milestone
	reached bool
}

// find returns the milestone with a kind and key, which it adds if there is room.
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

// weighted returns a random milestone of list that has a state, with a probability in proportion to its
// weight, or nil.
func (all *milestones) weighted(list []*milestone, weight func(*milestone) float64) (chosen *milestone) {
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

// rare returns a random milestone of list, or nil. It prefers those that lie deep and were seldom picked.
func (all *milestones) rare(list []*milestone) *milestone {
	return all.weighted(list, func(m *milestone) float64 {
		score := m.score
		if m.isAccident() {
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

// failedCall sometimes returns a call of m that has reached a rare error, as a base for variations, if m has no
// successful example yet. Otherwise it returns nil.
func (all *milestones) failedCall(m *runner.Method) *draft {
	record := &all.w.methods[m.Center]
	if len(record.examples) > 0 || !all.w.generator.WithProbability(50) {
		return nil
	}
	if known := all.rare(record.outcomes); known != nil && known.call != nil && known.call.target == m {
		return known.call
	}
	return nil
}

// isAccident reports whether the walks from m have hardly ever reached it again. A path in an allocator or a garbage
// collector is of that kind: it seems special only until other methods have taken it too.
func (m *milestone) isAccident() bool {
	return (m.kind == kindPath || m.kind == kindPair) && m.picks > 4+6*m.hits
}

// isFrontier reports whether an error is the latest check that a method has reached, and the method seldom passes it.
func (m *milestone) isFrontier() bool {
	later := func(other *milestone) bool { return other.failed && other.fuel > m.fuel }
	return m.method.successes < rareHits && !slices.ContainsFunc(m.method.outcomes, later)
}

// blocked returns the latest error of a random method that has never succeeded, or nil. It prefers errors that
// need earlier moves: a method that fails in the initial state mostly waits for another one to succeed.
func (all *milestones) blocked() *milestone {
	return all.weighted(all.byKind[kindOutcome], func(m *milestone) float64 {
		if !m.failed || m.method.successes > 0 || !m.isFrontier() {
			return 0
		}
		depth := float64(1 + min(m.history.len(), 4))
		return depth * depth / float64(10+m.picks)
	})
}

// reach counts a hit of m in the current state, and reports whether m now holds that state. A history that was
// shortened is mostly replaced only by an equally short history.
func (all *milestones) reach(m *milestone) bool {
	w := all.w
	if all.sought != nil {
		if m != all.sought || all.reached || w.history.len() >= m.history.len() {
			return false
		}
		all.reached = all.keep(m)
		return all.reached
	}
	m.hits++
	switch longer := w.history.len() - m.history.len(); {
	case m.state == nil || longer < 0:
		m.short = false
	case longer == 0 && w.generator.WithProbability(10):
	case m.short && m.picks > m.pickedAt+20 && longer < 6 && w.generator.WithProbability(10):
		m.short, m.pickedAt = false, m.picks
	default:
		return false
	}
	return all.keep(m)
}

func (all *milestones) keep(m *milestone) bool {
	w := all.w
	if w.lengthOf(w.Trace) > maxResumeLength {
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

// scoreOf estimates how promising the state of m is. A method counts for more the more moves it needs before it. The
// last two moves count most, and a long history counts against it.
func (all *milestones) scoreOf(m *milestone) float64 {
	w := all.w
	var centers []int
	sum, least := 1.0, 6.0
	for h := m.history; h != nil && (m.short || len(centers) < 3); h = h.older {
		center := h.call.target.Center
		depth := float64(max(min(w.methods[center].depth, 6), 1))
		if m.history.length-h.length < 2 && h.call.target != w.event && m.kind == kindPair {
			least = min(least, depth)
		}
		if !slices.Contains(centers, center) {
			centers, sum = append(centers, center), sum+depth
		}
	}
	if m.kind == kindGap {
		sum = (sum + 10) * (m.peak + 0.1)
	}
	if repeats := float64(m.history.len() - len(centers)); m.short && m.kind == kindPath && repeats <= 3 {
		sum += 2 * repeats
	} else if m.short {
		sum *= min(1, float64(len(centers)+3)/float64(m.history.len()+1))
	}
	return sum * least / 6
}

// pick returns the milestone at which the next walk starts, or nil.
func (all *milestones) pick() *milestone {
	w := all.w
	g := w.generator
	if blocked := all.blocked(); blocked != nil && g.WithProbability(4+1000/(50+blocked.picks)) {
		return blocked
	}
	kind := g.Weighted([]int{kindOutcome: 15, kindPair: 35, kindPath: 28, kindGap: 12, milestoneKinds: 10})
	if kind == int(kindGap) && len(all.byKind[kind]) == 0 {
		kind = int(kindPath)
	}
	if kind == int(milestoneKinds) {
		return nil
	}
	return all.rare(all.byKind[kind])
}

// raise keeps the current state in m if height is a new peak, and reports whether it did.
func (all *milestones) raise(m *milestone, height float64) bool {
	w := all.w
	if all.sought != nil {
		return height >= m.peak && all.reach(m)
	}
	shorter := height == m.peak && w.history.len() < m.history.len()
	if m.state != nil && height <= m.peak && !shorter || !all.keep(m) {
		return false
	}
	m.peak, m.short = height, m.short && shorter
	m.score = all.scoreOf(m)
	return true
}

// reachError is like reach for the outcome of a failed call. While the call's method seldom succeeds, the outcome keeps
// the state in which the call came closest.
func (all *milestones) reachError(t tried) bool {
	m := t.outcome
	if m.method.successes >= rareHits || t.closeness == m.peak {
		return all.reach(m)
	}
	if all.sought == nil {
		m.hits++
	}
	return all.raise(m, t.closeness)
}
