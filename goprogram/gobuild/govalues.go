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

// A parameter of type any receives what encoding/json decodes: a map, a slice, a string, a number or a bool. But some
// methods are exported for other Go code, and expect the program's own types there ("Go values"), as On(Event) and the
// Push of container/heap do. A generated call would break their contract, and report a bug in a correct program. So the
// module offers these methods, but the search and the workloads do not call them.
//
// The source only suggests that contract. Leaving out too much would hide bugs, so the rules are narrow, and verdicts
// name the methods. A method that the rules miss is called like any other, until it gets //lockstep:ignore. The values
// of a map never count: a wrong type assertion on a map's value is a common bug.

// goValueMethods returns the names of the methods that need Go values, unless they are the only updates.
func goValueMethods(code *gosource.Code, p *program) []string {
	return p.excludedMethods(func(m method) bool { return isHeapPush(m.fn, p.state) || needsGoValues(code, m.fn) })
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

// needsGoValues reports whether fn asserts a parameter only to types that JSON cannot produce, and is useless without
// such a value.
func needsGoValues(code *gosource.Code, fn *types.Func) bool {
	params := gotypes.Params(fn)
	for _, v := range params {
		if !holdsAny(v.Type(), map[types.Type]bool{}) {
			continue
		}

		u := &anyUses{Code: code, followed: map[*types.Var]bool{}}
		u.followParam(v.Origin(), fn, false)

		// A caller may leave a list empty, so a list beside other parameters may only hold options, and is not
		// required.
		isList := gotypes.Is[*types.Slice](v.Type())
		isAlone := len(params) == 1
		isRequired := u.requiresGoType && (isAlone || !isList)
		isOnlyAsserted := isAlone && u.assertsGoType && !u.hasOtherUse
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
	// followed has the variables whose uses have been noted.
	followed map[*types.Var]bool

	// assertsGoType is set by an assertion to a type that the program or a library declares.
	assertsGoType bool
	// expectsJSON is set by a sign that the code is ready for a value from JSON, such as an assertion to string.
	expectsJSON bool
	// requiresGoType is set if, outside of any branch, an assertion to a declared type can panic, or a type switch
	// selects among several declared types.
	requiresGoType bool
	// hasOtherUse is set by any use but an assertion or an error message.
	hasOtherUse bool
}

// followParam notes the uses of v, a parameter of fn. inBranch says that fn is called under a condition.
func (u *anyUses) followParam(v *types.Var, fn *types.Func, inBranch bool) {
	u.hasOtherUse = u.hasOtherUse || u.FuncDecl(fn) == nil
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
	value ast.Expr
	// inBranch is set if the expression is evaluated only under a condition.
	inBranch bool
}

// isInBranch reports whether id lies in a branch of an if, a switch or a select.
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

// note classifies one use by the syntax around it. A case that explains the use returns, and all other uses set
// hasOtherUse.
func (u *anyUses) note(at anyUse) {
	switch parent := u.Parent(at.value).(type) {
	case *ast.ParenExpr, *ast.SelectorExpr, *ast.IndexExpr, *ast.StarExpr:
		// A field or an element that still holds an any is followed in place of the whole.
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
			u.requiresGoType = true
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
		// Returning an error for nil is part of the contract. A method that compares the value and goes on is of use
		// without a Go value.
		if test, ok := u.Parent(parent).(*ast.IfStmt); ok && u.rejectsNil(parent, test) {
			return
		}
		u.expectsJSON = u.expectsJSON || types.IsInterface(u.Info.TypeOf(at.value))
	}
	u.hasOtherUse = true
}

// rejectsNil reports whether test, with the condition e, does nothing but return an error if a value is nil.
func (u *anyUses) rejectsNil(e *ast.BinaryExpr, test *ast.IfStmt) bool {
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
		return slices.ContainsFunc(u.Enclosing(at.value), u.isErrorOrLog)
	}

	// A method expression takes its receiver as an argument.
	params := fn.Origin().Signature().Params()
	if called, ok := u.Info.TypeOf(call.Fun).(*types.Signature); !ok || called.Params().Len() != params.Len() {
		return false
	}
	u.followParam(params.At(min(i, params.Len()-1)), fn, at.inBranch)
	return true
}

// isErrorOrLog reports whether n makes an error, a panic or a line of a log.
func (u *anyUses) isErrorOrLog(n ast.Node) bool {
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
		u.requiresGoType = true
	}
}

// usesValue reports whether the default clause of a type switch uses the value for more than an error or a log line.
func (u *anyUses) usesValue(clause *ast.CaseClause, choice *ast.TypeSwitchStmt, value ast.Expr) (uses bool) {
	names := []string{types.ExprString(value)}
	if guard, ok := choice.Assign.(*ast.AssignStmt); ok {
		names = append(names, types.ExprString(guard.Lhs[0]))
	}

	ast.Inspect(clause, func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok && slices.Contains(names, types.ExprString(e)) {
			uses = true
		}
		return !uses && !u.isErrorOrLog(n)
	})
	return uses
}

// noteType notes an assertion to the type e, and reports whether the program or a library declares that type. Code that
// asserts any other type, even an int, is meant for plain data, and has a bug if JSON never yields that type.
func (u *anyUses) noteType(e ast.Expr) (isGo bool) {
	named, ok := gotypes.WithoutPointer(u.Info.TypeOf(e)).(*types.Named)
	if ok && named.Obj().Pkg() != nil && !u.IsStandard(named.Obj().Pkg().Path()) {
		i, isInterface := named.Underlying().(*types.Interface)
		isGo = !isInterface || i.NumMethods() > 0
	}

	u.assertsGoType = u.assertsGoType || isGo
	u.expectsJSON = u.expectsJSON || !isGo
	return isGo
}
