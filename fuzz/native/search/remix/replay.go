package remix

import (
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// A step from a test or the corpus cannot be repeated literally: in a new sequence the program issues other IDs, and
// the clock differs. This file adapts such a step to the current sequence.

// replay repeats a step of another sequence in the current one. It returns the new step, or nil if it skipped the step.
func (s *search) replay(old *step) *step {
	switch {
	case old.panicked || s.overdue.Load(): // a replica would undo a call that panics, and go on
		return nil
	case old.method == nil:
		return s.wait(old.wait)
	}

	c := &step{method: old.method, verbatim: old.verbatim, fixed: old.fixed}
	c.arg = c.method.args.edited(old.arg, func(p *place, v value) value { return s.adapted(old, p, v) })
	if !s.call(c) {
		return nil
	}
	s.noteSubstitutions(c.method.results, old.reply, c.reply)
	return c
}

// adapted returns the value v at p in an old step, as it must be in the current sequence. An issued value is replaced
// by its counterpart here, and a time keeps its distance from the present.
func (s *search) adapted(old *step, p *place, v value) value {
	if v.origin != nil {
		if now, ok := s.substitutions[identify(p, v)]; ok {
			v.scalar = now
			return v
		}
	}
	if p.Kind == wire.Time && v.n != 0 {
		v.n = shifted(v.n, time.Duration(s.now-old.at))
	}
	return v
}

// noteSubstitutions compares the old and the new reply of a replayed call, and records in s.substitutions which new
// scalar takes the place of each old one.
func (s *search) noteSubstitutions(p *place, old, now value) {
	if p.isScalar() {
		// Only the first reply with a value counts, since that has issued it. A later one may be a list in another
		// order.
		old.origin = p
		if _, known := s.substitutions[identify(p, old)]; !known && p.Kind != wire.Bool {
			s.substitutions[identify(p, old)] = now.scalar
		}
		return
	}

	// n is the case of a variant. The parts of different cases do not correspond.
	for i := 0; old.n == now.n && i < min(len(old.parts), len(now.parts)); i++ {
		s.noteSubstitutions(p.part(old, i), old.parts[i], now.parts[i])
	}
}
