package fuzz

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// link is a data dependency that a walk (see walk.go) has learned: a field of a call may need a value from an earlier
// move, such as the ID that create returned, or the seller that an offer named. The link belongs to the field's
// decisionPoint. It compares the success of calls that had such a value with the success of calls that had another.
type link struct {
	// center is the cost center of the earlier move's method.
	center int
	// place identifies the value's position in the earlier move, as in value.Fact.
	place uint64
	// equal counts the calls whose field had a value that the link offered.
	equal rate
	// unequal counts the calls whose field had another value, although the link offered one.
	unequal rate
}

const (
	// maxLinks limits the links of a decision point.
	maxLinks = 20
	// linkWindow is the number of recent moves in which a link looks for its value.
	linkWindow = 32
)

// lift returns how many times as often a call succeeds with the link's value as without. Both rates start at their
// common average.
func (l *link) lift() float64 {
	all := (l.equal.successes + l.unequal.successes + 1) / (l.equal.tries + l.unequal.tries + 2)
	return (l.equal.successes + 1) / (l.equal.tries + 1/all) / ((l.unequal.successes + 1) / (l.unequal.tries + 1/all))
}

// valueIn returns the link's value in the move h, or nil.
func (l *link) valueIn(h *history) *value.Fact {
	for i := 0; h.call.target.Center == l.center && i < len(h.facts); i++ {
		if h.facts[i].Place == l.place {
			return &h.facts[i]
		}
	}
	return nil
}

// source returns the newest move of h in which the link's value has the given hash, or nil. applies reports whether any
// recent move has a value for the link.
func (l *link) source(h *history, hash uint64) (_ *history, applies bool) {
	for n := 0; h != nil && n < linkWindow; h, n = h.older, n+1 {
		if f := l.valueIn(h); f != nil {
			if applies = true; f.Hash == hash {
				return h, true
			}
		}
	}
	return nil, applies
}

// placedFacts returns the caller of d and the values of its argument and reply, with their places and hashes. A place
// depends on the message, the field's name, the class, and how many values with that name and class come before.
func (d *callDraft) placedFacts(cache value.Cache, reply []value.Fact) (facts []value.Fact) {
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

// learnLinks counts the result of the call d, made after moves, in the links of its decision points. After a success,
// it first adds a link for each recent value that equals one of the call's values.
func (d *callDraft) learnLinks(moves *history, success bool) {
	for _, c := range d.decisions {
		if c.class == value.None {
			continue
		}

		hash := value.Hash(c.class, c.at.kind, c.encoded)
		for h, n := moves, 0; success && h != nil && n < linkWindow; h, n = h.older, n+1 {
			for i := range h.facts {
				if f := &h.facts[i]; f.Hash == hash && f.Class == c.class {
					c.point.addLink(link{center: h.call.target.Center, place: f.Place})
				}
			}
		}

		for i := range c.point.links {
			l := &c.point.links[i]
			if source, applies := l.source(moves, hash); source != nil {
				l.equal.add(success)
			} else if applies {
				l.unequal.add(success)
			}
		}
	}
}

// addLink adds l, if it is new. If s has maxLinks, l can only replace a link that has proved to be of little use.
func (s *decisionPoint) addLink(l link) {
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

// linkedValue returns the value that one of the links of s gives, or nil. The higher the best link's lift, the more
// likely a value is. The fields of one call prefer to take their values from the same move.
func (d *draftBuilder) linkedValue(s *decisionPoint) *value.Fact {
	var chosen *link
	sum, most := 0.0, 1.0
	for i := range s.links {
		l := &s.links[i]
		lift := l.lift()
		if _, applies := l.source(d.w.history, 0); lift <= 1.2 || !applies {
			continue
		}
		weight := min(lift-1, 30) * min(lift-1, 30)
		if d.valueInSources(l) != nil {
			weight *= 4
		}
		if sum, most = sum+weight, max(most, lift); d.Float64()*sum < weight {
			chosen = l
		}
	}
	if chosen == nil || d.Float64() > 0.92*(1-1/most) {
		return nil
	}

	f := d.valueInSources(chosen)
	if f == nil {
		f = d.addLinkSource(chosen)
	}

	// A value sometimes stays available, so that a call can also name one object twice.
	if !d.WithProbability(15) {
		d.taken = append(d.taken, f)
	}
	return f
}

// valueInSources returns a value of l in d.linkSources that is not taken yet, or nil.
func (d *draftBuilder) valueInSources(l *link) *value.Fact {
	for _, h := range d.linkSources {
		if f := l.valueIn(h); f != nil && !slices.Contains(d.taken, f) {
			return f
		}
	}
	return nil
}

// addLinkSource adds to d.linkSources a random move in which l has a value that is not taken. It returns that value, or
// nil if there is no such move.
func (d *draftBuilder) addLinkSource(l *link) *value.Fact {
	var source *history
	for h, n, count := d.w.history, 0, 0; h != nil && n < linkWindow; h, n = h.older, n+1 {
		if f := l.valueIn(h); f != nil && !slices.Contains(d.taken, f) {
			if count++; count == 1 || d.IntN(count+1) == 0 {
				source = h
			}
		}
	}
	if source == nil {
		return nil
	}
	d.linkSources = append(d.linkSources, source)
	return l.valueIn(source)
}

// relinked returns the call of the old move h for a replay, in which IDs may have changed. Each value that came from an
// earlier move is replaced by the value in that move's counterpart.
func (r *historyReplay) relinked(h *history) *callDraft {
	d := h.call
	for i, c := range h.call.decisions {
		if c.class == value.None {
			continue
		}

		// Of the links that explain the old value, the one with the highest lift decides.
		var linked *value.Fact
		hash, most := value.Hash(c.class, c.at.kind, c.encoded), 1.2
		for j := range c.point.links {
			l := &c.point.links[j]
			source, _ := l.source(h.older, hash)
			counterpart := r.counterparts[source]
			if counterpart != nil && l.lift() > most && l.valueIn(counterpart) != nil {
				linked, most = l.valueIn(counterpart), l.lift()
			}
		}
		if linked == nil || linked.Hash == hash {
			continue
		}

		// Decision 0 is the caller, who must be a user.
		if encoded := encodedAs(linked, &c); encoded != nil && (i > 0 || r.w.generator.isUser(encoded)) {
			d = d.with(i, encoded)
		}
	}
	return d
}
