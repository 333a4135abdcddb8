package infer

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// A command often has an untyped JSON payload: a field of the type any or map[string]any. Its declaration does not say
// which JSON the program expects, but its uses do: type assertions, lookups of constant keys, and a json.Marshal whose
// result is decoded again. This file records those uses during a walk, and payloadshape.go turns them into shapes.

// isAny reports whether t, which may be nil, is an empty interface.
func isAny(t types.Type) bool {
	if t == nil {
		return false
	}
	methods, ok := t.Underlying().(*types.Interface)
	return ok && methods.Empty()
}

// mapElem returns the type of the values in a map with string keys, or nil for another type.
func mapElem(t types.Type) types.Type {
	if m, ok := t.Underlying().(*types.Map); ok && gotypes.IsBasicWith(m.Key(), types.IsString) {
		return m.Elem()
	}
	return nil
}

// isUntyped reports whether the declaration of t leaves open which JSON the program expects.
func isUntyped(t types.Type) bool { return isAny(t) || isAny(elemOf(t)) || mapElem(t) != nil }

// isJSONType reports whether t is one of the types that a JSON decoder puts into an empty interface.
func isJSONType(t types.Type) bool {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return t.Kind() == types.String || t.Kind() == types.Float64 || t.Kind() == types.Bool
	case *types.Map, *types.Slice:
		return isAny(mapElem(t)) || isAny(elemOf(t))
	}
	return gotypes.QualifiedName(t) == "encoding/json.Number"
}

// isJSON reports whether p is part of a value that is decoded from JSON.
func (p *inputPath) isJSON() bool {
	root := p.decodedRoot()
	return root != nil && root.decoding.format == command.JSON
}

func (p *inputPath) isJSONAny() bool    { return isAny(pointee(p.typ)) && p.isJSON() }
func (p *inputPath) isJSONObject() bool { return mapElem(pointee(p.typ)) != nil && p.isJSON() }

// member returns the path of the value with a constant key in the map at p.
func (p *inputPath) member(key string) *inputPath { return p.child("="+key, mapElem(pointee(p.typ))) }

// anyMember returns the path that stands for all other values of the map at p, which mapShape uses too. It has a
// kindScope of its own, so no form is split by those values.
func (p *inputPath) anyMember() *inputPath {
	c := p.child("value", mapElem(pointee(p.typ)))
	c.kindScope = c
	return c
}

// reencoded returns the path of the bytes that json.Marshal returns for the value at p.
func (p *inputPath) reencoded() *inputPath {
	c := p.child("encoded", types.NewSlice(types.Typ[types.Byte]))
	c.isView = true
	return c
}

// untypedJSON returns the path of v, or nil unless v is a JSON value of the input without a declared structure.
func untypedJSON(v value) *inputPath {
	if in, ok := contents(v).(input); ok && in.at.isJSON() && isUntyped(pointee(in.at.typ)) {
		return in.at
	}
	return nil
}

// reencode models json.Marshal of the value at p, and returns the path of the result.
func (w *walk) reencode(p *inputPath) *inputPath {
	w.markAccessed(p)
	return p.reencoded()
}

// view records an assertion that the JSON value at p has the type t, and returns the path of its result.
func (w *walk) view(p *inputPath, t types.Type) *inputPath {
	name := strings.ReplaceAll(types.Unalias(t).String(), "interface{}", "any")
	c := p.child("("+name+")", t)
	c.isView = true
	c.markNeedsShape()
	w.markAccessed(c)
	w.facts.asserted[p] = ordered.Add(w.facts.asserted[p], c)
	return c
}

// member evaluates e, which looks up a constant key in the JSON object at p.
func (w *walk) member(p *inputPath, key string, e *ast.IndexExpr) value {
	at := p.member(key)
	p.markNeedsShape()
	w.markAccessed(at)
	w.keys[p] = ordered.Add(w.keys[p], key)
	w.presenceTested[at] = w.presenceTested[at] || w.hasOK(e)
	return input{at: at}
}

// hasOK reports whether an assertion or an index has a second result, as in v, ok := m[k].
func (p *Program) hasOK(e ast.Expr) bool {
	_, isPair := p.Info.TypeOf(e).(*types.Tuple)
	return isPair
}

