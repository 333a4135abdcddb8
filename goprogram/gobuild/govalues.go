package gobuild

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// An empty interface in an argument gets a JSON value. But some methods are exported for other Go code, and expect the
// program's own types in it, as On(Event) and the Push of container/heap do. A generated call would break their
// contract, and accuse a correct program. So the module offers them, and generated calls leave them out.
//
// The source only suggests that contract. Leaving out too much would hide bugs, so the rules are narrow, and verdicts
// name the methods. A method that they miss is called like any other, until it gets //lockstep:ignore. The values of a
// map never count: a wrong assertion on one of those is a common bug.

// goValueMethods returns the names of the methods that need Go values, unless they are the only updates.
func goValueMethods(code *gosource.Code, p *program) []string {
	return p.withheld(func(m method) bool { return isHeapPush(m.fn, p.state) || needsGoValues(code, m.fn) })
}

// isHeapPush reports whether fn is the Push of heap.Interface, which only package heap may call.
func isHeapPush(fn *types.Func, state types.Type) bool {
	params := gotypes.Params(fn)
	if fn.Name() != "Push" || len(params) != 1 || !types.IsInterface(params[0].Type()) {
		return false
	}
	lacks := func(name string) bool { return gotypes.Method(state, name) == nil }
	return !slices.ContainsFunc([]string{"Len", "Less", "Swap", "Pop"}, lacks)
}

// needsGoValues reports whether fn asserts a parameter only to types that JSON cannot make, and has no other work.
func needsGoValues(code *gosource.Code, fn *types.Func) bool {
	params := gotypes.Params(fn)
	for _, v := range params {
		if !holdsAny(v.Type(), map[types.Type]bool{}) {
			continue
		}

		u := &anyUses{Code: code, followed: map[*types.Var]bool{}}
		u.followParam(v.Origin(), fn, false)

		// An empty list is valid, so a list among other parameters may only hold options.
		isList := gotypes.Is[*types.Slice](v.Type())
		isAlone := len(params) == 1
		isRequired := u.insists && (isAlone || !isList)
		isOnlyAsserted := isAlone && u.assertsGo && !u.usesOtherwise
		if !u.expectsJSON && (isRequired || isOnlyAsserted) {
			return true
		}
	}
	return false
}

// holdsAny reports whether t is an interface, or has one outside of maps. A type with an unmarshaler does not count,
// since that can make Go values of a client's JSON.
func holdsAny(t types.Type, seen map[types.Type]bool) bool {
	if t == nil || seen[t] || gotypes.Unmarshaler(t) != nil {
		return false
	}
	seen[t] = true

	switch u := t.Underlying().(type) {
	case *types.Interface:
		return u.NumMethods() == 0
	case *types.Map:
	case interface{ Elem() types.Type }:
		return holdsAny(u.Elem(), seen)
	case *types.Struct:
		return slices.ContainsFunc(gotypes.SentFields(u), func(f *types.Var) bool { return holdsAny(f.Type(), seen) })
	}
	return false
}

// anyUses describes what the user's code does with the empty interfaces in one parameter.
type anyUses struct {
	*gosource.Code
	followed map[*types.Var]bool

	// assertsGo is set by an assertion to a type of the program or a library, and expectsJSON by a sign that the code
	// is ready for a value from JSON.
	assertsGo, expectsJSON bool
	// insists is set if, outside of any branch, such an assertion can panic or a switch selects among such types.
	insists bool
	// usesOtherwise is set by any use but an assertion or an error message.
	usesOtherwise bool
}

// followParam notes the uses of v, a parameter of fn. inBranch says that fn is called under a condition.
func (u *anyUses) followParam(v *types.Var, fn *types.Func, inBranch bool) {
	u.usesOtherwise = u.usesOtherwise || u.FuncDecl(fn) == nil
	u.follow(v, inBranch)
}

// follow notes the uses of v. inBranch says that it gets its value under a condition.
func (u *anyUses) follow(v *types.Var, inBranch bool) {
	if u.followed[v] {
		return
	}
	u.followed[v] = true

	for _, id := range u.References(v) {
		u.note(anyUse{value: id, inBranch: inBranch || u.isInBranch(id)})
	}
}

// anyUse is an expression that holds a part of the parameter.
type anyUse struct {
	value    ast.Expr
	inBranch bool
}

func (u *anyUses) isInBranch(id *ast.Ident) bool {
	return slices.ContainsFunc(u.Enclosing(id), func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.IfStmt:
			return id.Pos() > n.Body.Pos()
		case *ast.CaseClause, *ast.CommClause:
			return true
		}
		return false
	})
}

