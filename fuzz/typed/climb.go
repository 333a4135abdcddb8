package typed

// A request with many validated fields may never succeed by chance, and rates cannot be learned without successes. So
// while a method seldom succeeds, the generator climbs hills: most calls mutate the method's best call so far in one or
// two places. The best call is the one that ran the most code, and so probably passed the most checks.

// bestCall describes the call of a method that has come furthest. Its decisions are in place.bestDecision.
type bestCall struct {
	// depth is the number of edges in the user's code that the call ran. A success ranks above all earlier calls.
	depth int
	// decisions is the number of the call's decisions.
	decisions int
	// age counts the method's calls since the best call.
	age int
}

// callsPerDecay is the number of calls after which a best call counts for one edge less. It may have run much code for
// another reason than passing many checks.
const callsPerDecay = 40

// shouldMutateBest decides whether the next call of m is a mutation of its best call.
func (b *builder) shouldMutateBest(m *method) bool {
	seldom := m.calls.successes < 10+m.calls.tries/20
	return seldom && m.best.decisions > 1 && m.calls.tries > 10 && b.values.WithProbability(60)
}

// shouldBeSparse decides whether the next call of m leaves many fields empty. Most fields of a large request are
// optional, and checked only if they are set, such as the name of a parent that must exist.
func (b *builder) shouldBeSparse(m *method) bool {
	const large = 6
	seldom := m.calls.successes < min(m.calls.tries/8, 10)
	return m.TriesSparse && seldom && m.best.decisions >= large && b.values.WithProbability(50)
}

// keptDecision returns the best call's decision at p if the argument is to repeat it, or else nil.
func (b *builder) keptDecision(p *place) *decision {
	// Names say more about an ID than depth does: "not found" often runs more code than the next check.
	if !b.mutatesBest || p.bestDecision == nil || b.IntN(2*b.method.best.decisions) < 3 || b.hasNamedID(p) {
		return nil
	}
	return p.bestDecision
}

// noteDepth makes the latest call its method's best call, if it has succeeded or come at least as far.
func (b *builder) noteDepth(depth int, success bool) {
	s := &b.method.best
	s.age++
	if !success && depth < s.depth-s.age/callsPerDecay {
		return
	}

	// A success may well run less code than a failure, which builds an error.
	if success {
		depth = max(depth, s.depth) + 1
	}
	*s = bestCall{depth: depth, decisions: len(b.decisions)}
	for _, d := range b.decisions {
		d.place.bestDecision = &d
	}
}
