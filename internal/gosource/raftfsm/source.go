package raftfsm

import (
	"go/ast"
	"go/types"
	"iter"
	"slices"
)

// Source is the user's part of a program, type-checked.
type Source struct {
	// Root is the package with the machine.
	Root *types.Package
	// Info needs Types, Defs, Uses and Selections.
	Info *types.Info
	// NeedsCgo has the import paths of the dependencies that work only with cgo.
	NeedsCgo []string

	declarations map[types.Object]ast.Node
	inits        []ast.Node
	generated    map[*ast.FuncDecl]bool
}

// NewSource indexes the files of all the user's packages.
func NewSource(root *types.Package, info *types.Info, files []*ast.File) *Source {
	s := &Source{Root: root, Info: info, declarations: map[types.Object]ast.Node{}, generated: map[*ast.FuncDecl]bool{}}
	for _, file := range files {
		isGenerated := ast.IsGenerated(file)
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				s.declarations[info.Defs[n.Name]] = n
				s.generated[n] = isGenerated
				if n.Recv == nil && n.Name.Name == "init" {
					s.inits = append(s.inits, n)
				}
			case *ast.TypeSpec:
				s.declarations[info.Defs[n.Name]] = n
			case *ast.ValueSpec:
				for _, name := range n.Names {
					s.declarations[info.Defs[name]] = n
				}
			default:
				return true
			}
			return false
		})
	}
	return s
}

// declarationOf returns the user's declaration of a function that has a body, or nil.
func (s *Source) declarationOf(fn *types.Func) *ast.FuncDecl {
	if decl, ok := s.declarations[fn.Origin()].(*ast.FuncDecl); ok && decl.Body != nil {
		return decl
	}
	return nil
}

// baseOf returns Machine.Base. A type does not show what it was defined as, but its declaration does.
func (s *Source) baseOf(t *types.Named) *types.Named {
	spec, ok := s.declarations[t.Obj()].(*ast.TypeSpec)
	if !ok || spec.TypeParams != nil {
		return nil
	}
	base, ok := types.Unalias(s.Info.TypeOf(spec.Type)).(*types.Named)
	if !ok || base.Obj().Pkg() != s.Root {
		return nil
	}
	return base
}

// Uses returns the identifiers in code that refer to an object, each with that object.
func (s *Source) Uses(code ...ast.Node) iter.Seq2[*ast.Ident, types.Object] {
	return func(yield func(*ast.Ident, types.Object) bool) {
		for _, decl := range code {
			for n := range ast.Preorder(decl) {
				if id, ok := n.(*ast.Ident); ok && s.Info.Uses[id] != nil && !yield(id, s.Info.Uses[id]) {
					return
				}
			}
		}
	}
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
	for _, init := range s.inits {
		if r.fillsTable(init) {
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
	switch decl := r.declarations[o]; {
	case isFunction && isAbstract(fn):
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

// isAbstract reports whether fn is a method of an interface.
func isAbstract(fn *types.Func) bool {
	receiver := fn.Signature().Recv()
	return receiver != nil && types.IsInterface(receiver.Type())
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
	code := []ast.Node{init}
	for _, o := range r.Uses(init) {
		if fn, ok := o.(*types.Func); ok && r.declarationOf(fn) != nil {
			code = append(code, r.declarationOf(fn))
		}
	}

	for _, o := range r.Uses(slices.Compact(code)...) {
		_, isVariable := r.declarations[o].(*ast.ValueSpec)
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