func (u *anyUses) note(at anyUse) {
	switch parent := u.Parent(at.value).(type) {
	case *ast.ParenExpr, *ast.SelectorExpr, *ast.IndexExpr, *ast.StarExpr:
		part := parent.(ast.Expr)
		element, isElement := part.(*ast.IndexExpr)
		isKey := isElement && element.Index == at.value
		if !isKey && holdsAny(u.Info.TypeOf(part), map[types.Type]bool{}) {
			at.value = part
			u.note(at)
			return
		}
	case *ast.TypeAssertExpr:
		if parent.Type == nil {
			u.noteSwitch(u.Parent(u.Parent(parent)).(*ast.TypeSwitchStmt), at)
			return
		}
		_, isChecked := u.Info.TypeOf(parent).(*types.Tuple)
		if u.noteType(parent.Type) && !isChecked && !at.inBranch {
			u.insists = true
		}
		return
	case *ast.RangeStmt:
		if element, ok := parent.Value.(*ast.Ident); ok && u.followVariable(element, at) {
			return
		}
	case *ast.AssignStmt:
		if i := slices.Index(parent.Rhs, at.value); i >= 0 {
			if name, ok := parent.Lhs[i].(*ast.Ident); ok && u.followVariable(name, at) {
				return
			}
		}
	case *ast.CallExpr:
		if u.followCall(parent, at) {
			return
		}
	case *ast.BinaryExpr:
		// A method may refuse nil, but one that goes on without the value has other work.
		if test, ok := u.Parent(parent).(*ast.IfStmt); ok && u.isRefusalOfNil(parent, test) {
			return
		}
		u.expectsJSON = u.expectsJSON || types.IsInterface(u.Info.TypeOf(at.value))
	}
	u.usesOtherwise = true
}

// isRefusalOfNil reports whether test, with the condition e, does nothing but return an error if a value is nil.
func (u *anyUses) isRefusalOfNil(e *ast.BinaryExpr, test *ast.IfStmt) bool {
	if e.Op != token.EQL || !u.Info.Types[e.Y].IsNil() || len(test.Body.List) != 1 {
		return false
	}
	end, ok := test.Body.List[0].(*ast.ReturnStmt)
	return ok && slices.ContainsFunc(end.Results, func(e ast.Expr) bool { return gotypes.IsError(u.Info.TypeOf(e)) })
}

// followVariable follows the variable that name declares, and reports whether there is one.
func (u *anyUses) followVariable(name *ast.Ident, at anyUse) bool {
	v, declares := u.Info.Defs[name].(*types.Var)
	if declares {
		u.follow(v, at.inBranch)
	}
	return declares
}

// followCall follows an argument into the user's function. It returns false if the use remains unknown.
func (u *anyUses) followCall(call *ast.CallExpr, at anyUse) bool {
	fn := u.Callee(call)
	i := slices.Index(call.Args, at.value)
	if fn == nil || i < 0 || !u.Owns(fn.Pkg()) {
		return slices.ContainsFunc(u.Enclosing(at.value), u.isMessage)
	}

	// A method expression takes its receiver as an argument.
	params := fn.Origin().Signature().Params()
	if called, ok := u.Info.TypeOf(call.Fun).(*types.Signature); !ok || called.Params().Len() != params.Len() {
		return false
	}
	u.followParam(params.At(min(i, params.Len()-1)), fn, at.inBranch)
	return true
}

// isMessage reports whether n makes an error, a panic or a line of a log.
func (u *anyUses) isMessage(n ast.Node) bool {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return false
	}
	fn := u.Callee(call)
	logs := fn != nil && fn.Pkg() != nil && library.Of(fn.Pkg().Path()).Is(library.Logger)
	return logs || u.CalleeName(call) == "fmt.Errorf" || u.CalleeName(call) == "panic"
}

// noteSwitch notes a type switch on the value.
func (u *anyUses) noteSwitch(choice *ast.TypeSwitchStmt, at anyUse) {
	goTypes := 0
	for _, statement := range choice.Body.List {
		clause := statement.(*ast.CaseClause)
		for _, e := range clause.List {
			if u.noteType(e) {
				goTypes++
			}
		}
		if clause.List == nil && u.usesValue(clause, choice, at.value) {
			u.expectsJSON = true
		}
	}

	// A single type may be a marker among ordinary values, such as a tombstone.
	if goTypes > 1 && !at.inBranch {
		u.insists = true
	}
}

// usesValue reports whether the default clause of a type switch does more with the value than to report it.
func (u *anyUses) usesValue(clause *ast.CaseClause, choice *ast.TypeSwitchStmt, value ast.Expr) (uses bool) {
	names := []string{types.ExprString(value)}
	if guard, ok := choice.Assign.(*ast.AssignStmt); ok {
		names = append(names, types.ExprString(guard.Lhs[0]))
	}

	ast.Inspect(clause, func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok && slices.Contains(names, types.ExprString(e)) {
			uses = true
		}
		return !uses && !u.isMessage(n)
	})
	return uses
}

// noteType notes an assertion to the type e, and reports whether the program or a library declares that type. Code that
// asserts any other type, even an int, is meant for plain data, and it is a bug if JSON never yields that.
func (u *anyUses) noteType(e ast.Expr) (isGo bool) {
	named, ok := gotypes.WithoutPointer(u.Info.TypeOf(e)).(*types.Named)
	if ok && named.Obj().Pkg() != nil && !u.IsStandard(named.Obj().Pkg().Path()) {
		i, isInterface := named.Underlying().(*types.Interface)
		isGo = !isInterface || i.NumMethods() > 0
	}

	u.assertsGo = u.assertsGo || isGo
	u.expectsJSON = u.expectsJSON || !isGo
	return isGo
}
