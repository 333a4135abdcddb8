package fsmbuild

import (
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// Some machines only work with their own SnapshotStore: Persist or Restore asserts that its sink or reader has that
// store's type. The judge passes its own sink and reader, so such a call fails through no defect. This file finds those
// type assertions, so that the judge can report the failure as undecided.

// stream is one of the values through which the judge's package machine passes a snapshot to the user's code.
type stream int

const (
	// sink is the argument of Persist.
	sink stream = iota
	// reader is the argument of Restore.
	reader
	// wrappedReader is the result of the reader's method WrappedReadCloser.
	wrappedReader
)

// streamMethods has the names of each stream's methods.
var streamMethods = [...][]string{
	sink:          {"Write", "Close", "ID", "Cancel"},
	reader:        {"Read", "Close", "Count", "WrappedReadCloser"},
	wrappedReader: {"Read", "Close"},
}

// failsAssertion reports whether a type assertion of the stream to t fails: t is a concrete type, or an interface with
// a method that the stream lacks.
func (s stream) failsAssertion(t types.Type) bool {
	if t == nil || t == types.Typ[types.UntypedNil] {
		return false
	}
	i, ok := t.Underlying().(*types.Interface)
	return !ok || slices.ContainsFunc(slices.Collect(i.Methods()), func(m *types.Func) bool {
		return !slices.Contains(streamMethods[s], m.Name())
	})
}

// streamUse is an expression that may have a stream as its value.
type streamUse struct {
	expr   ast.Expr
	stream stream
}

// streamFlow follows streams through variables, fields, conversions and arguments.
type streamFlow struct{ *gosource.Code }

// findOwnStore sets Program.OwnSink and Program.OwnReader to the first type assertions, outside of tests, that only the
// user's own SnapshotStore can satisfy.
func (b *Built) findOwnStore(in *gobuild.Inspection) {
	f := streamFlow{in.Source.Code}
	var sinks, readers []streamUse
	for _, fn := range f.MethodsNamed("Persist") {
		if p := fn.Signature().Params(); p.Len() == 1 && gotypes.IsNamed(p.At(0).Type(), in.Raft, "SnapshotSink") {
			sinks = append(sinks, f.argument(fn, 0, sink)...)
		}
	}
	for _, m := range in.Machines() {
		readers = append(readers, f.argument(m.Restore, 0, reader)...)
	}

	firstFailure := func(roots []streamUse) string {
		for _, u := range ordered.Closure(f.next, roots...) {
			if !f.IsTest(u.expr.Pos()) && slices.ContainsFunc(f.assertedTypes(u.expr), u.stream.failsAssertion) {
				at := in.Position(u.expr.End())
				return fmt.Sprintf("%s:%d", filepath.Base(at.Filename), at.Line)
			}
		}
		return ""
	}
	b.Program.OwnSink = firstFailure(sinks)
	b.Program.OwnReader = firstFailure(readers)
}

// assertedTypes returns the types of the assertion or the type switch whose operand is e.
func (f streamFlow) assertedTypes(e ast.Expr) (asserted []types.Type) {
	assertion, ok := f.Parent(e).(*ast.TypeAssertExpr)
	if !ok {
		return nil
	}
	if assertion.Type != nil {
		return []types.Type{f.Info.TypeOf(assertion.Type)}
	}
	for _, clause := range f.clauses(assertion) {
		for _, e := range clause.(*ast.CaseClause).List {
			asserted = append(asserted, f.Info.TypeOf(e))
		}
	}
	return asserted
}

// clauses returns the clauses of the type switch whose x.(type) is guard.
func (f streamFlow) clauses(guard *ast.TypeAssertExpr) []ast.Stmt {
	return f.Parent(f.Parent(guard)).(*ast.TypeSwitchStmt).Body.List
}

// next returns the expressions that get their value directly from u.
func (f streamFlow) next(u streamUse) (uses []streamUse) {
	switch parent := f.Parent(u.expr).(type) {
	case *ast.ParenExpr:
		return []streamUse{{parent, u.stream}}
	case *ast.TypeAssertExpr:
		if parent.Type != nil {
			return []streamUse{{parent, u.stream}}
		}
		for _, clause := range f.clauses(parent) {
			uses = append(uses, f.variable(f.Info.Implicits[clause], u.stream)...)
		}
	case *ast.SelectorExpr:
		if parent.Sel == u.expr {
			return []streamUse{{parent, u.stream}}
		}
		if call, ok := f.Parent(parent).(*ast.CallExpr); ok && parent.Sel.Name == "WrappedReadCloser" {
			return []streamUse{{call, wrappedReader}}
		}
	case *ast.CallExpr:
		if f.Info.Types[parent.Fun].IsType() {
			return []streamUse{{parent, u.stream}}
		}
		return f.argument(f.Callee(parent), slices.Index(parent.Args, u.expr), u.stream)
	case *ast.KeyValueExpr:
		return f.variable(f.Info.ObjectOf(gosource.NameOf(parent.Key)), u.stream)
	default:
		targets, values := gosource.Sides(parent)
		if i := slices.Index(values, u.expr); i >= 0 {
			return f.variable(f.Info.ObjectOf(gosource.NameOf(targets[i])), u.stream)
		}
	}
	return uses
}

// argument returns the uses of parameter i of fn, which may be nil. For a method of an interface, it returns the uses
// in all implementations.
func (f streamFlow) argument(fn *types.Func, i int, s stream) (uses []streamUse) {
	if fn == nil || i < 0 || i >= fn.Signature().Params().Len() {
		return nil
	}
	callees := []*types.Func{fn}
	if gotypes.IsAbstract(fn) {
		callees = f.Implementations(fn)
	}
	for _, callee := range callees {
		uses = append(uses, f.variable(callee.Origin().Signature().Params().At(i), s)...)
	}
	return uses
}

// variable returns the uses of v, which may be nil.
func (f streamFlow) variable(v types.Object, s stream) (uses []streamUse) {
	for _, id := range f.References(v) {
		uses = append(uses, streamUse{id, s})
	}
	return uses
}
