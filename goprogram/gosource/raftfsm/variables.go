package raftfsm

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// Variables returns the user's package variables in which the machine may keep state. The result is conservative, since
// the judge sees at run time which of them change: any use counts that is not known to be a read. If the analysis of
// effects fails, every use counts.
func (c *Creation) Variables() (variables []*types.Var) {
	s, code := c.source, c.runtimeCode()

	// Only the analysis of effects tells a constant table from state. It is costly, and most machines mention no such
	// variable, so the candidates come first.
	for _, o := range s.Uses(code...) {
		v, isVariable := o.(*types.Var)
		if isVariable && s.Declaration(v) != nil && mayHoldState(v.Type()) && !gosource.IsProtobuf(s.FileAt(v.Pos())) {
			variables = ordered.Add(variables, v)
		}
	}
	slices.SortFunc(variables, func(a, b *types.Var) int { return cmp.Compare(a.Pos(), b.Pos()) })
	if variables == nil {
		return nil
	}

	scope := slices.Concat(c.code, code)
	for _, n := range code {
		if decl := gosource.Around[*ast.FuncDecl](s.Code, n); decl != nil { // a literal needs the function around it
			scope = append(scope, decl)
		}
	}

	// A variable stays a candidate if it may be written or may escape, other than by a lazy initialization.
	graph := s.Within(scope)
	lazy, changes := s.lazyCode(graph, code), map[*types.Var]bool{}
	for _, site := range graph.Sites(effects.Writes|effects.Escapes, s.afterInitialization(code)...) {
		changes[site.Variable] = changes[site.Variable] || !anyHas(lazy, site.Pos)
	}
	return slices.DeleteFunc(variables, func(v *types.Var) bool { return !changes[v] && s.Failure == nil })
}

// runtimeCode returns the code that entries and snapshots may run. A call of a function value may run any function of
// its type that the creation or an initializer mentions, as in a table of handlers.
func (c *Creation) runtimeCode() []ast.Node {
	var roots []*types.Func
	for _, m := range c.Machines() {
		roots = append(roots, m.snapshotCode()...)
		roots = append(roots, m.Apply, m.ApplyBatch, gotypes.Method(m.Type, "StoreConfiguration"))
	}
	roots = slices.DeleteFunc(roots, func(fn *types.Func) bool { return fn == nil })

	// The result of Reach would include the init functions that fill tables. They supply handlers, but never run again,
	// so a second search takes only the types from it.
	s := c.source
	setup := slices.Concat(c.code, s.reachWith(c.code, roots...))
	r := &reach{Source: s, seen: map[types.Object]bool{}}
	for _, o := range s.Uses(setup...) {
		if _, isType := o.(*types.TypeName); isType {
			r.add(o)
		}
	}
	for _, fn := range roots {
		r.add(fn)
	}

	values := s.functionValues(slices.Concat(setup, s.Initializers()))
	for read := 0; read < len(r.code); read++ {
		r.complete()
		for call := range gosource.Nodes[*ast.CallExpr](r.code[read]) {
			if called := s.Info.Types[call.Fun]; s.Callee(call) == nil && called.IsValue() {
				values = slices.DeleteFunc(values, func(e ast.Expr) bool {
					mayRun := types.Identical(s.Info.TypeOf(e).Underlying(), called.Type.Underlying())
					if mayRun {
						r.code = append(r.code, e)
					}
					return mayRun
				})
			}
		}
	}
	return r.code
}

// functionValues returns the function literals in code, and the functions that it mentions without calling them.
func (s *Source) functionValues(code []ast.Node) (values []ast.Expr) {
	for e := range gosource.Nodes[ast.Expr](code...) {
		_, isLiteral := e.(*ast.FuncLit)
		if !isLiteral && (s.FuncOf(e) == nil || s.Info.Types[e].Type == nil) {
			continue
		}
		if call, ok := s.Parent(e).(*ast.CallExpr); !ok || call.Fun != e {
			values = append(values, e)
		}
	}
	return values
}

// afterInitialization returns code without the declarations of package variables, which run only once. It keeps the
// function literals in those declarations.
func (s *Source) afterInitialization(code []ast.Node) (later []ast.Node) {
	for _, n := range code {
		if _, isVariable := n.(*ast.ValueSpec); !isVariable {
			later = append(later, n)
			continue
		}
		for literal := range gosource.Nodes[*ast.FuncLit](n) {
			later = append(later, literal)
		}
	}
	return later
}

// mayHoldState reports whether t is neither an error, a function, a channel, a lock, a logger nor a metric.
func mayHoldState(t types.Type) bool {
	if named, ok := gotypes.WithoutPointer(t).(*types.Named); ok && named.Obj().Pkg() != nil {
		path, name := named.Obj().Pkg().Path(), named.Obj().Name()
		if path == "sync" && name != "Map" || library.Of(path).IsLocal(name) {
			return false
		}
	}
	return !gotypes.IsError(t) && !gotypes.Is[*types.Signature](t) && !gotypes.Is[*types.Chan](t)
}

// lazyCode returns the part of code that builds constant tables on their first use: the calls of a sync.Once in a
// package variable, and the functions that only those calls use. A table that is built in any other way counts as
// state.
func (s *Source) lazyCode(graph *effects.Graph, code []ast.Node) (lazy []ast.Node) {
	// A table that depends on a local variable, the clock or randomness is not constant.
	for call := range gosource.Nodes[*ast.CallExpr](code...) {
		if s.CalleeName(call) == "(*sync.Once).Do" && s.usesNoLocal(call) &&
			graph.Of(effects.Clock|effects.Randomness, call) < effects.Likely {
			lazy = append(lazy, call)
		}
	}

	isOutside := func(use *ast.Ident) bool { return !anyHas(lazy, use.Pos()) && anyHas(code, use.Pos()) }
	for i := 0; i < len(lazy); i++ {
		for _, decl := range s.FunctionsNamedIn(lazy[i]) {
			if !slices.ContainsFunc(s.References(s.Info.Defs[decl.(*ast.FuncDecl).Name]), isOutside) {
				lazy = ordered.Add(lazy, decl)
			}
		}
	}
	return lazy
}

// usesNoLocal reports whether n uses no variable of the function around it, and so sees neither machine nor entry.
func (s *Source) usesNoLocal(n ast.Node) bool {
	for _, o := range s.Uses(n) {
		if v, ok := o.(*types.Var); ok && !v.IsField() && !gotypes.IsPackageVariable(v) && !gosource.Has(n, v.Pos()) {
			return false
		}
	}
	return true
}

func anyHas(code []ast.Node, pos token.Pos) bool {
	return slices.ContainsFunc(code, func(n ast.Node) bool { return gosource.Has(n, pos) })
}
