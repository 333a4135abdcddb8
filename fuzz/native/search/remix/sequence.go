package remix

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// style has the choices that hold for one sequence. No setting suits all bugs, so each sequence has its own (Groce et
// al., "Swarm Testing", 2012). The numbers are percentages.
type style struct {
	// methods has those to call, the frequent ones repeatedly.
	methods []*method
	// heat is how often a value is changed, and recent how often one of the last few facts is preferred.
	heat, recent int
	// reuse is how often a value that is not issued comes from an earlier call.
	reuse int
	// waits is their share among the moves.
	waits int
}

func (s *search) newStyle() {
	st := style{heat: pick(s.random, 3, 10, 25), recent: pick(s.random, 20, 50, 90),
		waits: pick(s.random, 0, 5, 15), reuse: pick(s.random, 15, 50, 85)}
	for _, p := range s.places {
		p.hot = len(p.examples) > 0 && !p.issued && s.percent(15)
	}

	heaviest := slices.MaxFunc(s.methods, func(a, b *method) int { return a.Weight - b.Weight }).Weight
	add := func(m *method) {
		if m != nil && s.IntN(heaviest) < m.Weight && (!m.Query || s.percent(25)) {
			st.methods = append(st.methods, m)
		}
	}

	// The methods that one test calls belong together.
	theme := pick(s.random, s.tests...)
	for range pick(s.random, 0, 6, 20) {
		add(pick(s.random, theme...).method)
	}
	counts := pick(s.random, []int{1, 1, 2}, []int{0, 0, 1, 1, 2, 6}, []int{0, 0, 0, 0, 3, 8})
	for more := true; more; more = len(st.methods) == 0 {
		for _, m := range s.methods {
			for range pick(s.random, counts...) {
				add(m)
			}
		}
	}
	s.style = st
}

// generate makes the steps of one sequence.
func (s *search) generate() {
	s.newStyle()
	length := pick(s.random, 20, 40, 80, 160)

	start := pick(s.random, s.tests...)
	start = start[:max(s.IntN(len(start)+1), s.IntN(len(start)+1))]
	if len(s.corpus.entries) > 0 && s.percent(60) {
		start = s.corpus.pick(s.random)
		length /= 2
	}
	s.begin(start)

	for end := len(s.trace) + length; length > 0 && len(s.trace) < end && !s.isOver(); length-- {
		s.move()
	}
}

func (s *search) isOver() bool { return s.failure != nil || s.overdue.Load() }

// begin replays steps, sometimes with others among them.
func (s *search) begin(steps []*step) {
	// A refused call mostly has no effect.
	noise, prunes := pick(s.random, 0, 0, 10), s.percent(90)
	generated := 0

	for i, old := range steps {
		if !old.verbatim {
			generated++
		}
		if s.isOver() || len(s.trace) > maxResumed && generated > maxResumed {
			return
		}

		if s.percent(noise) {
			s.move()
		}
		isIdle := prunes && old.isRefused() && i < len(steps)-1
		if !isIdle && !s.percent(noise/2) {
			s.replay(old)
		}
	}
}

// move adds a wait or a call. It often insists on a call that is refused.
func (s *search) move() {
	if s.percent(s.style.waits) && !s.slowWaits.Load() {
		s.wait(s.waitTime())
		return
	}

	m := pick(s.random, s.style.methods...)
	for range pick(s.random, 1, 2, 5) {
		if s.attempt(s.template(m)) {
			return
		}
	}
}

// template returns the call of m to vary.
func (s *search) template(m *method) *step {
	tested := len(m.examples) > 0
	switch {
	case len(m.made) > 0 && s.percent(15):
		return pick(s.random, m.made...)
	case len(m.learned) > 0 && (s.percent(25) || !tested && s.percent(70)):
		return m.learned[max(s.IntN(len(m.learned)), s.IntN(len(m.learned)))]
	case len(m.refused) > 0 && (s.percent(15) || !tested && s.percent(50)):
		return pick(s.random, m.refused...)
	case tested:
		return pick(s.random, m.examples...)
	}
	return &step{method: m, arg: m.args.zero()}
}

// attempt makes a variation of a call, and learns from its outcome. It reports whether that has succeeded.
func (s *search) attempt(old *step) bool {
	m, v := old.method, variation{search: s, old: old}
	c := &step{method: m, arg: v.argument()}
	s.fix(c)
	if c.hasInvalidJSON() || !s.call(c) {
		return c.ok
	}

	gain := 0.0
	if c.ok {
		gain = 1
		if isRepeat(c) {
			gain = 0.2
		}
	}
	for _, r := range append(v.choices, &m.generated) {
		r.tries++
		r.wins += gain
	}
	if s.failure != nil {
		return c.ok
	}

	// Until a method has succeeded, a call that gets further through its validation is the best start.
	n := s.corpus.note(s.trace, s.blocks)
	if n == firstSuccess {
		m.learned = nil
	}
	isProgress := c.ok && n > nothingNew || m.generated.wins == 0 && n == newBlock
	if isProgress && len(m.learned) < maxExamples {
		m.learned = append(m.learned, c)
	}
	return c.ok
}

// isRepeat reports whether a successful call has the reply of a recent one, as that of an idempotent method has.
func isRepeat(c *step) bool {
	made := c.method.made
	hasValues := false
	c.method.results.each(c.reply, func(p *place, v value) { hasValues = hasValues || !v.isZero() })
	return hasValues && slices.ContainsFunc(made[max(0, len(made)-9):len(made)-1], func(old *step) bool {
		return equal(old.reply, c.reply)
	})
}

func equal(a, b value) bool { return a.scalar == b.scalar && slices.EqualFunc(a.parts, b.parts, equal) }

// waitTime returns a known duration, or the time until one that a call has named.
func (s *search) waitTime() time.Duration {
	var ahead []time.Duration
	for _, f := range s.facts.all {
		if f.place.Kind == wire.Time && f.n > s.now {
			ahead = append(ahead, roundUp(time.Duration(f.n-s.now), time.Millisecond))
		}
	}

	if len(ahead) == 0 || s.percent(50) {
		return s.duration()
	}
	return pick(s.random, ahead...) + pick(s.random, -time.Second, 0, time.Second, time.Second)
}
