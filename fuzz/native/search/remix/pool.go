package remix

import "github.com/lockstep-raft/lockstep/fuzz/native/wire"

// fact is a scalar in a successful call.
type fact struct {
	scalar
	place, origin *place
	// group is the same for the facts of one call, or of one element of a list in a reply. They describe one object.
	group int
}

func (f fact) value() value { return value{scalar: f.scalar, origin: f.origin} }

// facts holds those of one sequence. Each place has its own too.
type facts struct {
	all []fact
	// starts has the index of each group's first fact.
	starts []int
}

// maxListed limits the elements of a list that become facts, so that a long reply does not drown all others.
const maxListed = 8

func (f *facts) reset() {
	for _, old := range f.all {
		old.place.facts = old.place.facts[:0]
	}
	f.all, f.starts = f.all[:0], f.starts[:0]
}

func (f *facts) group(i int) []fact {
	if i+1 == len(f.starts) {
		return f.all[f.starts[i]:]
	}
	return f.all[f.starts[i]:f.starts[i+1]]
}

// note adds the facts of a successful call.
func (f *facts) note(c *step) {
	f.starts = append(f.starts, len(f.all))
	f.add(c.method.args, c.arg, nil)

	// The elements of lists come last, so that each group is in one piece.
	var listed []placed
	f.add(c.method.results, c.reply, &listed)
	for i := 0; i < len(listed); i++ {
		f.starts = append(f.starts, len(f.all))
		f.add(listed[i].place, listed[i].value, &listed)
	}
}

type placed struct {
	place *place
	value value
}

// add adds the scalars in v to the last group. listed is nil for an argument. For a reply it receives the compound
// elements of lists, which add leaves out.
func (f *facts) add(p *place, v value, listed *[]placed) {
	inReply := listed != nil
	if p.isScalar() {
		if p.Kind == wire.Bool || p.Kind != wire.Integer && v.isZero() {
			return
		}
		added := fact{scalar: v.scalar, place: p, origin: v.origin, group: len(f.starts) - 1}
		if inReply {
			added.origin = p
		}
		f.all = append(f.all, added)
		p.facts = append(p.facts, added)
		return
	}

	for i, part := range v.parts {
		switch at := p.part(v, i); {
		case p.Kind == wire.List && i < len(v.parts)-maxListed:
		case p.Kind == wire.List && inReply && !at.isScalar():
			*listed = append(*listed, placed{at, part})
		default:
			f.add(at, part, listed)
		}
	}
}

// identity is the same for two scalars that stand for the same thing. Equal texts mostly do, but equal numbers only if
// they have one origin.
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

// mentions reports whether a group has the object that anchor stands for.
func (f *facts) mentions(group int, anchor fact) bool {
	for _, other := range f.group(group) {
		if other.scalar == anchor.scalar && (other.place.Kind != wire.Integer || other.origin == anchor.origin) {
			return true
		}
	}
	return false
}
