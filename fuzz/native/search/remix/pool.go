package remix

import "github.com/lockstep-raft/lockstep/fuzz/native/wire"

// Most calls succeed only with values from earlier calls, such as the ID that Create has returned. This file collects
// those values during a sequence, so that mutations can reuse them.

// observation is a scalar in the argument or reply of a successful call.
type observation struct {
	scalar
	// place is where the scalar has occurred.
	place *place
	// origin is the place in a reply that has issued the scalar, or nil. For a scalar in a reply, it is place.
	origin *place
	// group is the same for the observations of one call, or of one element of a list in a reply. A group is assumed to
	// describe one object, such as an order with its ID and revision.
	group int
}

func (f observation) value() value { return value{scalar: f.scalar, origin: f.origin} }

// valuePool holds the observations of one sequence. place.observed indexes them by their place.
type valuePool struct {
	// all has the observations, oldest first. Those of a group are adjacent.
	all []observation
	// groupStarts has the index in all of each group's first observation.
	groupStarts []int
}

// maxListElements is the number of elements at the end of a list that are observed, so that a long reply does not crowd
// out all other values.
const maxListElements = 8

func (f *valuePool) reset() {
	for _, old := range f.all {
		old.place.observed = old.place.observed[:0]
	}
	f.all, f.groupStarts = f.all[:0], f.groupStarts[:0]
}

// group returns the observations of group i.
func (f *valuePool) group(i int) []observation {
	if i+1 == len(f.groupStarts) {
		return f.all[f.groupStarts[i]:]
	}
	return f.all[f.groupStarts[i]:f.groupStarts[i+1]]
}

// addCall adds the scalars in the argument and the reply of a successful call.
func (f *valuePool) addCall(c *step) {
	f.groupStarts = append(f.groupStarts, len(f.all))
	f.add(c.method.args, c.arg, nil)

	// Each compound element of a list is a group of its own. They are added afterwards, so that groups stay contiguous.
	var listed []placedValue
	f.add(c.method.results, c.reply, &listed)
	for i := 0; i < len(listed); i++ {
		f.groupStarts = append(f.groupStarts, len(f.all))
		f.add(listed[i].place, listed[i].value, &listed)
	}
}

type placedValue struct {
	place *place
	value value
}

// add adds the scalars in v, the value at p, to the last group. It skips bools, and zero values other than integers.
// listed is nil for an argument. For a reply, add appends the compound elements of lists to listed instead of adding
// them.
func (f *valuePool) add(p *place, v value, listed *[]placedValue) {
	inReply := listed != nil
	if p.isScalar() {
		if p.Kind == wire.Bool || (p.Kind != wire.Integer && v.isZero()) {
			return
		}
		added := observation{scalar: v.scalar, place: p, origin: v.origin, group: len(f.groupStarts) - 1}
		if inReply {
			added.origin = p
		}
		f.all = append(f.all, added)
		p.observed = append(p.observed, added)
		return
	}

	for i, part := range v.parts {
		switch at := p.part(v, i); {
		case p.Kind == wire.List && i < len(v.parts)-maxListElements:
		case p.Kind == wire.List && inReply && !at.isScalar():
			*listed = append(*listed, placedValue{at, part})
		default:
			f.add(at, part, listed)
		}
	}
}

// identity is a map key that is the same for two scalars that stand for the same object. Equal strings mostly do. Equal
// integers do only if they have the same origin: user 1 is not order 1.
type identity struct {
	scalar
	origin *place
}

func identify(p *place, v value) identity {
	if p.Kind == wire.Integer {
		return identity{v.scalar, v.origin}
	}
	return identity{scalar: v.scalar}
}

// mentions reports whether a group has a scalar with the identity of anchor.
func (f *valuePool) mentions(group int, anchor observation) bool {
	for _, other := range f.group(group) {
		if other.scalar == anchor.scalar && (other.place.Kind != wire.Integer || other.origin == anchor.origin) {
			return true
		}
	}
	return false
}
