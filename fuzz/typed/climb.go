package typed

// A request with many validated fields may never succeed by chance, and rates cannot be learned without successes. So
// while a method seldom succeeds, most of its calls vary the one that has come furthest, in one or two places.

// summit describes the call of a method that has come furthest. Its decisions are in place.kept.
type summit struct {
	// depth is the amount of code that it ran, and decisions the number of its decisions.
	depth, decisions int
	// age counts the calls since then.
	age int
}

// maxAge is the number of calls after which a summit counts for less. It may have run much code for another reason than
// passing many checks.
const maxAge = 40

// shouldClimb decides whether the next call of m varies its summit.
func (b *builder) shouldClimb(m *method) bool {
	seldom := m.calls.successes < 10+m.calls.tries/20
	return seldom && m.summit.decisions > 1 && m.calls.tries > 10 && b.values.WithProbability(60)
}

// shouldBeSparse decides whether the next call of m leaves many fields empty. Most fields of a large request are
// optional, and checked only if they are set, such as the name of a parent that must exist.
func (b *builder) shouldBeSparse(m *method) bool {
	const large = 6
	seldom := m.calls.successes < min(m.calls.tries/8, 10)
	return m.TriesSparse && seldom && m.summit.decisions >= large && b.values.WithProbability(50)
}

// kept returns the decision of the summit at p if it is to be repeated, or else nil.
func (b *builder) kept(p *place) *decision {
	// Names say more about an ID than depth does: "not found" often runs more code than the next check.
	if !b.climbs || p.kept == nil || b.IntN(2*b.method.summit.decisions) < 3 || b.hasNamedID(p) {
		return nil
	}
	return p.kept
}

// noteDepth makes the latest call its method's summit, if it has come as far as that.
func (b *builder) noteDepth(depth int, success bool) {
	s := &b.method.summit
	s.age++
	if !success && depth < s.depth-s.age/maxAge {
		return
	}

	// A success may well run less code than a failure, which builds an error.
	if success {
		depth = max(depth, s.depth) + 1
	}
	*s = summit{depth: depth, decisions: len(b.decisions)}
	for _, d := range b.decisions {
		d.place.kept = &d
	}
}
