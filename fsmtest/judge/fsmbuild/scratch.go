package fsmbuild

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// A refused command may leave writes in a batch that the machine reuses. They are no state if the next command discards
// them unread. No image shows that, so the source decides: a batch is scratch if a discard precedes each of its uses.
// In doubt its writes are state.

// scratchFields returns image.Rule.Scratch.
func (o *overlay) scratchFields() []string {
	var roots []*types.Func
	for _, m := range o.Appliers {
		roots = append(roots, m.Apply, m.ApplyBatch)
	}
	return scratchFields(o.Source.Code, o.Source.Reach(roots...))
}

// scratchFields returns the fields with a batch or a transaction that is scratch. commands is the code below Apply.
func scratchFields(code *gosource.Code, commands []ast.Node) (names []string) {
	for _, o := range code.Declared() {
		if _, isType := o.(*types.TypeName); !isType {
			continue
		}

		for _, f := range gotypes.Fields(o.Type()) {
			if f.Embedded() || !isTransaction(f.Type()) { // a promoted method does not name the field
				continue
			}
			uses := &batchUses{Code: code, commands: commands, aliases: map[*types.Var]bool{}}
			if uses.isScratch(f) && uses.commandDiscards && !isHeldTwice(code, o.Type()) {
				names = append(names, o.Pkg().Path()+"."+o.Name()+"."+f.Name())
			}
		}
	}
	return names
}

// isHeldTwice reports whether a machine may hold several values of a struct. The analysis does not tell them apart, so
// the reset of one would excuse the writes of another.
func isHeldTwice(code *gosource.Code, owner types.Type) bool {
	counts := map[types.Type]int{}
	var count func(t types.Type) int
	count = func(t types.Type) (n int) {
		named, isNamed := t.(*types.Named)
		if isNamed && named.Origin() == owner {
			return 1
		}
		if known, ok := counts[t]; ok || isNamed && !code.Owns(named.Obj().Pkg()) {
			return known
		}
		counts[t] = 0 // a pointer back adds none

		for _, part := range gotypes.Parts(t) {
			n += count(part)
		}
		if i, ok := t.Underlying().(*types.Interface); ok && !i.Empty() {
			for _, o := range code.Implementers(i) {
				n = max(n, count(o.Type()))
			}
		} else if !gotypes.IsStruct(t) && !gotypes.IsPointer(t) { // a collection
			n *= 2
		}
		counts[t] = min(n, 2)
		return counts[t]
	}

	return !hasMethods(owner, "Apply", "Restore") && slices.ContainsFunc(code.Declared(), func(o types.Object) bool {
		_, isType := o.(*types.TypeName)
		clear(counts)
		return isType && hasMethods(o.Type(), "Apply", "Restore") && count(o.Type()) > 1
	})
}

func isTransaction(t types.Type) bool {
	named, ok := gotypes.WithoutPointer(t).(*types.Named)
	if !ok || named.Obj().Pkg() == nil || gotypes.IsNamed(named, "database/sql", "Conn") {
		return false
	}
	store := library.StoreOfTransaction(named.Obj().Pkg().Path(), named.Obj().Name())
	return store != "" && store != library.BuntDB // which writes in place
}

// batchUses follows the uses of one field.
type batchUses struct {
	*gosource.Code
	commands []ast.Node
	// commandDiscards is set once a discard is found in commands. Without one, they may write through a bucket.
	commandDiscards bool
	// aliases has the results of isScratch, and false while one is unknown.
	aliases map[*types.Var]bool
}

// isScratch reports whether no use of v can see the writes of an earlier call of the machine.
func (u *batchUses) isScratch(v *types.Var) bool {
	if known, ok := u.aliases[v]; ok {
		return known
	}
	u.aliases[v] = false

	b := &batch{Code: u.Code, variable: v.Origin(), helpers: map[ast.Node]bool{}, entered: map[ast.Node]bool{}}
	for _, id := range u.References(v) {
		e := withQualifier(u.Code, id)
		pair, _ := u.Parent(e).(*ast.KeyValueExpr)
		switch alias := u.aliasOf(e); {
		case b.isDiscardedAt(e):
			hasUse := func(n ast.Node) bool { return gosource.Has(n, e.Pos()) }
			u.commandDiscards = u.commandDiscards || slices.ContainsFunc(u.commands, hasUse)
		case pair != nil && pair.Key == e, b.isInGuard(e), alias != nil && u.isScratch(alias):
		case !b.followsDiscard(e):
			return false
		}
	}

	u.aliases[v] = true
	return true
}

