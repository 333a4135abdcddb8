package upgrade

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// variableChecker warns of the code that changes a package variable after initialization. An upgrade initializes the
// variables anew, and fails if one has changed. The checker knows only the plain cases. The upgrade itself finds all,
// but by then their data can only be discarded.
type variableChecker struct {
	*Analysis
	// warned has the variables that have had their warning.
	warned map[*types.Var]bool
	// postInit has the code that may run after initialization. New counts as initialization, since an upgrade repeats
	// it.
	postInit []ast.Node
	// onceCalls has the calls in postInit for which isGlobalOnceCall holds.
	onceCalls []*ast.CallExpr
	// notedMetrics has the libraries whose metrics a warning has named.
	notedMetrics []string
}

// checkVariables warns of changed package variables and of hazards, and then describes the source to the module.
func (a *Analysis) checkVariables(d *digester) {
	c := &variableChecker{Analysis: a, warned: map[*types.Var]bool{}}

	// Any method, function value or goroutine may run after initialization. checkCode adds the functions that they
	// call.
	for _, decl := range a.Decls() {
		if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv != nil {
			c.addPostInit(fn)
		} else {
			c.findFunctionValues(decl)
		}
	}
	for i := 0; i < len(c.postInit); i++ {
		c.checkCode(c.postInit[i])
	}

	for _, fn := range a.Functions() {
		if !a.IsGenerated(fn.Pos()) {
			c.findHazards(fn, slices.Contains(c.postInit, ast.Node(fn)))
		}
	}
	c.findWatched(d)
}

func (c *variableChecker) addPostInit(code ...ast.Node) {
	c.postInit = ordered.Add(c.postInit, code...)
}

// findFunctionValues adds the functions that n uses as values, and the goroutines that it starts, to postInit.
func (c *variableChecker) findFunctionValues(n ast.Node) {
	ast.Inspect(n, func(n ast.Node) bool {
		_, isGo := n.(*ast.GoStmt)
		if id, named := n.(*ast.Ident); named && c.isFunctionValue(id) {
			c.addPostInit(c.FunctionsNamedIn(id)...)
		} else if isGo || c.isFunctionValue(n) {
			c.addPostInit(n)
		}
		return !c.isGlobalOnceCall(n)
	})
}

// isGlobalOnceCall reports whether n calls Do on a sync.Once in a package variable. An upgrade resets that Once too, so
// the call counts as initialization.
func (c *variableChecker) isGlobalOnceCall(n ast.Node) bool {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return false
	}
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || c.Info.Selections[selector] == nil ||
		!gotypes.IsNamed(c.Info.Selections[selector].Recv(), "sync", "Once") {
		return false
	}
	id, _ := c.VariableOf(selector.X)
	v, ok := c.Info.Uses[id].(*types.Var)
	return ok && v.Kind() == types.PackageVar && !c.Ignored[v]
}

// checkCode warns of the package variables that post-init code changes, and adds the functions that it names to
// postInit.
func (c *variableChecker) checkCode(n ast.Node) {
	ast.Inspect(n, func(n ast.Node) bool {
		if id, ok := n.(*ast.Ident); ok {
			c.addPostInit(c.FunctionsNamedIn(id)...)
		}
		if c.isGlobalOnceCall(n) {
			c.onceCalls = append(c.onceCalls, n.(*ast.CallExpr))
			return false
		}
		return true
	})

	// A change that is merely possible gets no warning, since most uses of a library's value would then have one.
	for _, site := range c.changesIn(effects.Changes, effects.Likely, n) {
		v := site.Variable
		if !c.Owns(v.Pkg()) || c.warned[v] || c.IsGenerated(v.Pos()) || c.IsGenerated(site.Pos) {
			continue
		}
		inOnce := slices.ContainsFunc(c.onceCalls, func(call *ast.CallExpr) bool { return gosource.Has(call, site.Pos) })
		switch library := c.metricsIn(v.Type(), 0); {
		case inOnce || c.drops(c.variableName(v)) || slices.Contains(c.notedMetrics, library):
		case library == "" && site.Effect == effects.Reports && site.Answer < effects.Yes: // a logger, or a metric's name
		case library != "":
			c.notedMetrics = append(c.notedMetrics, library)
			c.warn(site.Pos, "an upgrade starts the metrics of %s again, such as %s", library, v.Name())
		default:
			c.warned[v] = true
			c.warn(site.Pos, "the package variable %s may change here, and an upgrade then fails: make it a field of "+
				"the state or, if resetting it loses nothing, write //lockstep:ignore above its declaration", v.Name())
		}
	}
}

// changesIn returns the places at which code has one of the wanted effects on a package variable that is not ignored,
// with at least the certainty least. It returns no place within the functions that code calls.
func (c *variableChecker) changesIn(wanted effects.Effect, least effects.Certainty, code ...ast.Node) []effects.Site {
	return slices.DeleteFunc(c.Effects.Whole().Sites(wanted, code...), func(site effects.Site) bool {
		return site.Answer < least || site.Variable == nil || site.Variable.Kind() != types.PackageVar ||
			c.Ignored[site.Variable]
	})
}
