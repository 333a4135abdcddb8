package raftfsm

import (
	"go/ast"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// Source is the user's code, in whose root package a machine may be. The analyses of this package are its methods.
type Source struct {
	*effects.Program
	// NeedsCgo has the import paths of the dependencies that work only with cgo.
	NeedsCgo []string
	// Hides, which may be nil, reports whether Find must skip a type or a constructor of the root package.
	Hides func(types.Object) bool
}

// baseOf returns Store for a t that is declared as `type fsm Store` with a Store in the root package, or nil. Only the
// declaration shows that: go/types keeps just the underlying type.
func (s *Source) baseOf(t *types.Named) *types.Named {
	spec, ok := s.Declaration(t.Obj()).(*ast.TypeSpec)
	if !ok || spec.TypeParams != nil {
		return nil
	}
	base, ok := types.Unalias(s.Info.TypeOf(spec.Type)).(*types.Named)
	if !ok || base.Obj().Pkg() != s.Root.Types {
		return nil
	}
	return base
}

// Reach returns the declarations of roots, and of the user's functions and package variables that are reachable from
// them. It skips a nil root. As in rapid type analysis, a call through an interface reaches the methods of the types
// that the reached code mentions.
func (s *Source) Reach(roots ...*types.Func) []ast.Node { return s.reachWith(nil, roots...) }

// reachWith is like Reach, but interfaces may also hold the types that the code in creators mentions. That code, such
// as a constructor, is not itself part of the result.
func (s *Source) reachWith(creators []ast.Node, roots ...*types.Func) []ast.Node {
	r := &reach{Source: s, seen: map[types.Object]bool{}}
	for _, o := range s.Uses(creators...) {
		if _, isType := o.(*types.TypeName); isType {
			r.add(o)
		}
	}
	for _, fn := range roots {
		if fn != nil {
			r.add(fn)
		}
	}
	r.complete()

	// An init function that fills a table of handlers leads to those handlers.
	for _, init := range s.Initializers() {
		if _, isFunction := init.(*ast.FuncDecl); isFunction && r.fillsTable(init) {
			r.code = append(r.code, init)
			r.complete()
		}
	}
	return r.code
}

// reach is the state of one reachability analysis.
type reach struct {
	*Source
	// seen has the objects that have been added.
	seen map[types.Object]bool
	// code is the result so far. It is also the worklist.
	code []ast.Node
	// visited is the number of the declarations in code whose uses have been added.
	visited int
	// liveTypes has the user's concrete types that the code mentions, and that an interface may therefore hold.
	liveTypes []*types.Named
	// calledMethods has the methods of interfaces that the code uses.
	calledMethods []*types.Func
}

// complete adds all that the code so far uses, until nothing new is reached.
func (r *reach) complete() {
	for ; r.visited < len(r.code); r.visited++ {
		for _, o := range r.Uses(r.code[r.visited]) {
			r.add(o)
		}
	}
}

// add makes an object reachable. Each pair of a live type and a called method is dispatched when the later of the two
// is added.
func (r *reach) add(o types.Object) {
	fn, isFunction := o.(*types.Func)
	if isFunction {
		o = fn.Origin()
	}
	if r.seen[o] {
		return
	}
	r.seen[o] = true

	_, isType := o.(*types.TypeName)
	switch decl := r.Declaration(o); {
	case isFunction && gotypes.IsAbstract(fn):
		r.calledMethods = append(r.calledMethods, fn)
		for _, t := range r.liveTypes {
			r.dispatch(fn, t)
		}
	case decl == nil:
	case !isType:
		r.code = append(r.code, decl)
	default:
		if t, ok := o.Type().(*types.Named); ok && !types.IsInterface(t) {
			r.liveTypes = append(r.liveTypes, t)
			for _, fn := range r.calledMethods {
				r.dispatch(fn, t)
			}
		}
	}
}

// dispatch adds the method that a call of the interface's method abstract runs for a value of type t.
func (r *reach) dispatch(abstract *types.Func, t *types.Named) {
	method, _, _ := types.LookupFieldOrMethod(t, true, abstract.Pkg(), abstract.Name())
	required := abstract.Signature().Recv().Type().Underlying().(*types.Interface)
	if method != nil && (t.TypeParams() != nil || types.Implements(types.NewPointer(t), required)) {
		r.add(method)
	}
}

// fillsTable reports whether init, or a function that it names, uses a reached table of functions or interfaces.
func (r *reach) fillsTable(init ast.Node) bool {
	for _, o := range r.Uses(append(r.FunctionsNamedIn(init), init)...) {
		_, isVariable := r.Declaration(o).(*ast.ValueSpec)
		if !isVariable || !r.seen[o] {
			continue
		}
		if table, ok := o.Type().Underlying().(interface{ Elem() types.Type }); ok {
			switch table.Elem().Underlying().(type) {
			case *types.Signature, *types.Interface:
				return true
			}
		}
	}
	return false
}
