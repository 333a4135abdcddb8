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

// A refused command may leave writes in a database batch that the machine reuses. Those writes are not state if the
// next command discards them unread, so the checks must not compare them. Memory does not show what the next command
// does, so the source decides: a batch is scratch if a discard precedes each of its uses. In doubt, its writes count as
// state.

// scratchFields returns the value of image.Rule.Scratch.
func (o *overlay) scratchFields() []string {
	var roots []*types.Func
	for _, m := range o.Appliers {
		roots = append(roots, m.Apply, m.ApplyBatch)
	}
	return scratchFields(o.Source.Code, o.Source.Reach(roots...))
}

// scratchFields returns the fields whose batch or transaction is scratch, as "import/path.Type.field". commands has the
// code that Apply can reach.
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
			if uses.isScratch(f) && uses.commandDiscards && !mayHaveSeveral(code, o.Type()) {
				names = append(names, o.Pkg().Path()+"."+o.Name()+"."+f.Name())
			}
		}
	}
	return names
}

// mayHaveSeveral reports whether a machine may hold several values of the struct type owner. The analysis does not tell
// them apart, so the reset of one value's batch would excuse the writes in another's.
func mayHaveSeveral(code *gosource.Code, owner types.Type) bool {
	// count returns the number of owner values within a t, where 2 stands for any greater number too.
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
		counts[t] = 0 // a cycle of types adds nothing

		for _, part := range gotypes.Parts(t) {
			n += count(part)
		}
		if i, ok := t.Underlying().(*types.Interface); ok && !i.Empty() {
			for _, o := range code.Implementers(i) {
				n = max(n, count(o.Type()))
			}
		} else if !gotypes.IsStruct(t) && !gotypes.IsPointer(t) { // a collection may have several elements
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

// isTransaction reports whether t is a known store's batch or transaction that buffers its writes.
func isTransaction(t types.Type) bool {
	named, ok := gotypes.WithoutPointer(t).(*types.Named)
	if !ok || named.Obj().Pkg() == nil || gotypes.IsNamed(named, "database/sql", "Conn") {
		return false
	}
	store := library.StoreOfTransaction(named.Obj().Pkg().Path(), named.Obj().Name())
	return store != "" && store != library.BuntDB // BuntDB writes in place
}

// batchUses checks the uses of one field, and of the variables and parameters that alias it.
type batchUses struct {
	*gosource.Code
	// commands has the code that Apply can reach.
	commands []ast.Node
	// commandDiscards is set once a discard is found in commands. Without such a discard the field is not scratch:
	// commands may write to the transaction through a bucket, and never name the field.
	commandDiscards bool
	// aliases caches the results of isScratch. An entry is false while it is being computed.
	aliases map[*types.Var]bool
}

// isScratch reports whether no use of v can see the writes of an earlier call of the machine.
func (u *batchUses) isScratch(v *types.Var) bool {
	if known, ok := u.aliases[v]; ok {
		return known
	}
	u.aliases[v] = false

	b := &batchVariable{Code: u.Code, variable: v.Origin(),
		discardingFuncs: map[ast.Node]bool{}, visited: map[ast.Node]bool{}}
	for _, id := range u.References(v) {
		e := withQualifier(u.Code, id)
		pair, _ := u.Parent(e).(*ast.KeyValueExpr)
		switch alias := u.aliasOf(e); {
		case b.isDiscardedAt(e):
			hasUse := func(n ast.Node) bool { return gosource.Has(n, e.Pos()) }
			u.commandDiscards = u.commandDiscards || slices.ContainsFunc(u.commands, hasUse)
		case pair != nil && pair.Key == e, b.isInGuard(e), alias != nil && u.isScratch(alias):
			// A key in a literal, a guard and a scratch alias see no earlier writes.
		case !b.followsDiscard(e):
			return false
		}
	}

	u.aliases[v] = true
	return true
}

// aliasOf returns the newly declared variable or the parameter that receives e or its address, or nil.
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

// followsDiscard reports whether each path from outside the machine to n discards the batch. It searches the statements
// before n, from the innermost block outwards, and then the callers of its function.
func (b *batchVariable) followsDiscard(n ast.Node) bool {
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

		// A goto may skip all statements before its label.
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

// callersDiscard reports whether a function has callers, and each has discarded the batch before the call. A unit test
// needs no callers.
func (b *batchVariable) callersDiscard(decl *ast.FuncDecl) bool {
	isUnitTest := b.IsTest(decl.Pos()) && decl.Recv == nil &&
		(strings.HasPrefix(decl.Name.Name, "Test") || strings.HasPrefix(decl.Name.Name, "Benchmark"))
	if isUnitTest || b.visited[decl] {
		return true
	}
	b.visited[decl] = true

	// Raft and the server may call the machine at any time.
	fn := b.Info.Defs[decl.Name].(*types.Func)
	if t := gotypes.Receiver(fn); t != nil && fn.Exported() && isCalledByRaft(t) {
		return false
	}

	// A method may also be called through any interface's method with the same name and type.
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
func (b *batchVariable) takesCallback(fn *types.Func) bool {
	isFunction := func(v *types.Var) bool { return gotypes.Is[*types.Signature](v.Type()) }
	return fn != nil && !b.Owns(fn.Pkg()) && slices.ContainsFunc(gotypes.Params(fn), isFunction)
}

// runsAfterDiscard is followsDiscard for all calls of the function that e names, or that is the literal e.
func (b *batchVariable) runsAfterDiscard(e ast.Expr) bool {
	if call, ok := b.Parent(e).(*ast.CallExpr); ok && call.Fun == e {
		return b.followsDiscard(call)
	} else if ok && b.takesCallback(b.Callee(call)) {
		// A library is assumed to run its callback at once, unless its name says otherwise.
		callsLater := slices.Contains([]string{"AfterFunc", "Go", "TryGo"}, b.Callee(call).Name())
		return !callsLater && b.followsDiscard(call)
	}
	if b.visited[e] {
		return true
	}
	b.visited[e] = true

	// The function is stored, as in a table of handlers. Any call of a value of its type may run it.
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
