package reads

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// useKind classifies what a statement does with a field. Reads that say more about the field's role come first, and
// Finder.Of returns them in this order.
type useKind int

const (
	// inCondition is a read in the header of an if, a for or a switch, or in a case.
	inCondition useKind = iota
	// inReturn is a read in a return statement.
	inReturn
	// otherRead is any other read.
	otherRead
	// bareCall is a use in a call whose result is not used. Such a call often only writes.
	bareCall
	// write is a statement that only changes the field, such as s.hits++. Finder.Of leaves it out.
	write
)

// Finder finds the reads in one program.
type Finder struct {
	code *gosource.Code
	// selectors has, for each field, the selectors outside tests that name the field, or pass through it if it is
	// embedded.
	selectors map[*types.Var][]*ast.SelectorExpr
	// types has the user's declared types by their names, without their packages.
	types map[string][]*types.TypeName
}

// NewFinder indexes the user's packages.
func NewFinder(code *gosource.Code) *Finder {
	f := &Finder{code: code, selectors: map[*types.Var][]*ast.SelectorExpr{}, types: map[string][]*types.TypeName{}}
	for _, p := range code.UserPackages {
		for e := range gosource.Nodes[*ast.SelectorExpr](p.ListedFiles()...) {
			if code.IsTest(e.Pos()) {
				continue
			}
			for _, field := range f.fieldsIn(e) {
				f.selectors[field] = append(f.selectors[field], e)
			}
		}
		for spec := range gosource.Nodes[*ast.TypeSpec](p.Files...) {
			if t, ok := code.Info.Defs[spec.Name].(*types.TypeName); ok {
				f.types[t.Name()] = append(f.types[t.Name()], t)
			}
		}
	}
	return f
}

// fieldsIn returns the embedded fields that e passes through, and the field that it selects.
func (f *Finder) fieldsIn(e *ast.SelectorExpr) (fields []*types.Var) {
	selection := f.code.Info.Selections[e]
	if selection == nil {
		return nil
	}

	// For a method, the last index of the path is that of the method, and not of a field.
	t, path := selection.Recv(), selection.Index()
	if selection.Kind() != types.FieldVal {
		path = path[:len(path)-1]
	}
	for _, i := range path {
		field := gotypes.WithoutPointer(t.Underlying()).Underlying().(*types.Struct).Field(i)
		fields = append(fields, field.Origin())
		t = field.Type()
	}
	return fields
}

// Of returns the selectors that read the field with a name such as "Gate.scans", "pkg.Gate.scans" or "Gate.stats.hits".
// For "Gate.cache/lru.Cache.size" they are the reads of Gate.cache. isKnown is false if the user declares no such
// field.
//
// The list begins with one read in a condition and one in a return. Callers show only the first few, and neither kind
// alone shows whether the field is a mere statistic or real state.
func (f *Finder) Of(name string) (reads []*ast.SelectorExpr, isKnown bool) {
	fields := f.fieldsNamed(name)
	var byUse [write + 1][]*ast.SelectorExpr
	for _, field := range fields {
		for _, e := range f.selectors[field] {
			u := f.useOf(e, field)
			if f.code.IsGenerated(e.Pos()) { // ranks last: every field of a protobuf message has a getter
				u = max(u, bareCall)
			}
			byUse[u] = append(byUse[u], e)
		}
	}

	for _, u := range []useKind{inCondition, inReturn} {
		if len(byUse[u]) > 0 {
			reads = append(reads, byUse[u][0])
			byUse[u] = byUse[u][1:]
		}
	}
	return append(reads, slices.Concat(byUse[:write]...)...), len(fields) > 0
}