// aliasOf returns the new variable or the parameter that gets e or its address, or nil.
func (u *batchUses) aliasOf(e ast.Expr) (alias *types.Var) {
	switch parent := u.Parent(e).(type) {
	case *ast.UnaryExpr:
		return u.aliasOf(parent)
	case *ast.AssignStmt:
		if i := slices.Index(parent.Rhs, e); i >= 0 {
			alias, _ = u.Info.Defs[gosource.NameOf(parent.Lhs[i])].(*types.Var)
		}
	case *ast.CallExpr:
		fn, i := u.Callee(parent), slices.Index(parent.Args, e)
		if i >= 0 && u.FuncDecl(fn) != nil && fn.Signature().Params().Len() == len(parent.Args) {
			alias = fn.Signature().Params().At(i)
		}
	}
	return alias
}

// withQualifier returns x.id if id stands in such a selector, and else id.
func withQualifier(code *gosource.Code, id *ast.Ident) ast.Expr {
	if selector, ok := code.Parent(id).(*ast.SelectorExpr); ok && selector.Sel == id {
		return selector
	}
	return id
}

// followsDiscard reports whether each path from outside the machine to n discards the batch.
func (b *batch) followsDiscard(n ast.Node) bool {
	for _, outer := range b.Enclosing(n) {
		var statements []ast.Stmt
		switch outer := outer.(type) {
		case *ast.BlockStmt:
			statements = outer.List
		case *ast.CaseClause:
			statements = outer.Body
		case *ast.GoStmt:
			return false
		case *ast.FuncLit:
			return b.runsAfterDiscard(outer)
		case *ast.FuncDecl:
			return b.callersDiscard(outer)
		}

		for _, s := range slices.Backward(statements) {
			if label, ok := s.(*ast.LabeledStmt); ok && s.Pos() <= n.Pos() && b.hasGoto(label) {
				break
			}
			if s.End() <= n.Pos() && b.discards(s) {
				return true
			}
		}
	}
	return false
}

// callersDiscard reports whether a function has callers, and all of them have discarded the batch.
func (b *batch) callersDiscard(decl *ast.FuncDecl) bool {
	isUnitTest := b.IsTest(decl.Pos()) && decl.Recv == nil &&
		(strings.HasPrefix(decl.Name.Name, "Test") || strings.HasPrefix(decl.Name.Name, "Benchmark"))
	if isUnitTest || b.entered[decl] {
		return true
	}
	b.entered[decl] = true

	// Raft and the server may call the machine at any time.
	fn := b.Info.Defs[decl.Name].(*types.Func)
	if t := gotypes.Receiver(fn); t != nil && fn.Exported() && isCalledByRaft(t) {
		return false
	}

	uses := slices.Clone(b.References(fn))
	for id, o := range b.Info.Uses {
		if m, ok := o.(*types.Func); ok && m.Name() == fn.Name() && gotypes.IsAbstract(m) && decl.Recv != nil {
			if types.Identical(m.Type(), fn.Type()) {
				uses = append(uses, id)
			}
		}
	}
	mayRunEarly := func(id *ast.Ident) bool { return !b.runsAfterDiscard(withQualifier(b.Code, id)) }
	return len(uses) > 0 && !slices.ContainsFunc(uses, mayRunEarly)
}

// isCalledByRaft reports whether t seems to be a machine or its snapshot.
func isCalledByRaft(t *types.Named) bool {
	return hasMethods(t, "Apply", "Restore") || hasMethods(t, "Persist", "Release")
}

func hasMethods(t types.Type, a, b string) bool {
	return gotypes.Method(t, a) != nil && gotypes.Method(t, b) != nil
}

// takesCallback reports whether fn is a library's, and has a function as a parameter. fn may be nil.
func (b *batch) takesCallback(fn *types.Func) bool {
	isFunction := func(v *types.Var) bool { return gotypes.Is[*types.Signature](v.Type()) }
	return fn != nil && !b.Owns(fn.Pkg()) && slices.ContainsFunc(gotypes.Params(fn), isFunction)
}

// runsAfterDiscard is followsDiscard for the calls of a function that is named or written at e.
func (b *batch) runsAfterDiscard(e ast.Expr) bool {
	if call, ok := b.Parent(e).(*ast.CallExpr); ok && call.Fun == e {
		return b.followsDiscard(call)
	} else if ok && b.takesCallback(b.Callee(call)) {
		callsLater := slices.Contains([]string{"AfterFunc", "Go", "TryGo"}, b.Callee(call).Name())
		return !callsLater && b.followsDiscard(call)
	}
	if b.entered[e] {
		return true
	}
	b.entered[e] = true

	// Any call of a value of its type may run it, as from a table of handlers.
	isCalled := false
	for call := range gosource.Nodes[*ast.CallExpr](b.Files...) {
		callee := b.Info.Types[call.Fun]
		_, isLiteral := call.Fun.(*ast.FuncLit)
		isDynamic := callee.IsValue() && b.Callee(call) == nil && !isLiteral
		if isDynamic && types.Identical(callee.Type.Underlying(), b.Info.TypeOf(e)) {
			if !b.followsDiscard(call) {
				return false
			}
			isCalled = true
		}
	}
	return isCalled
}