// convertedTo returns the result of a conversion of v to the type t. By default, a JSON number in an interface is a
// float64. If the program converts it to an integer, its path gets that type, in all kinds of command.
func convertedTo(v value, t types.Type) value {
	in, ok := v.(input)
	if !ok || !in.at.isView || !gotypes.IsBasicWith(in.at.typ, types.IsFloat) {
		return v
	}

	// The element of a list does not become a byte, since a form has no list of bytes.
	isListed := in.at.parent == in.at.kindScope
	if gotypes.IsBasicWith(t, types.IsInteger) && !(isByte(t) && isListed) {
		in.at.typ = t
	}
	return v
}

// keyAssertion is an expression such as m["price"].(float64).
type keyAssertion struct {
	expr *ast.TypeAssertExpr
	key  string
	typ  types.Type
}

// findKeyAssertions collects the keyAssertions of the whole program, apart from its tests.
func (p *Program) findKeyAssertions() {
	for e := range gosource.Nodes[*ast.TypeAssertExpr](p.Files...) {
		index, ok := ast.Unparen(e.X).(*ast.IndexExpr)
		if !ok || e.Type == nil || p.IsTest(e.Pos()) {
			continue
		}
		t := p.Info.TypeOf(e.Type)
		if key, ok := p.constantOf(index.Index); ok && key.isString() && t != nil && isJSONType(t) {
			p.keyAssertions = append(p.keyAssertions, keyAssertion{expr: e, key: key.text(), typ: t})
		}
	}
}

// mayEscape reports whether the value at p may reach code that the walk does not follow, such as a store into the
// state. It may do so as a part of a larger decoded value, or marshaled again.
func (f *facts) mayEscape(p *inputPath) bool {
	for ; p != nil; p = p.parent {
		if f.escaped[p] || f.escaped[p.children["encoded"]] {
			return true
		}
		if p.decoding != nil {
			break
		}
	}
	return f.incomplete
}

// assertsMoreThan reports whether f has the result of a type assertion that other lacks.
func (f *facts) assertsMoreThan(other *facts) bool {
	for p, views := range f.asserted {
		if slices.ContainsFunc(views, func(view *inputPath) bool { return !slices.Contains(other.asserted[p], view) }) {
			return true
		}
	}
	return false
}

// keepsGuess reports whether the program may store a payload whose type is only inferred from its uses. It becomes
// command.Form.KeepsGuess.
func (f *facts) keepsGuess() bool {
	guessed := f.guessedPlaces()
	if slices.ContainsFunc(guessed, f.mayEscape) {
		return true
	}

	// A part of a payload that escapes counts only if it can hold an interface. The program has checked the type of any
	// other part.
	for kept := range f.escaped {
		for p := kept; p != nil; p = p.parent {
			if slices.Contains(guessed, p) && holdsAny(kept.typ, map[types.Type]bool{}) {
				return true
			}
		}
	}
	return false
}

// guessedPlaces returns, in any order, the JSON values whose types are inferred from their uses. A string is no guess:
// a form gives every empty interface a string by default.
func (f *facts) guessedPlaces() (guessed []*inputPath) {
	for p, views := range f.asserted {
		if len(views) > 1 || !isBytes(views[0].typ) {
			guessed = append(guessed, p)
		}
	}
	for p := range f.keys {
		if isAny(mapElem(pointee(p.typ))) {
			guessed = append(guessed, p)
		}
	}
	for _, d := range f.decoded {
		if d.parent.isView {
			guessed = append(guessed, d.parent.parent)
		}
	}
	return guessed
}

// holdsAny reports whether a value of t, which may be nil, can contain an empty interface.
func holdsAny(t types.Type, seen map[types.Type]bool) bool {
	if t == nil || seen[t] {
		return false
	}
	seen[t] = true

	switch u := t.Underlying().(type) {
	case *types.Struct:
		return slices.ContainsFunc(slices.Collect(u.Fields()), func(f *types.Var) bool { return holdsAny(f.Type(), seen) })
	case interface{ Elem() types.Type }:
		return holdsAny(u.Elem(), seen)
	}
	return isAny(t)
}
