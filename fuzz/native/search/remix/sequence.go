package remix

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// This file generates one sequence. It replays a prefix of a unit test or a corpus entry to reach an interesting state,
// and then adds waits and mutated calls.

// swarmConfig has the random settings of one sequence. No setting suits all bugs, so each sequence has its own (Groce
// et al., "Swarm Testing", 2012).
type swarmConfig struct {
	// methods lists the methods to call. A method occurs several times if it is to be called more often.
	methods []*method
	// mutatePercent is the base probability that a mutation changes a scalar.
	mutatePercent int
	// recentPercent is the probability that a reused value is one of the last few at its source.
	recentPercent int
	// reusePercent is the probability that an unchanged scalar is replaced by a value from an earlier call. It is
	// higher for an issued value.
	reusePercent int
	// waitPercent is the probability that a step is a wait.
	waitPercent int
}

// chooseSwarmConfig sets s.swarm, and chooses the places that the sequence mutates often.
func (s *search) chooseSwarmConfig() {
	st := swarmConfig{mutatePercent: pick(s.random, 3, 10, 25), recentPercent: pick(s.random, 20, 50, 90),
		waitPercent: pick(s.random, 0, 5, 15), reusePercent: pick(s.random, 15, 50, 85)}
	for _, p := range s.places {
		p.mutatesOften = len(p.examples) > 0 && !p.isIssued && s.percent(15)
	}

	// add takes a method with a probability proportional to its weight, and a query less often.
	heaviest := slices.MaxFunc(s.methods, func(a, b *method) int { return a.Weight - b.Weight }).Weight
	add := func(m *method) {
		if m != nil && s.IntN(heaviest) < m.Weight && (!m.Query || s.percent(25)) {
			st.methods = append(st.methods, m)
		}
	}

	// Favor the methods of one test, since they belong together.
	theme := pick(s.random, s.tests...)
	for range pick(s.random, 0, 6, 20) {
		add(pick(s.random, theme...).method)
	}

	// Then give every method a random frequency, which may be 0, until there is at least one method.
	counts := pick(s.random, []int{1, 1, 2}, []int{0, 0, 1, 1, 2, 6}, []int{0, 0, 0, 0, 3, 8})
	for more := true; more; more = len(st.methods) == 0 {
		for _, m := range s.methods {
			for range pick(s.random, counts...) {
				add(m)
			}
		}
	}
	s.swarm = st
}

// generate runs the steps of one new sequence.
func (s *search) generate() {
	s.chooseSwarmConfig()
	length := pick(s.random, 20, 40, 80, 160)

	// Begin with a prefix of a test, preferably a long one, or with an entry of the corpus.
	start := pick(s.random, s.tests...)
	start = start[:max(s.IntN(len(start)+1), s.IntN(len(start)+1))]
	if len(s.corpus.entries) > 0 && s.percent(60) {
		start = s.corpus.pick(s.random)
		length /= 2
	}
	s.replayPrefix(start)

	for end := len(s.trace) + length; length > 0 && len(s.trace) < end && !s.isOver(); length-- {
		s.addStep()
	}
}

func (s *search) isOver() bool { return s.failure != nil || s.overdue.Load() }

// replayPrefix replays the steps with which a sequence begins. In some sequences it adds noise: it inserts generated
// steps, and drops old ones.
func (s *search) replayPrefix(steps []*step) {
	// noise is a percentage. Refused calls are mostly pruned, since they seldom have an effect.
	noise, prunes := pick(s.random, 0, 0, 10), s.percent(90)
	generated := 0

	for i, old := range steps {
		if !old.verbatim {
			generated++
		}
		if s.isOver() || (len(s.trace) > maxReplayedSteps && generated > maxReplayedSteps) {
			return
		}

		if s.percent(noise) {
			s.addStep()
		}
		isIdle := prunes && old.isRefused() && i < len(steps)-1
		if !isIdle && !s.percent(noise/2) {
			s.replay(old)
		}
	}
}

// addStep adds a wait or a call to the sequence. If the call is refused, it often tries other mutations for the same
// method.
func (s *search) addStep() {
	if s.percent(s.swarm.waitPercent) && !s.slowWaits.Load() {
		s.wait(s.waitTime())
		return
	}

	m := pick(s.random, s.swarm.methods...)
	for range pick(s.random, 1, 2, 5) {
		if s.tryMutation(s.template(m)) {
			return
		}
	}
}

// template returns a call of m to mutate: one from this sequence, a promising generated one, or one from the tests.
// Without any, it returns a call with zero values.
func (s *search) template(m *method) *step {
	tested := len(m.examples) > 0
	switch {
	case len(m.succeeded) > 0 && s.percent(15):
		return pick(s.random, m.succeeded...)
	case len(m.promising) > 0 && (s.percent(25) || (!tested && s.percent(70))):
		return m.promising[max(s.IntN(len(m.promising)), s.IntN(len(m.promising)))] // later ones more often
	case len(m.refusedExamples) > 0 && (s.percent(15) || (!tested && s.percent(50))):
		return pick(s.random, m.refusedExamples...)
	case tested:
		return pick(s.random, m.examples...)
	}
	return &step{method: m, arg: m.args.zero()}
}

// tryMutation makes a mutated copy of the call old, and learns from its outcome. It reports whether the call has
// succeeded.
func (s *search) tryMutation(old *step) bool {
	m, v := old.method, mutation{search: s, base: old}
	c := &step{method: m, arg: v.argument()}
	s.prescribeArg(c)
	if c.hasInvalidJSON() || !s.call(c) {
		return c.ok
	}

	// Credit the choices of the mutation. A success that only repeats a recent reply counts for little.
	gain := 0.0
	if c.ok {
		gain = 1
		if isRepeat(c) {
			gain = 0.2
		}
	}
	for _, r := range append(v.rates, &m.generatedRate) {
		r.tries++
		r.successes += gain
	}
	if s.failure != nil {
		return c.ok
	}

	// Until a method has succeeded, a call that gets further through its validation is the best template. After the
	// first success, those refused calls are dropped.
	n := s.corpus.addCall(s.trace, s.blocks)
	if n == firstSuccess {
		m.promising = nil
	}
	isProgress := (c.ok && n > nothingNew) || (m.generatedRate.successes == 0 && n == newBlock)
	if isProgress && len(m.promising) < maxExamples {
		m.promising = append(m.promising, c)
	}
	return c.ok
}

// isRepeat reports whether a successful call has the same reply as one of the last eight calls of its method, as an
// idempotent call has. A reply of only zero values never counts.
func isRepeat(c *step) bool {
	made := c.method.succeeded
	hasValues := false
	c.method.results.each(c.reply, func(p *place, v value) { hasValues = hasValues || !v.isZero() })
	return hasValues && slices.ContainsFunc(made[max(0, len(made)-9):len(made)-1], func(old *step) bool {
		return equal(old.reply, c.reply)
	})
}

func equal(a, b value) bool { return a.scalar == b.scalar && slices.EqualFunc(a.parts, b.parts, equal) }

// waitTime returns the duration of a wait: a random one, or about the time until a future moment that an earlier call
// has named, such as a deadline.
func (s *search) waitTime() time.Duration {
	var ahead []time.Duration
	for _, f := range s.pool.all {
		if f.place.Kind == wire.Time && f.n > s.now {
			ahead = append(ahead, roundUp(time.Duration(f.n-s.now), time.Millisecond))
		}
	}

	if len(ahead) == 0 || s.percent(50) {
		return s.duration()
	}
	return pick(s.random, ahead...) + pick(s.random, -time.Second, 0, time.Second, time.Second)
}
