package infer

import (
	"cmp"
	"go/types"
	"maps"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// A method mostly takes several kinds of command. This file separates them by case splitting: it picks a part of the
// input that the method compares with constants, such as the field Op, and walks the method again for each constant.

// maxWalks limits the walks through one method. After that, no case is split further.
const maxWalks = 1000

// analysis holds what the walks through one method share.
type analysis struct {
	*Program
	method *types.Func
	// params has the path of each parameter that is input.
	params []*inputPath
	// names has the name of each of params.
	names []string
	// walks counts the walks so far, for maxWalks.
	walks int
}

// kindCase is one kind of command: the assumptions that select it, and what the method does then.
type kindCase struct {
	bindings bindings
	facts    *facts
	// names has the names of the constants that distinguish this case from the others.
	names []string
	// other is set for the case of unknown kinds, in which a bound value equals none of the program's constants.
	other bool
}

func (p *Program) newAnalysis(fn *types.Func, params []*types.Var) *analysis {
	a := &analysis{Program: p, method: fn}
	for _, v := range params {
		a.params = append(a.params, &inputPath{typ: v.Type()})
		a.names = append(a.names, v.Name())
	}
	return a
}

// newCase walks through the method under the bindings b.
func (a *analysis) newCase(b bindings) *kindCase {
	a.walks++
	args := make(tuple, a.method.Signature().Params().Len()-len(a.params)) // a context is no input
	for _, p := range a.params {
		args = append(args, input{at: p})
	}

	// The result escapes, since the reply may contain the command.
	w := a.newWalk(b)
	w.escape(w.invoke(&funcValue{declared: a.method, bound: true}, args))
	return &kindCase{bindings: b, facts: w.facts}
}

// narrowed returns the part of the case c in which further bindings hold. name, unless it is "", is added to its names.
func (a *analysis) narrowed(c *kindCase, more bindings, name string) *kindCase {
	all := maps.Clone(more)
	maps.Copy(all, c.bindings)

	part := a.newCase(all)
	part.names = c.names
	part.other = c.other
	if name != "" {
		part.names = append(slices.Clip(c.names), name)
	}
	return part
}

// split returns the kinds of command within the case c. It looks only at the paths whose kindScope is scope, which is
// nil outside of lists: each element of a batch has a kind of its own.
func (a *analysis) split(c *kindCase, scope *inputPath) (cases []*kindCase) {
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
func (a *analysis) splitOnce(c *kindCase, scope *inputPath) []*kindCase {
	// A value that decides which type is decoded always splits the case. Failing that, selector is the likely kind
	// field with the most constants.
	var selector *inputPath
	for _, p := range c.facts.comparedPaths {
		if p.kindScope != scope || a.walks > maxWalks {
			continue
		}
		if parts := a.splitAt(c, p); selectsPayload(p, parts) {
			p.markNeedsShape()
			return parts
		}
		if mayBeKindField(c, p) && (selector == nil || len(kindConstants(c, p)) > len(kindConstants(c, selector))) {
			selector = p
		}
	}

	// All kinds have the same type. A case for each still helps, since it has only the fields that it needs, and its
	// own count of successes. A case that has a kind already is not split again: further values that it compares are
	// options.
	switch {
	case len(c.names) > 0 || c.other:
		return nil
	case selector != nil && !a.isOptionOfUnion(c, selector):
		return a.splitAt(c, selector)
	}
	return a.splitUnion(c, scope)
}

// kindConstants returns the constants that p is compared with and that may be kinds. A test for "" or 0 alone is mostly
// one for a missing value.
func kindConstants(c *kindCase, p *inputPath) []constant {
	compared := c.facts.compared[p]
	if compared.dispatches || p.header != nil || len(compared.constants) > 2 && !compared.constants[0].isString() {
		return slices.DeleteFunc(slices.Clone(compared.constants), func(k constant) bool { return k.text() == "" })
	}
	return slices.DeleteFunc(slices.Clone(compared.constants), func(k constant) bool {
		return k.name == "" && (k.text() == "" || k.text() == "0")
	})
}

// splitAt returns a case for each constant that p is compared with, and last one for all other values.
func (a *analysis) splitAt(c *kindCase, p *inputPath) (parts []*kindCase) {
	kinds := kindConstants(c, p)
	for _, k := range kinds {
		name := k.title()
		if len(kinds) == 1 { // a version or a magic number
			name = ""
		}
		parts = append(parts, a.narrowed(c, bindings{p: {constant: k}}, name))
	}

	// If p is a header, the last case needs a number for it that is no kind.
	unused := integerConstant(0, "")
	for n := int64(1); slices.ContainsFunc(kinds, unused.equals); n++ {
		unused = integerConstant(n, "")
	}
	rest := a.narrowed(c, bindings{p: {other: true, constant: unused}}, "")
	rest.other = true
	return append(parts, rest)
}

// selectsPayload reports whether the value at p decides which type a decoder reads: some constant leads to a decoding
// that other values do not. parts is the result of splitAt.
func selectsPayload(p *inputPath, parts []*kindCase) bool {
	rest := parts[len(parts)-1].facts
	hasKinds := len(parts) > 2
	return slices.ContainsFunc(parts[:len(parts)-1], func(part *kindCase) bool {
		// A header before an encoding always splits, since a generator cannot choose those bytes.
		if p.header != nil {
			follows := func(d *inputPath) bool { return d.decoding.offset > p.header.offset }
			return slices.ContainsFunc(part.facts.decodedFrom(p.parent), follows)
		}

		// In a list, kinds may differ only in the assertions on their payloads. Outside of lists, mayBeKindField finds
		// those.
		if hasKinds && p.kindScope != nil && len(part.names) == 1 && part.facts.assertsMoreThan(rest) {
			return true
		}

		// A split loses all other values of p. They may be valid if p has only one constant, and that is an option
		// which leads to an untyped payload. So such a payload counts only if there are several constants.
		return slices.ContainsFunc(part.facts.decoded, func(d *inputPath) bool {
			return !slices.Contains(rest.decoded, d) && (hasKinds || !d.parent.isView)
		})
	})
}

// mayBeKindField reports whether p may be the field of a decoded value that says what to do, such as Op. It must be
// compared with two constants or more, and be dispatched on, a string or of a defined type. An option may be mistaken
// for a kind, which only adds forms.
func mayBeKindField(c *kindCase, p *inputPath) bool {
	root := p.decodedRoot()
	if root == nil || root.kindScope != p.kindScope || p.header != nil || len(kindConstants(c, p)) < 2 {
		return false
	}
	return c.facts.compared[p].dispatches || gotypes.IsBasicWith(pointee(p.typ), types.IsString) || typeName(p.typ) != ""
}

// unionMembers returns the command's pointers to structs that the case compares with nil. They may form a union: a
// struct with a pointer for each kind of command, of which one is set.
func unionMembers(c *kindCase, scope *inputPath) []*inputPath {
	return slices.DeleteFunc(slices.Clone(c.facts.nilTested), func(p *inputPath) bool {
		inCommand := p.parent != nil && p.parent.decoding != nil && p.kindScope == scope
		return !inCommand || !pointsToStruct(p.typ) || wellKnown(pointee(p.typ)) != ""
	})
}

// isOptionOfUnion reports whether a union selects the kind of command, although p looks like a kind field.
func (a *analysis) isOptionOfUnion(c *kindCase, p *inputPath) bool {
	members := unionMembers(c, p.kindScope)
	countRead := func(f *facts) int {
		return len(slices.DeleteFunc(slices.Clone(members), func(m *inputPath) bool { return !f.readsWithin(m) }))
	}
	if countRead(c.facts) < 2 || a.walks > maxWalks {
		return false
	}

	// If all members of a union are set, the program reads only one. If it reads several, they are optional parts.
	allSet := bindings{}
	for _, m := range members {
		allSet[m] = binding{present: true}
	}
	if countRead(a.narrowed(c, allSet, "").facts) > 1 {
		return false
	}

	// A value within a member is an option of that member.
	for above := p; above != nil; above = above.parent {
		if slices.Contains(members, above) {
			return true
		}
	}

	// Next to a union, p is the kind if it has at least as many constants as the union has members, or if only some of
	// its constants lead to the union.
	kinds := len(kindConstants(c, p))
	lacksMembers := func(part *kindCase) bool { return len(unionMembers(part, p.kindScope)) < len(members) }
	return kinds < len(members) && !slices.ContainsFunc(a.splitAt(c, p)[:kinds], lacksMembers)
}

// splitUnion divides a case whose command has a pointer for each kind, of which one is set. It returns nil for others.
// Two optional structs look the same, and then get a form each.
func (a *analysis) splitUnion(c *kindCase, scope *inputPath) (parts []*kindCase) {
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
func (p *inputPath) fieldName() string {
	for step, child := range p.parent.children {
		if child == p && step[0] == '.' {
			return step[1:]
		}
	}
	return ""
}
