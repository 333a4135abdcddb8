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

// variableChecker warns of the uses of package variables that fail an upgrade, since it initializes them anew. It knows
// only the plain cases. The upgrade itself finds all, but by then their data can only be discarded.
type variableChecker struct {
	*Analysis
	warned map[*types.Var]bool
	// later has the code that may run after initialization. New counts as initialization: an upgrade repeats it.
	later     []ast.Node
	onceCalls []*ast.CallExpr // for which isOnce holds
	// notedMetrics has the libraries whose metrics a warning has named.
	notedMetrics []string
}

func (a *Analysis) checkVariables(d *digester) {
	c := &variableChecker{Analysis: a, warned: map[*types.Var]bool{}}
	for _, decl := range a.Decls() {
		if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv != nil {
			c.runsLater(fn)
		} else {
			c.findFunctionValues(decl)
		}
	}
	for i := 0; i < len(c.later); i++ {
		c.checkCode(c.later[i])
	}
	for _, fn := range a.Functions() {
		if !a.IsGenerated(fn.Pos()) {
			c.findHazards(fn, slices.Contains(c.later, ast.Node(fn)))
		}
	}
	c.findWatched(d)
}

func (c *variableChecker) runsLater(code ...ast.Node) { c.later = ordered.Add(c.later, code...) }

// findFunctionValues notes the functions that n mentions without calling them, and the goroutines that it starts.
func (c *variableChecker) findFunctionValues(n ast.Node) {
	ast.Inspect(n, func(n ast.Node) bool {
		_, isGo := n.(*ast.GoStmt)
		if id, named := n.(*ast.Ident); named && c.isFunctionValue(id) {
			c.runsLater(c.FunctionsNamedIn(id)...)
		} else if isGo || c.isFunctionValue(n) {
			c.runsLater(n)
		}
		return !c.isOnce(n)
	})
}

// isOnce reports whether n calls Do on a sync.Once in a package variable. An upgrade resets that too, so the call is
// part of initialization.
func (c *variableChecker) isOnce(n ast.Node) bool {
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

// checkCode checks code that may run after initialization.
func (c *variableChecker) checkCode(n ast.Node) {
	ast.Inspect(n, func(n ast.Node) bool {
		if id, ok := n.(*ast.Ident); ok {
			c.runsLater(c.FunctionsNamedIn(id)...)
		}
		if c.isOnce(n) {
			c.onceCalls = append(c.onceCalls, n.(*ast.CallExpr))
			return false
		}
		return true
	})

	// An unknown change gets no warning, since most uses of a library's value would have one.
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

// changesIn returns the places at which code has one of the effects on a package variable that is not ignored, with at
// least the given answer. It does not include those within the functions that code calls.
func (c *variableChecker) changesIn(wanted effects.Effect, least effects.Answer, code ...ast.Node) []effects.Site {
	return slices.DeleteFunc(c.Effects.Whole().Sites(wanted, code...), func(site effects.Site) bool {
		return site.Answer < least || site.Variable == nil || site.Variable.Kind() != types.PackageVar ||
			c.Ignored[site.Variable]
	})
}
