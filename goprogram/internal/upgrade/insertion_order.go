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

// insertionOrderChecker proves that the slices in a variable are only kept in insertion order: the program never sorts
// them, and no search relies on their order. An upgrade that changes the slices' method Less then need not be refused
// (unsorted.go). Each "allows" method reports whether one piece of code is compatible with that proof.
//
// A use that the checker does not understand counts as keeping the slices sorted, so it errs towards refusing an
// upgrade. It overlooks a slice that is sorted because the callers of an appending function append in order. The
// upgrade then only warns.
type insertionOrderChecker struct {
	*variableChecker
	// unkeyed has, for each field, the values that struct literals give to it without naming it.
	unkeyed map[*types.Var][]ast.Expr
	// seen has the variables that the current proof has visited. They may share slices, so a doubt about one of them
	// fails the whole proof.
	seen map[*types.Var]bool
}

func newInsertionOrderChecker(r *variableChecker) *insertionOrderChecker {
	c := &insertionOrderChecker{variableChecker: r, unkeyed: map[*types.Var][]ast.Expr{}}
	for literal := range gosource.Nodes[*ast.CompositeLit](r.Files...) {
		for f, value := range r.FieldValues(literal) {
			if r.Parent(value) == literal {
				c.unkeyed[f.Origin()] = append(c.unkeyed[f.Origin()], value)
			}
		}
	}
	return c
}

// mentions returns the identifiers that declare or use v. An unnamed parameter, and the variable of a type switch, have
// no Definition.
func (c *insertionOrderChecker) mentions(v *types.Var) []*ast.Ident {
	if name := c.Definition(v); name != nil {
		return append([]*ast.Ident{name}, c.References(v)...)
	}
	return c.References(v)
}

// allowsVariable checks all uses of v, which may be nil, and all values that it is given.
func (c *insertionOrderChecker) allowsVariable(v *types.Var) bool {
	if v == nil || v.Embedded() || v.Kind() == types.ResultVar || !c.Owns(v.Pkg()) {
		return false // such a variable has uses that do not name it, or that are not in the source
	}
	if c.seen[v] {
		return true
	}
	c.seen[v] = true

	return every(c.mentions(v), func(id *ast.Ident) bool { return c.allowsUse(id) }) &&
		every(c.unkeyed[v], func(value ast.Expr) bool { return c.allowsStored(value, v) })
}

// rootVariable returns the variable or field that e names, or that e indexes, slices or dereferences, or else nil.
func (c *insertionOrderChecker) rootVariable(e ast.Expr) *types.Var {
	if v, ok := c.Info.ObjectOf(gosource.NameOf(gosource.Container(e))).(*types.Var); ok {
		return v.Origin()
	}
	return nil
}

// allowsUse checks what the program does with e, which is one of the slices, or a pointer or container that leads to
// them.
func (c *insertionOrderChecker) allowsUse(e ast.Expr) bool {
	switch p := c.Parent(e).(type) {
	case *ast.Field, *ast.BinaryExpr: // a declaration, or a comparison with nil
		return true
	case *ast.ParenExpr, *ast.StarExpr, *ast.UnaryExpr:
		return c.allowsUse(p.(ast.Expr))
	case *ast.SliceExpr:
		hasNoCapacity := p.Max != nil && types.ExprString(p.Max) == "0" // as in append(s[:0:0], s...)
		return hasNoCapacity || c.allowsUse(p)
	case *ast.IndexExpr:
		return (!c.mayBeItem(p) || c.allowsItemUse(p)) && (!c.mayBeSlice(p) || c.allowsUse(p))
	case *ast.SelectorExpr:
		if p.Sel == e {
			return c.allowsUse(p)
		}

		// A method of the user's is checked through its receiver. A call of Less suggests that the order matters.
		method := c.FuncOf(p)
		isFollowed := c.FuncDecl(method) != nil && method.Name() != "Less"
		return isFollowed && c.allowsVariable(method.Origin().Signature().Recv())
	case *ast.RangeStmt:
		if p.X != e {
			return c.allowsStored(p.X, c.rootVariable(e))
		}
		return p.Value == nil || !c.mayBeSlice(p.Value) || c.allowsVariable(c.rootVariable(p.Value))
	case *ast.KeyValueExpr:
		key := c.rootVariable(p.Key)
		return key != nil && key.IsField() && c.allowsAssignment(e, []ast.Expr{p.Key}, []ast.Expr{p.Value})
	case *ast.AssignStmt, *ast.ValueSpec:
		targets, values := gosource.Sides(p)
		return values == nil || c.allowsAssignment(e, targets, values)
	case *ast.CallExpr:
		return c.allowsArgument(p, slices.Index(p.Args, e))
	case *ast.ReturnStmt:
		return c.isOnlyForClients(p)
	}
	return false
}

// mayBeSlice reports whether e, an element of a container, may be one of the slices, as the value in a map of slices
// is.
func (c *insertionOrderChecker) mayBeSlice(e ast.Expr) bool {
	t := c.Info.TypeOf(e)
	if t == nil { // a blank identifier
		return false
	}
	return gotypes.Is[*types.Slice](t) || types.IsInterface(t) || sortableIn(t) != nil
}

// mayBeItem reports whether e may be an item of one of the slices. Items can be slices or interfaces too, so mayBeItem
// and mayBeSlice can both hold.
func (c *insertionOrderChecker) mayBeItem(e *ast.IndexExpr) bool {
	inMap := gotypes.Is[*types.Map](c.Info.TypeOf(e.X))
	return !c.mayBeSlice(e) || (!inMap && sortableIn(c.Info.TypeOf(e)) == nil)
}

