package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

// variableChecker warns of the uses of package variables that fail an upgrade, since it initializes them anew. It knows
// only the plain cases. The upgrade itself finds all, but by then their data can only be discarded.
type variableChecker struct {
	*Analysis
	warned  map[*types.Var]bool
	mutates map[*types.Func]bool // methods, by whether they change their receiver
	// later has the code that may run after initialization. New counts as initialization: an upgrade repeats it.
	later     []ast.Node
	onceCalls []*ast.CallExpr // for which isOnce holds
	// notedMetrics has the libraries whose metrics a warning has named.
	notedMetrics []string
}

func (a *Analysis) checkVariables(d *digester) {
	c := &variableChecker{Analysis: a, warned: map[*types.Var]bool{}, mutates: map[*types.Func]bool{}}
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
	(&readChecker{variableChecker: c}).findWatched(d)
}

func (c *variableChecker) runsLater(n ast.Node) {
	if !slices.Contains(c.later, n) {
		c.later = append(c.later, n)
	}
}

// usedLater notes that the function that id names, if any, may run after initialization.
func (c *variableChecker) usedLater(id *ast.Ident) {
	if decl := c.FuncDecl(c.FuncOf(id)); decl != nil {
		c.runsLater(decl)
	}
}

// findFunctionValues notes the functions that n mentions without calling them, and the goroutines that it starts.
func (c *variableChecker) findFunctionValues(n ast.Node) {
	enter := func(n ast.Node) bool {
		if _, isGo := n.(*ast.GoStmt); isGo {
			c.runsLater(n)
		}
		return !c.isOnce(n)
	}

	c.forFunctionValues(n, enter, func(n ast.Node) {
		if id, named := n.(*ast.Ident); named {
			c.usedLater(id)
		} else {
			c.runsLater(n)
		}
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
	return c.packageVariable(id) != nil
}

// packageVariable returns the package variable that id names, or nil. An ignored variable does not count.
func (c *variableChecker) packageVariable(id *ast.Ident) *types.Var {
	if v, ok := c.Info.Uses[id].(*types.Var); ok && v.Kind() == types.PackageVar && !c.Ignored[v] {
		return v
	}
	return nil
}

// checkCode checks code that may run after initialization.
func (c *variableChecker) checkCode(n ast.Node) {
	ast.Inspect(n, func(n ast.Node) bool {
		if id, ok := n.(*ast.Ident); ok {
			c.usedLater(id)
		}
		if c.isOnce(n) {
			c.onceCalls = append(c.onceCalls, n.(*ast.CallExpr))
			return false
		}
		return true
	})

	c.changes(n, func(id *ast.Ident, _ bool) {
		v := c.packageVariable(id)
		if v == nil || !c.Owns(v.Pkg()) || c.warned[v] || c.IsGenerated(v.Pos()) || c.IsGenerated(id.Pos()) {
			return
		}
		inOnce := slices.ContainsFunc(c.onceCalls, func(call *ast.CallExpr) bool { return encloses(call, id) })
		switch library := c.metricsIn(v.Type(), 0); {
		case inOnce || c.drops(c.variableName(v)) || slices.Contains(c.notedMetrics, library):
		case library != "":
			c.notedMetrics = append(c.notedMetrics, library)
			c.warn(id.Pos(), "an upgrade starts the metrics of %s again, such as %s", library, v.Name())
		default:
			c.warned[v] = true
			c.warn(id.Pos(), "the package variable %s may change here, and an upgrade then fails: make it a field of "+
				"the state or, if resetting it loses nothing, write //lockstep:ignore above its declaration", v.Name())
		}
	})
}

// changes is like Writes, but also finds the variables whose address is taken, or whose method changes them.
func (c *variableChecker) changes(n ast.Node, found func(id *ast.Ident, whole bool)) {
	c.Writes(n, found)
	change := func(e ast.Expr) {
		if id, _ := c.VariableOf(e); id != nil {
			found(id, false)
		}
	}
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.UnaryExpr:
			if n.Op == token.AND && c.mayWriteThrough(n.X) {
				change(n.X)
			}
		case *ast.SelectorExpr:
			if s := c.Info.Selections[n]; s != nil && s.Kind() == types.MethodVal && c.isMutator(s.Obj().(*types.Func)) {
				change(n.X)
			}
		}
		return true
	})
}

// mayWriteThrough reports whether the address of e is likely taken to store data. That of a struct in a table is
// usually taken to avoid a copy.
func (c *variableChecker) mayWriteThrough(e ast.Expr) bool {
	t := c.Info.TypeOf(e)
	_, isElement := ast.Unparen(e).(*ast.IndexExpr)
	return !(isElement && gotypes.IsStruct(t)) && !isSavedSpecially(t) && !gotypes.IsNamed(t, "sync", "Pool")
}

// libraryMutator matches the full names of the methods of libraries that change their receiver, by convention.
var libraryMutator = regexp.MustCompile(`^\(\*math/rand|^\(\*.*\)\.((Add|Sub|Mul|Inc|Dec|And|Or|Swap|Set|Put|Store|` +
	`LoadOr|LoadAnd|CompareAnd|Push|Pop|Insert|ReplaceOr|Move|Delete|Remove|Clear|Reset|Write)([A-Z0-9]|$))`)

// isMutator reports whether a method visibly changes its receiver.
func (c *variableChecker) isMutator(method *types.Func) bool {
	method = method.Origin()
	if c.FuncDecl(method) == nil {
		return libraryMutator.MatchString(method.FullName()) && method.FullName() != "(*sync.Pool).Put"
	}
	if _, known := c.mutates[method]; !known {
		c.mutates[method] = false // ends recursion
		c.changes(c.FuncDecl(method), func(id *ast.Ident, whole bool) {
			if c.Info.Uses[id] == method.Signature().Recv() && !whole {
				c.mutates[method] = true
			}
		})
	}
	return c.mutates[method]
}
