package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// arrivalChecker proves that the slices in a variable stay in the order of arrival, and that no search needs another.
// Its methods report whether a piece of code allows that.
//
// A use that it does not understand counts as keeping an order, so it errs towards refusing an upgrade. It overlooks an
// order that the callers of an appending function keep. The upgrade then only warns.
type arrivalChecker struct {
	*variableChecker
	// unkeyed has the values that struct literals give to a field without naming it.
	unkeyed map[*types.Var][]ast.Expr
	// seen has the variables of the current proof. They may share slices, so a doubt about one fails all.
	seen map[*types.Var]bool
}

func newArrivalChecker(r *variableChecker) *arrivalChecker {
	c := &arrivalChecker{variableChecker: r, unkeyed: map[*types.Var][]ast.Expr{}}
	for literal := range gosource.Nodes[*ast.CompositeLit](r.Files...) {
		for f, value := range r.FieldValues(literal) {
			if r.Parent(value) == literal {
				c.unkeyed[f.Origin()] = append(c.unkeyed[f.Origin()], value)
			}
		}
	}
	return c
}

// mentions returns the identifiers of v. An unnamed parameter, and the variable of a type switch, have no Definition.
func (c *arrivalChecker) mentions(v *types.Var) []*ast.Ident {
	if name := c.Definition(v); name != nil {
		return append([]*ast.Ident{name}, c.References(v)...)
	}
	return c.References(v)
}

func (c *arrivalChecker) variable(v *types.Var) bool {
	if v == nil || v.Embedded() || v.Kind() == types.ResultVar || !c.Owns(v.Pkg()) {
		return false // such a variable has uses that do not name it, or that are not in the source
	}
	if c.seen[v] {
		return true
	}
	c.seen[v] = true

	return every(c.mentions(v), func(id *ast.Ident) bool { return c.use(id) }) &&
		every(c.unkeyed[v], func(value ast.Expr) bool { return c.stored(value, v) })
}

// root returns the variable or field that e is, or is a part of, or nil.
func (c *arrivalChecker) root(e ast.Expr) *types.Var {
	if v, ok := c.Info.ObjectOf(gosource.NameOf(gosource.Container(e))).(*types.Var); ok {
		return v.Origin()
	}
	return nil
}

// use checks what the program does with e, which is such a slice or leads to some.
func (c *arrivalChecker) use(e ast.Expr) bool {
	switch p := c.Parent(e).(type) {
	case *ast.Field, *ast.BinaryExpr: // a declaration, or a comparison with nil
		return true
	case *ast.ParenExpr, *ast.StarExpr, *ast.UnaryExpr:
		return c.use(p.(ast.Expr))
	case *ast.SliceExpr:
		hasNoRoom := p.Max != nil && types.ExprString(p.Max) == "0" // as in append(s[:0:0], s...)
		return hasNoRoom || c.use(p)
	case *ast.IndexExpr:
		return (!c.mayBeItem(p) || c.element(p)) && (!c.mayBeSlice(p) || c.use(p))
	case *ast.SelectorExpr:
		if p.Sel == e {
			return c.use(p)
		}
		method := c.FuncOf(p)
		isFollowed := c.FuncDecl(method) != nil && method.Name() != "Less"
		return isFollowed && c.variable(method.Origin().Signature().Recv())
	case *ast.RangeStmt:
		if p.X != e {
			return c.stored(p.X, c.root(e))
		}
		return p.Value == nil || !c.mayBeSlice(p.Value) || c.variable(c.root(p.Value))
	case *ast.KeyValueExpr:
		key := c.root(p.Key)
		return key != nil && key.IsField() && c.assignment(e, []ast.Expr{p.Key}, []ast.Expr{p.Value})
	case *ast.AssignStmt, *ast.ValueSpec:
		targets, values := gosource.Sides(p)
		return values == nil || c.assignment(e, targets, values)
	case *ast.CallExpr:
		return c.argument(p, slices.Index(p.Args, e))
	case *ast.ReturnStmt:
		return c.isOnlyForClients(p)
	}
	return false
}

// mayBeSlice reports whether an element of a container may be such a slice itself, and not one of its items.
func (c *arrivalChecker) mayBeSlice(e ast.Expr) bool {
	t := c.Info.TypeOf(e)
	if t == nil { // a blank identifier
		return false
	}
	return gotypes.Is[*types.Slice](t) || types.IsInterface(t) || sortableIn(t) != nil
}

// mayBeItem reports whether e may be an item of such a slice. Items can be slices or interfaces too, so this and
// mayBeSlice can both hold.
func (c *arrivalChecker) mayBeItem(e *ast.IndexExpr) bool {
	inMap := gotypes.Is[*types.Map](c.Info.TypeOf(e.X))
	return !c.mayBeSlice(e) || !inMap && sortableIn(c.Info.TypeOf(e)) == nil
}

// assignment checks e, which is one of left or right.
func (c *arrivalChecker) assignment(e ast.Expr, left, right []ast.Expr) bool {
	if i := slices.Index(left, e); i >= 0 {
		return i < len(right) && c.stored(right[i], c.root(e))
	}
	target := left[slices.Index(right, e)]
	return types.ExprString(target) == "_" || c.variable(c.root(target))
}

