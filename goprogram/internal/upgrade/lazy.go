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

// lazyVariables returns the package variables that an upgrade may reset without loss, such as a table that a sync.Once
// fills. Such a variable is initialized on its first use, with a value that does not depend on when that is, and all
// other code only reads it. The result maps other variables to false, or omits them.
func (r *variableChecker) lazyVariables(d *digester, writes possibleWrites) map[types.Object]bool {
	// code collects the deterministic calls of Once.Do. A Once with any other call is in varying, and stays watched.
	var code []ast.Node
	lazy, varying := map[types.Object]bool{}, map[types.Object]bool{}
	for _, call := range r.onceCalls {
		id, whole := r.VariableOf(call.Fun.(*ast.SelectorExpr).X)
		once := r.Info.Uses[id]
		if !r.isDeterministic(d, writes, call) {
			varying[once] = true
			continue
		}
		code = append(code, call)
		lazy[once] = whole
	}
	code = r.withCallees(code)

	// A variable that this code changes is lazy unless other code changes it too. If the change is uncertain, as in a
	// library's call, the variable counts as filled only if its declaration computes nothing. An overlooked variable
	// stays watched, which errs towards a refusal.
	for _, site := range r.changesIn(effects.Changes, effects.Unlikely, code...) {
		spec, isVariable := r.Declaration(site.Variable).(*ast.ValueSpec)
		if site.Answer >= effects.Likely || (isVariable && hasNoCall(spec)) {
			lazy[site.Variable] = !writes.mayChangeOutside(site.Variable, code)
		}
	}
	for once := range varying {
		delete(lazy, once)
	}

	// A variable that holds the result of sync.OnceValue is lazy in itself.
	for _, o := range r.Declared() {
		v, _ := o.(*types.Var)
		call := r.onceValueOf(v)
		if call != nil && !writes.mayChangeOutside(v, nil) && r.isDeterministic(d, writes, call) {
			lazy[v] = true
		}
	}
	return lazy
}

// hasNoCall reports whether a variable's declaration computes nothing: it has no value, or a value without a call.
func hasNoCall(spec *ast.ValueSpec) bool {
	for range gosource.Nodes[*ast.CallExpr](spec) {
		return false
	}
	return true
}

// withCallees returns code and the functions that it calls, except the functions that other code may call after
// initialization.
func (r *variableChecker) withCallees(code []ast.Node) []ast.Node {
	isPostInit := func(decl ast.Node) bool { return slices.Contains(r.postInit, decl) }
	callees := func(n ast.Node) []ast.Node { return slices.DeleteFunc(r.FunctionsNamedIn(n), isPostInit) }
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

// isDeterministic reports whether the function that a call passes to package sync computes the same value whenever it
// runs: it cannot reach the state, and uses neither the clock nor randomness.
//
// If that is unknown for a library's function, the function counts as deterministic, with a warning. Most libraries
// import time or a source of randomness somewhere, so a refusal would hit many tables that are harmless.
func (r *variableChecker) isDeterministic(d *digester, writes possibleWrites, call *ast.CallExpr) bool {
	// The state may be reached through a captured variable, or through a variable that New changes.
	constructor, code := d.closure(d.declarationsOf(r.New)...), d.closure(call.Args[0])
	for _, n := range code {
		for _, o := range r.Uses(n) {
			v, ok := o.(*types.Var)
			isCaptured := ok && isLocal(v) && !gosource.Has(n, v.Pos())
			if isCaptured || (ok && !effects.IsImmutable(v.Type()) && writes.mayChangeIn(v, constructor)) {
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
