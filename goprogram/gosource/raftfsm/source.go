package raftfsm

import (
	"go/ast"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// Source is the code in whose root package a machine may be.
type Source struct {
	*effects.Program
	// NeedsCgo has the import paths of the dependencies that work only with cgo.
	NeedsCgo []string
	// Hides, which may be nil, reports whether Find is to overlook a type or a constructor of the root package.
	Hides func(types.Object) bool
}

// baseOf returns Machine.Base. A type does not show what it was defined as, but its declaration does.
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

// Reach returns the declarations of the user's functions and package variables that roots may use, and those of roots.
// It skips a nil root. A call through an interface reaches the types that the reached code mentions.
func (s *Source) Reach(roots ...*types.Func) []ast.Node { return s.reachWith(nil, roots...) }

// reachWith is like Reach. Interfaces may also hold the types that the code in creators mentions.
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

// reach is the state of one Reach.
type reach struct {
	*Source
	seen map[types.Object]bool
	// code has the result so far. Its first visited declarations have been read.
	code    []ast.Node
	visited int
	// mentioned has the user's concrete types, and called the methods of interfaces.
	mentioned []*types.Named
	called    []*types.Func
}

func (r *reach) complete() {
	for ; r.visited < len(r.code); r.visited++ {
		for _, o := range r.Uses(r.code[r.visited]) {
			r.add(o)
		}
	}
}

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
		r.called = append(r.called, fn)
		for _, t := range r.mentioned {
			r.dispatch(fn, t)
		}
	case decl == nil:
	case !isType:
		r.code = append(r.code, decl)
	default:
		if t, ok := o.Type().(*types.Named); ok && !types.IsInterface(t) {
			r.mentioned = append(r.mentioned, t)
			for _, fn := range r.called {
				r.dispatch(fn, t)
			}
		}
	}
}

// dispatch adds the method that a call of an interface's method runs for a t.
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