// element checks a use of an item. A function that sorts by hand assigns items, and one that searches halves an index.
func (c *arrivalChecker) element(e *ast.IndexExpr) bool {
	if a, ok := c.Parent(e).(*ast.AssignStmt); ok && a.Tok == token.ASSIGN && slices.Contains(a.Lhs, ast.Expr(e)) {
		_, isNewItem := a.Rhs[0].(*ast.CompositeLit)
		return isNewItem && len(a.Rhs) == 1
	}
	fn := gosource.Around[*ast.FuncDecl](c.Code, e)
	return fn == nil || gosource.First(fn, c.bisects) == nil
}

func (c *arrivalChecker) bisects(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		return n.Op == token.SHR || n.Op == token.QUO && types.ExprString(n.Y) == "2"
	case *ast.CallExpr:
		return c.CalleeName(n) == "sort.Search" || c.CalleeName(n) == "sort.Find"
	}
	return false
}

// These match results of CalleeName. The first kind ignores the order of a slice, and keeps no reference to it. The
// second returns its first argument with fewer items, or with more at the end. Any other function counts as keeping
// an order, which errs towards a refusal.
var (
	ignoresOrder = regexp.MustCompile(`^(len|cap|clear|delete|fmt\..*|(\(\*)?encoding/(json|gob)\..*|` +
		`slices\.(Clone|Concat|Values|All|Backward|(Contains|Index|Equal|Min|Max)(Func)?))$`)
	keepsArrival = regexp.MustCompile(`^(append|slices\.(Clip|Grow|Delete|DeleteFunc))$`)
)

// argument checks what a call does with its argument of the index i.
func (c *arrivalChecker) argument(call *ast.CallExpr, i int) bool {
	switch name := c.CalleeName(call); {
	case ignoresOrder.MatchString(name), i == 1 && (name == "copy" || name == "append" && call.Ellipsis.IsValid()):
		return true
	case i == 0 && keepsArrival.MatchString(name), c.Info.Types[call.Fun].IsType():
		return c.use(call)
	}

	fn := c.Callee(call)
	if c.FuncDecl(fn) == nil {
		return false
	}
	params := fn.Origin().Signature().Params()
	return params.Len() == len(call.Args) && c.variable(params.At(i))
}

// stored checks the origin of a value that is assigned to the variable target.
func (c *arrivalChecker) stored(e ast.Expr, target *types.Var) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.CompositeLit:
		return len(e.Elts) == 0
	case *ast.UnaryExpr:
		return e.Op == token.AND && c.stored(e.X, target)
	case *ast.CallExpr:
		name := c.CalleeName(e)
		if name == "make" {
			return true
		}
		isDerived := keepsArrival.MatchString(name) || name == "slices.Clone" || c.Info.Types[e.Fun].IsType()
		return isDerived && c.stored(e.Args[0], target) && (name != "append" || c.appended(e, target))
	}

	// A parameter may hold a slice that its caller has sorted.
	v := c.root(e)
	return c.Info.Types[e].IsNil() || v != nil && (v == target || !c.isFromCaller(v) && c.variable(v))
}

// appended checks the new items of an append. Several at once, or those of a loop, may have been sorted before.
func (c *arrivalChecker) appended(call *ast.CallExpr, target *types.Var) bool {
	if mayInsert(call) {
		return false
	}
	if call.Ellipsis.IsValid() {
		return c.stored(call.Args[1], target)
	}

	for _, n := range c.Enclosing(call) {
		switch loop := n.(type) {
		case *ast.ForStmt:
			return false
		case *ast.RangeStmt:
			source := c.root(loop.X)
			isBatch := source != nil && source.Kind() == types.ParamVar && c.isOnlyForClients(loop)
			isFilter := len(call.Args) == 2 && loop.Value != nil && c.root(call.Args[1]) == c.root(loop.Value)
			return (isBatch || isFilter) && c.stored(loop.X, target)
		}
	}
	return true
}

// mayInsert reports whether an append writes into the middle of a slice, other than to delete items as
// append(s[:i], s[i+n:]...) does.
func mayInsert(call *ast.CallExpr) bool {
	head, isCut := ast.Unparen(call.Args[0]).(*ast.SliceExpr)
	if !isCut || head.High == nil {
		return false
	}
	end := types.ExprString(head.High)
	if end == "0" || end == "len("+types.ExprString(head.X)+")" {
		return false
	}

	tail, isJoined := ast.Unparen(call.Args[len(call.Args)-1]).(*ast.SliceExpr)
	return !isJoined || tail.Low == nil || !strings.HasPrefix(types.ExprString(tail.Low), end+" + ")
}

// isFromCaller reports whether v is a receiver, or a parameter for which the program itself may pass a value.
func (c *arrivalChecker) isFromCaller(v *types.Var) bool {
	isForClients := func(id *ast.Ident) bool { return c.isOnlyForClients(id) }
	return v.Kind() == types.RecvVar || v.Kind() == types.ParamVar && !every(c.mentions(v), isForClients)
}

// isOnlyForClients reports whether n is in an update or query that the program itself does not call.
func (c *arrivalChecker) isOnlyForClients(n ast.Node) bool {
	fn := c.FuncAround(n)
	return slices.Contains(c.Methods, fn) && len(c.References(fn)) == 0
}
