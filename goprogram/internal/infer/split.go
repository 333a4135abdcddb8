package infer

import (
	"cmp"
	"go/types"
	"maps"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// maxWalks limits the walks through one method. After that, no case is split further.
const maxWalks = 1000

// analysis holds what the walks through one method share.
type analysis struct {
	*Program
	method *types.Func
	params []*place
	names  []string // of params
	walks  int
}

// kindCase is one kind of command: the assumptions that select it, and what the method does then.
type kindCase struct {
	bindings bindings
	facts    *facts
	// names has the names of the constants that tell it from the other cases.
	names []string
	// other is set if a value equals none of the program's constants.
	other bool
}

func (p *Program) newAnalysis(fn *types.Func, params []*types.Var) *analysis {
	a := &analysis{Program: p, method: fn}
	for _, v := range params {
		a.params = append(a.params, &place{typ: v.Type()})
		a.names = append(a.names, v.Name())
	}
	return a
}

// newCase walks through the method.
func (a *analysis) newCase(b bindings) *kindCase {
	a.walks++
	args := make(tuple, a.method.Signature().Params().Len()-len(a.params)) // a context is no input
	for _, p := range a.params {
		args = append(args, input{at: p})
	}

	// The reply may contain the command.
	w := a.newWalk(b)
	w.escape(w.invoke(&function{declared: a.method, bound: true}, args))
	return &kindCase{bindings: b, facts: w.facts}
}

// narrowed returns the part of the case c in which further bindings hold.
func (a *analysis) narrowed(c *kindCase, more bindings, name string) *kindCase {
	all := maps.Clone(more)
	maps.Copy(all, c.bindings)

	part := a.newCase(all)
	part.names, part.other = c.names, c.other
	if name != "" {
		part.names = append(slices.Clip(c.names), name)
	}
	return part
}

// split returns the kinds of commands within the case c. It looks only at the places in scope, which is the element of
// a list, or nil for those outside of lists: each element of a batch has a kind of its own.
func (a *analysis) split(c *kindCase, scope *place) (cases []*kindCase) {
	parts := a.splitOnce(c, scope)
	if parts == nil {
		return []*kindCase{c}
	}
	for _, part := range parts {
		cases = append(cases, a.split(part, scope)...)
	}
	return cases
}

// splitOnce divides a case by one value, or returns nil.
func (a *analysis) splitOnce(c *kindCase, scope *place) []*kindCase {
	var selector *place
	for _, p := range c.facts.tested {
		if p.element != scope || a.walks > maxWalks {
			continue
		}
		if parts := a.splitAt(c, p); selectsPayload(p, parts) {
			p.markShaped()
			return parts
		}
		if isOperation(c, p) && (selector == nil || len(kindsOf(c, p)) > len(kindsOf(c, selector))) {
			selector = p
		}
	}

	// All kinds have the same type. A case for each still helps, since it has only the fields that it needs, and its own
	// count of successes. Further values that the kinds compare are no kinds, but options.
	switch {
	case len(c.names) > 0 || c.other:
		return nil
	case selector != nil && !a.isOptionOfUnion(c, selector):
		return a.splitAt(c, selector)
	}
	return a.splitUnion(c, scope)
}

// kindsOf returns the constants that p is compared with. A test for "" or 0 alone is mostly one for a missing value.
func kindsOf(c *kindCase, p *place) []constant {
	compared := c.facts.compared[p]
	if compared.dispatches || p.header != nil || len(compared.constants) > 2 && !compared.constants[0].isString() {
		return slices.DeleteFunc(slices.Clone(compared.constants), func(k constant) bool { return k.text() == "" })
	}
	return slices.DeleteFunc(slices.Clone(compared.constants), func(k constant) bool {
		return k.name == "" && (k.text() == "" || k.text() == "0")
	})
}

// splitAt returns a case for each constant that p is compared with, and last one for all other values.
func (a *analysis) splitAt(c *kindCase, p *place) (parts []*kindCase) {
	kinds := kindsOf(c, p)
	for _, k := range kinds {
		name := k.title()
		if len(kinds) == 1 { // a version or a magic number
			name = ""
		}
		parts = append(parts, a.narrowed(c, bindings{p: {constant: k}}, name))
	}

	unused := integerConstant(0, "")
	for n := int64(1); slices.ContainsFunc(kinds, unused.equals); n++ {
		unused = integerConstant(n, "")
	}
	rest := a.narrowed(c, bindings{p: {other: true, constant: unused}}, "")
	rest.other = true
	return append(parts, rest)
}

// selectsPayload reports whether the value at p must be one of its constants for a decoder to get its type. parts is
// the result of splitAt.
func selectsPayload(p *place, parts []*kindCase) bool {
	rest := parts[len(parts)-1].facts
	hasKinds := len(parts) > 2
	return slices.ContainsFunc(parts[:len(parts)-1], func(part *kindCase) bool {
		// A generator cannot choose the bytes before an encoding.
		if p.header != nil {
			follows := func(d *place) bool { return d.decoding.offset > p.header.offset }
			return slices.ContainsFunc(part.facts.decodedFrom(p.parent), follows)
		}

		// Outside of lists, isOperation finds the kinds whose payloads differ only in their assertions.
		if hasKinds && p.element != nil && len(part.names) == 1 && part.facts.assertsMoreThan(rest) {
			return true
		}

		// A split loses all other values, which are valid if one option alone has a payload in an interface.
		return slices.ContainsFunc(part.facts.decoded, func(d *place) bool {
			return !slices.Contains(rest.decoded, d) && (hasKinds || !d.parent.isView)
		})
	})
}

// isOperation reports whether p may be the field of a decoded value that says what to do. It takes a switch,
// a string or a defined type for a sign of that. It may mistake an option for a kind, which only adds forms.
func isOperation(c *kindCase, p *place) bool {
	root := p.decodedRoot()
	if root == nil || root.element != p.element || p.header != nil || len(kindsOf(c, p)) < 2 {
		return false
	}
	return c.facts.compared[p].dispatches || gotypes.IsBasicWith(pointee(p.typ), types.IsString) || typeName(p.typ) != ""
}

// unionMembers returns the command's pointers to structs that the case compares with nil.
func unionMembers(c *kindCase, scope *place) []*place {
	return slices.DeleteFunc(slices.Clone(c.facts.nilTested), func(p *place) bool {
		inCommand := p.parent != nil && p.parent.decoding != nil && p.element == scope
		return !inCommand || !pointsToStruct(p.typ) || wellKnown(pointee(p.typ)) != ""
	})
}

// isOptionOfUnion reports whether the command's pointers select its kind, although p looks like an operation.
func (a *analysis) isOptionOfUnion(c *kindCase, p *place) bool {
	members := unionMembers(c, p.element)
	countRead := func(f *facts) int {
		return len(slices.DeleteFunc(slices.Clone(members), func(m *place) bool { return !f.readsWithin(m) }))
	}
	if countRead(c.facts) < 2 || a.walks > maxWalks {
		return false
	}

	// One member of a union hides the others. Optional parts of a command do not.
	allSet := bindings{}
	for _, m := range members {
		allSet[m] = binding{present: true}
	}
	if countRead(a.narrowed(c, allSet, "").facts) > 1 {
		return false
	}
	for above := p; above != nil; above = above.parent {
		if slices.Contains(members, above) {
			return true
		}
	}

	// Beside a union, p is the kind if it has as many values, or if only some of them lead to the union.
	kinds := len(kindsOf(c, p))
	lacksMembers := func(part *kindCase) bool { return len(unionMembers(part, p.element)) < len(members) }
	return kinds < len(members) && !slices.ContainsFunc(a.splitAt(c, p)[:kinds], lacksMembers)
}

// splitUnion divides a case whose command has a pointer for each kind, of which one is set. It returns nil for others.
// Two optional structs look the same, and then get a form each.
func (a *analysis) splitUnion(c *kindCase, scope *place) (parts []*kindCase) {
	members := unionMembers(c, scope)
	if len(members) < 2 || a.walks > maxWalks {
		return nil
	}

	for _, set := range members {
		b := bindings{}
		for _, p := range members {
			b[p] = binding{present: p == set, absent: p != set}
		}
		parts = append(parts, a.narrowed(c, b, cmp.Or(set.fieldName(), strconv.Itoa(len(parts)))))
	}
	return append(parts, &kindCase{bindings: c.bindings, facts: c.facts, other: true})
}

// fieldName returns the name of the field at p, or "".
func (p *place) fieldName() string {
	for step, child := range p.parent.children {
		if child == p && step[0] == '.' {
			return step[1:]
		}
	}
	return ""
}
