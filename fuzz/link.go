package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// link says that a slot may need a value of an earlier move: the ID that create returned, or the seller that an offer
// named. It compares the calls in which the slot had such a value with those in which it had another.
type link struct {
	center         int    // of the earlier move's method
	place          uint64 // as in value.Fact
	equal, unequal rate
}

// maxLinks limits the links of a slot, and linkReach the moves that they look back.
const (
	maxLinks  = 20
	linkReach = 32
)

// lift returns how many times as often a call succeeds with the link's value as without.
func (l *link) lift() float64 {
	all := (l.equal.successes + l.unequal.successes + 1) / (l.equal.tries + l.unequal.tries + 2)
	return (l.equal.successes + 1) / (l.equal.tries + 1/all) / ((l.unequal.successes + 1) / (l.unequal.tries + 1/all))
}

// in returns the link's value in the move h, or nil.
func (l *link) in(h *history) *value.Fact {
	for i := 0; h.call.target.Center == l.center && i < len(h.facts); i++ {
		if h.facts[i].Place == l.place {
			return &h.facts[i]
		}
	}
	return nil
}

// source returns the newest move of h in which the link has the value with the given hash, or nil. applies reports
// whether it has a value in any move.
func (l *link) source(h *history, hash uint64) (_ *history, applies bool) {
	for n := 0; h != nil && n < linkReach; h, n = h.older, n+1 {
		if f := l.in(h); f != nil {
			if applies = true; f.Hash == hash {
				return h, true
			}
		}
	}
	return nil, applies
}

// placedFacts returns the caller of d and the values of its argument and reply, with their places and hashes.
func (d *draft) placedFacts(cache value.Cache, reply []value.Fact) (facts []value.Fact) {
	caller := []value.Fact{{Class: value.Principal, Encoded: value.EncodePrincipal(d.Caller)}}
	for i, list := range [][]value.Fact{caller, cache.Facts(d.Arg), reply} {
		for j, f := range list {
			f.Place = value.Mix(value.Mix(uint64(i), uint64(f.Label)), uint64(f.Class))
			f.Hash = value.Hash(f.Class, f.Kind, f.Encoded)
			for _, earlier := range list[:j] {
				if earlier.Label == f.Label && earlier.Class == f.Class {
					f.Place++
				}
			}
			facts = append(facts, f)
		}
	}
	return facts
}

// learnLinks counts the result of the call d, made after moves, in the links of its slots. After a success it adds the
// links that the call's values suggest.
func (d *draft) learnLinks(moves *history, success bool) {
	for _, c := range d.decisions {
		if c.class == value.None {
			continue
		}
		hash := value.Hash(c.class, c.at.kind, c.encoded)
		for h, n := moves, 0; success && h != nil && n < linkReach; h, n = h.older, n+1 {
			for i := range h.facts {
				if f := &h.facts[i]; f.Hash == hash && f.Class == c.class {
					c.slot.addLink(link{center: h.call.target.Center, place: f.Place})
				}
			}
		}
		for i := range c.slot.links {
			l := &c.slot.links[i]
			if source, applies := l.source(moves, hash); source != nil {
				l.equal.add(success)
			} else if applies {
				l.unequal.add(success)
			}
		}
	}
}

// addLink adds l, if it is new. In a full slot, it replaces a link that has proved to be of little use.
func (s *slot) addLink(l link) {
	if slices.ContainsFunc(s.links, func(old link) bool { return old.center == l.center && old.place == l.place }) {
		return
	}
	useless := func(old link) bool { return old.unequal.tries > 50 && old.lift() < 1.5 }
	if len(s.links) < maxLinks {
		s.links = append(s.links, l)
	} else if i := slices.IndexFunc(s.links, useless); i >= 0 {
		s.links[i] = l
	}
}

// linked returns the value that one of the slot's links gives, or nil. The more a slot depends on its links, the more
// likely it is to get one. The slots of a draft prefer to take their values from the same move.
func (d *drafter) linked(s *slot) *value.Fact {
	var chosen *link
	sum, most := 0.0, 1.0
	for i := range s.links {
		l := &s.links[i]
		lift := l.lift()
		if _, applies := l.source(d.w.history, 0); lift <= 1.2 || !applies {
			continue
		}
		weight := min(lift-1, 30) * min(lift-1, 30)
		if d.anchorOf(l) != nil {
			weight *= 4
		}
		if sum, most = sum+weight, max(most, lift); d.Float64()*sum < weight {
			chosen = l
		}
	}
	if chosen == nil || d.Float64() > 0.92*(1-1/most) {
		return nil
	}
	f := d.anchorOf(chosen)
	if f == nil {
		f = d.addAnchor(chosen)
	}
	if !d.WithProbability(15) {
		d.taken = append(d.taken, f)
	}
	return f
}

// anchorOf returns the value of l in one of the draft's anchors, or nil if they have none that is not taken.
func (d *drafter) anchorOf(l *link) *value.Fact {
	for _, h := range d.anchors {
		if f := l.in(h); f != nil && !slices.Contains(d.taken, f) {
			return f
		}
	}
	return nil
}

// addAnchor adds a random move in which l has a value that is not taken, and returns that value, or nil.
func (d *drafter) addAnchor(l *link) *value.Fact {
	var anchor *history
	for h, n, count := d.w.history, 0, 0; h != nil && n < linkReach; h, n = h.older, n+1 {
		if f := l.in(h); f != nil && !slices.Contains(d.taken, f) {
			if count++; count == 1 || d.IntN(count+1) == 0 {
				anchor = h
			}
		}
	}
	if anchor == nil {
		return nil
	}
	d.anchors = append(d.anchors, anchor)
	return l.in(anchor)
}

// relinked returns the call of the move h. Each value that came from an earlier move is taken from that move's twin.
func (r *replay) relinked(h *history) *draft {
	d := h.call
	for i, c := range h.call.decisions {
		if c.class == value.None {
			continue
		}
		var linked *value.Fact
		hash, most := value.Hash(c.class, c.at.kind, c.encoded), 1.2
		for j := range c.slot.links {
			l := &c.slot.links[j]
			source, _ := l.source(h.older, hash)
			if twin := r.twins[source]; twin != nil && l.lift() > most && l.in(twin) != nil {
				linked, most = l.in(twin), l.lift()
			}
		}
		if linked == nil || linked.Hash == hash {
			continue
		}
		if encoded := encodedAs(linked, &c); encoded != nil && (i > 0 || r.w.generator.isUser(encoded)) {
			d = d.with(i, encoded)
		}
	}
	return d
}
