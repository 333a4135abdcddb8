package upgrade

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// lazyVariables returns the package variables that are initialized on their first use, with a value that does not
// depend on when that is, and that all other code only reads. Resetting them loses nothing.
func (r *variableChecker) lazyVariables(d *digester, uses unsureUses) map[types.Object]bool {
	var code []ast.Node
	lazy, eager := map[types.Object]bool{}, map[types.Object]bool{}
	for _, call := range r.onceCalls {
		id, whole := r.VariableOf(call.Fun.(*ast.SelectorExpr).X)
		once := r.Info.Uses[id]
		if !r.isRepeatable(d, uses, call) {
			eager[once] = true
			continue
		}
		code = append(code, call)
		lazy[once] = whole
	}
	code = r.withCallees(code)

	// An unknown call is taken to fill a variable only if its declaration computes nothing. One that this overlooks stays
	// watched, which errs towards a refusal.
	for _, site := range r.changesIn(effects.Changes, effects.Unlikely, code...) {
		if spec, ok := r.Declaration(site.Variable).(*ast.ValueSpec); site.Answer >= effects.Likely || ok && isLiteral(spec) {
			lazy[site.Variable] = !uses.mayChangeOutside(site.Variable, code)
		}
	}
	for once := range eager {
		delete(lazy, once)
	}

	for _, o := range r.Declared() {
		v, _ := o.(*types.Var)
		if call := r.onceValueOf(v); call != nil && !uses.mayChangeOutside(v, nil) && r.isRepeatable(d, uses, call) {
			lazy[v] = true
		}
	}
	return lazy
}

// isLiteral reports whether a variable's declaration computes nothing: it has no value, or a literal.
func isLiteral(spec *ast.ValueSpec) bool {
	for range gosource.Nodes[*ast.CallExpr](spec) {
		return false
	}
	return true
}

// withCallees returns code and the functions that it calls, except those that other code may call after initialization.
func (r *variableChecker) withCallees(code []ast.Node) []ast.Node {
	runsLater := func(decl ast.Node) bool { return slices.Contains(r.later, decl) }
	callees := func(n ast.Node) []ast.Node { return slices.DeleteFunc(r.FunctionsNamedIn(n), runsLater) }
	return ordered.Closure(callees, code...)
}

// onceValueOf returns the call of sync.OnceValue or OnceValues that initializes v, if the program only ever calls v.
// Otherwise, or if v is nil, it returns nil.
func (r *variableChecker) onceValueOf(v *types.Var) *ast.CallExpr {
	if v == nil {
		return nil
	}
	spec := r.Declaration(v).(*ast.ValueSpec)
	if len(spec.Names) != 1 || len(spec.Values) != 1 {
		return nil
	}

	call, ok := spec.Values[0].(*ast.CallExpr)
	if !ok || !strings.HasPrefix(r.CalleeName(call), "sync.OnceValue") || !every(r.References(v), r.isCalled) {
		return nil
	}
	return call
}

// isRepeatable reports whether the function that a call passes to package sync computes the same whenever it runs: it
// cannot reach the state, and uses neither the clock nor randomness.
//
// If that is unknown for a library's function, it is repeatable, with a warning. Most libraries import time or a source
// of randomness somewhere, so a refusal would hit many tables that are harmless.
func (r *variableChecker) isRepeatable(d *digester, uses unsureUses, call *ast.CallExpr) bool {
	constructor, code := d.closure(d.declarationsOf(r.New)...), d.closure(call.Args[0])
	for _, n := range code {
		for _, o := range r.Uses(n) {
			v, ok := o.(*types.Var)
			isCaptured := ok && isLocal(v) && !gosource.Has(n, v.Pos())
			if isCaptured || ok && !effects.IsImmutable(v.Type()) && uses.mayChangeIn(v, constructor) {
				return false
			}
		}
	}

	sites := r.Effects.Whole().Sites(effects.Clock|effects.Randomness, append(code, call)...)
	varies := func(site effects.Site) bool { return site.Answer >= effects.Likely }
	if r.Effects.Failure != nil || slices.ContainsFunc(sites, varies) {
		return false
	}
	isOfLibrary := func(site effects.Site) bool { return site.Callee != nil && !r.IsStandard(site.Callee.Pkg().Path()) }
	if i := slices.IndexFunc(sites, isOfLibrary); i >= 0 {
		r.warn(sites[i].Pos, "an upgrade computes this value again, and assumes that %s returns the same each time. "+
			"If it does not, make the value a field of the state", sites[i].Callee.FullName())
	}
	return true
}