// fieldsNamed returns the fields that a name may mean. Without a package, it prefers a type of the root package.
func (f *Finder) fieldsNamed(name string) (fields []*types.Var) {
	name, _, _ = strings.Cut(name, "/")
	parts := strings.Split(name, ".")
	if len(parts) < 2 {
		return nil
	}

	// The name may begin with a type, as in "Gate.scans".
	for _, t := range f.types[parts[0]] {
		field := fieldAt(t.Type(), parts[1:])
		if field != nil && t.Parent() == f.code.Root.Types.Scope() {
			return []*types.Var{field}
		}
		fields = append(fields, field)
	}

	// Or it may begin with a package, as in "pkg.Gate.scans".
	for _, t := range f.types[parts[1]] {
		if t.Pkg().Name() == parts[0] || strings.HasSuffix(t.Pkg().Path(), "/"+parts[0]) {
			fields = append(fields, fieldAt(t.Type(), parts[2:]))
		}
	}
	return slices.DeleteFunc(fields, func(field *types.Var) bool { return field == nil })
}

// fieldAt returns the field at a path below t, or nil. It looks through pointers and collections.
func fieldAt(t types.Type, path []string) *types.Var {
	const maxDepth = 8 // a collection may have itself as its element
	for range maxDepth {
		if collection, ok := t.Underlying().(interface{ Elem() types.Type }); ok {
			t = collection.Elem()
		}
	}
	s, isStruct := t.Underlying().(*types.Struct)
	if !isStruct || len(path) == 0 {
		return nil
	}

	for field := range s.Fields() {
		if field.Name() == path[0] && len(path) == 1 {
			return field.Origin()
		} else if field.Name() == path[0] {
			return fieldAt(field.Type(), path[1:])
		}
	}
	return nil
}

// useOf returns what the statement around e does with the field.
func (f *Finder) useOf(e *ast.SelectorExpr, field *types.Var) useKind {
	isElsewhere := func(target ast.Expr) bool { return f.selectorIn(target, field) == nil }
	isWritten := func(target ast.Expr) bool { return f.selectorIn(target, field) == e }

	statement := gosource.Around[ast.Stmt](f.code, e)
	switch s := statement.(type) {
	case *ast.IfStmt, *ast.ForStmt, *ast.RangeStmt, *ast.SwitchStmt, *ast.CaseClause:
		return inCondition
	case *ast.ReturnStmt:
		return inReturn
	case *ast.IncDecStmt:
		if isWritten(s.X) {
			return write
		}
	case *ast.AssignStmt:
		// In s.n = s.n + 1, the read only feeds the field itself, and counts as a write too.
		if slices.ContainsFunc(s.Lhs, isWritten) || !slices.ContainsFunc(s.Lhs, isElsewhere) {
			return write
		}
	case *ast.ExprStmt:
		if call, isCall := s.X.(*ast.CallExpr); isCall {
			if isWritten(f.targetOf(call)) {
				return write
			}
			return bareCall
		}
	}

	switch f.code.Parent(statement).(type) {
	case *ast.IfStmt, *ast.SwitchStmt, *ast.TypeSwitchStmt: // the statement is in the header, as in if x := s.n; x > 0
		return inCondition
	}
	return otherRead
}

// targetOf returns the operand that a builtin or an atomic operation writes, and nil for any other call.
func (f *Finder) targetOf(call *ast.CallExpr) ast.Expr {
	switch name := f.code.CalleeName(call); {
	case name == "delete", name == "clear", name == "copy", strings.HasPrefix(name, "sync/atomic."):
		return call.Args[0]
	case strings.HasPrefix(name, "(*sync/atomic."):
		return call.Fun
	}
	return nil
}

// selectorIn returns the selector of the field if target is that field or a part of it, and otherwise nil.
func (f *Finder) selectorIn(target ast.Expr, field *types.Var) *ast.SelectorExpr {
	switch e := gosource.Container(target).(type) {
	case *ast.UnaryExpr:
		return f.selectorIn(e.X, field)
	case *ast.SelectorExpr:
		if slices.Contains(f.fieldsIn(e), field) {
			return e
		}
		return f.selectorIn(e.X, field)
	}
	return nil
}
