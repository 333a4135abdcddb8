package state

import "reflect"

// A step of a path is a hash of field names, and the old version has written its own. So the graph remembers how it has
// hashed the steps through renamed fields, and Load hashes those again with the saved names.

// trail is the last part of a step, linked to those before it. The first has the hash of all that precedes a renamed
// field.
type trail struct {
	before *trail
	step   uint64
	// owner and field are set in place of step for a renamed field.
	owner reflect.Type
	field *fieldLayout
}

// renamedEdge is an edge whose step depends on a renamed field.
type renamedEdge struct {
	from  *node
	index int // in from.edges
	trail *trail
}

// fieldNamer returns the name under which a field with former names is hashed.
type fieldNamer func(owner reflect.Type, f *fieldLayout) string

// inField returns the position of a field of the struct at p.
func (p position) inField(owner *layout, f *fieldLayout) position {
	if f.former == nil || f.flat {
		return p.then(f.step)
	}

	before := p.trail
	if before == nil {
		before = &trail{step: p.step}
	}
	p.trail = &trail{before: before, owner: owner.typ, field: f}
	p.step = mix(p.step, f.step)
	return p
}

func (t *trail) hash(name fieldNamer) uint64 {
	switch {
	case t.before == nil:
		return t.step
	case t.field != nil:
		return mix(t.before.hash(name), mixString(0, name(t.owner, t.field)))
	}
	return mix(t.before.hash(name), t.step)
}

// withSteps calls use while the graph's steps have other names for the renamed fields. The next Save needs the
// current ones.
func (g *graph) withSteps(name fieldNamer, use func()) {
	g.hashSteps(name)
	defer g.hashSteps(func(_ reflect.Type, f *fieldLayout) string { return f.name })
	use()
}

func (g *graph) hashSteps(name fieldNamer) {
	for _, renamed := range g.renamed {
		e := &renamed.from.edges[renamed.index]
		step := renamed.trail.hash(name)
		if isFirstEdge := e.to.parent == renamed.from && e.to.step == e.step; isFirstEdge {
			e.to.step = step
		}
		e.step = step
	}
}
