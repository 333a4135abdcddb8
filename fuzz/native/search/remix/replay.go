package remix

import (
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// replay repeats a step of another sequence in this one. It returns the new step, or nil if there is none.
func (s *search) replay(old *step) *step {
	switch {
	case old.panicked || s.overdue.Load(): // a replica would undo that call, and go on
		return nil
	case old.method == nil:
		return s.wait(old.wait)
	}

	c := &step{method: old.method, verbatim: old.verbatim, fixed: old.fixed}
	c.arg = c.method.args.edited(old.arg, func(p *place, v value) value { return s.adapted(old, p, v) })
	if !s.call(c) {
		return nil
	}
	s.rename(c.method.results, old.reply, c.reply)
	return c
}

// adapted moves a value of an old step into this sequence: an issued value is replaced by the one that was issued here,
// and a time keeps its distance from the present.
func (s *search) adapted(old *step, p *place, v value) value {
	if v.origin != nil {
		if now, ok := s.renamed[identify(p, v)]; ok {
			v.scalar = now
			return v
		}
	}
	if p.Kind == wire.Time && v.n != 0 {
		v.n = shifted(v.n, time.Duration(s.now-old.at))
	}
	return v
}

// rename notes which scalars of a new reply take the place of those in an old one.
func (s *search) rename(p *place, old, now value) {
	if p.isScalar() {
		// The first reply that has a value has issued it. A later one may be a list in another order.
		old.origin = p
		if _, known := s.renamed[identify(p, old)]; !known && p.Kind != wire.Bool {
			s.renamed[identify(p, old)] = now.scalar
		}
		return
	}

	for i := 0; old.n == now.n && i < min(len(old.parts), len(now.parts)); i++ {
		s.rename(p.part(old, i), old.parts[i], now.parts[i])
	}
}