// allowsAssignment checks an assignment of right to left, in which e is one of the targets or one of the values.
func (c *insertionOrderChecker) allowsAssignment(e ast.Expr, left, right []ast.Expr) bool {
	if i := slices.Index(left, e); i >= 0 {
		return i < len(right) && c.allowsStored(right[i], c.rootVariable(e))
	}
	target := left[slices.Index(right, e)]
	return types.ExprString(target) == "_" || c.allowsVariable(c.rootVariable(target))
}

// allowsItemUse checks a use of an item. It fails at the signs of a hand-written sort, which assigns existing items,
// and of a binary search, which halves an index.
func (c *insertionOrderChecker) allowsItemUse(e *ast.IndexExpr) bool {
	if a, ok := c.Parent(e).(*ast.AssignStmt); ok && a.Tok == token.ASSIGN && slices.Contains(a.Lhs, ast.Expr(e)) {
		_, isNewItem := a.Rhs[0].(*ast.CompositeLit)
		return isNewItem && len(a.Rhs) == 1
	}
	fn := gosource.Around[*ast.FuncDecl](c.Code, e)
	return fn == nil || gosource.First(fn, c.bisects) == nil
}

// bisects reports whether n looks like a step of a binary search.
func (c *insertionOrderChecker) bisects(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		return n.Op == token.SHR || (n.Op == token.QUO && types.ExprString(n.Y) == "2")
	case *ast.CallExpr:
		return c.CalleeName(n) == "sort.Search" || c.CalleeName(n) == "sort.Find"
	}
	return false
}

// These match results of CalleeName. Any other library's function may sort or search, which errs towards a refusal.
var (
	// ignoresOrder matches the functions that need no sorted slice, and keep no reference to it.
	ignoresOrder = regexp.MustCompile(`^(len|cap|clear|delete|fmt\..*|(\(\*)?encoding/(json|gob)\..*|` +
		`slices\.(Clone|Concat|Values|All|Backward|(Contains|Index|Equal|Min|Max)(Func)?))$`)
	// keepsOrder matches the functions that return their first argument with fewer items, or with more at the end.
	keepsOrder = regexp.MustCompile(`^(append|slices\.(Clip|Grow|Delete|DeleteFunc))$`)
)

// allowsArgument checks what a call does with its i-th argument.
func (c *insertionOrderChecker) allowsArgument(call *ast.CallExpr, i int) bool {
	switch name := c.CalleeName(call); {
	case ignoresOrder.MatchString(name), i == 1 && (name == "copy" || (name == "append" && call.Ellipsis.IsValid())):
		return true
	case i == 0 && keepsOrder.MatchString(name), c.Info.Types[call.Fun].IsType():
		return c.allowsUse(call)
	}

	// A function of the user's is checked through its parameter.
	fn := c.Callee(call)
	if c.FuncDecl(fn) == nil {
		return false
	}
	params := fn.Origin().Signature().Params()
	return params.Len() == len(call.Args) && c.allowsVariable(params.At(i))
}

// allowsStored checks the origin of a value e that is assigned to the variable target. The value must be empty, or
// derive from slices that are in insertion order themselves.
func (c *insertionOrderChecker) allowsStored(e ast.Expr, target *types.Var) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.CompositeLit:
		return len(e.Elts) == 0
	case *ast.UnaryExpr:
		return e.Op == token.AND && c.allowsStored(e.X, target)
	case *ast.CallExpr:
		name := c.CalleeName(e)
		if name == "make" {
			return true
		}
		isDerived := keepsOrder.MatchString(name) || name == "slices.Clone" || c.Info.Types[e.Fun].IsType()
		return isDerived && c.allowsStored(e.Args[0], target) && (name != "append" || c.allowsAppend(e, target))
	}

	// A parameter may hold a slice that its caller has sorted.
	v := c.rootVariable(e)
	return c.Info.Types[e].IsNil() || (v != nil && (v == target || (!c.isFromCaller(v) && c.allowsVariable(v))))
}

// allowsAppend checks the new items of an append. Several items at once, or the items of a loop, may have been sorted
// before, so their origin is checked too.
func (c *insertionOrderChecker) allowsAppend(call *ast.CallExpr, target *types.Var) bool {
	if mayInsert(call) {
		return false
	}
	if call.Ellipsis.IsValid() {
		return c.allowsStored(call.Args[1], target)
	}

	for _, n := range c.Enclosing(call) {
		switch loop := n.(type) {
		case *ast.ForStmt:
			return false
		case *ast.RangeStmt:
			// A loop may append the items that a client has sent, or copy some items of another slice in their order.
			source := c.rootVariable(loop.X)
			isBatch := source != nil && source.Kind() == types.ParamVar && c.isOnlyForClients(loop)
			isFilter := len(call.Args) == 2 && loop.Value != nil &&
				c.rootVariable(call.Args[1]) == c.rootVariable(loop.Value)
			return (isBatch || isFilter) && c.allowsStored(loop.X, target)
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
func (c *insertionOrderChecker) isFromCaller(v *types.Var) bool {
	isForClients := func(id *ast.Ident) bool { return c.isOnlyForClients(id) }
	return v.Kind() == types.RecvVar || (v.Kind() == types.ParamVar && !every(c.mentions(v), isForClients))
}

// isOnlyForClients reports whether n is in an update or query that the program itself does not call. Its arguments and
// results are then copies that only clients see.
func (c *insertionOrderChecker) isOnlyForClients(n ast.Node) bool {
	fn := c.FuncAround(n)
	return slices.Contains(c.Methods, fn) && len(c.References(fn)) == 0
}
