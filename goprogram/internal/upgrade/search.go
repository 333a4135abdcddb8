package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// sort.Search and sort.Find take neither a slice nor a comparison of two items. This file derives both from their
// predicate, which holds for the items from some index on.

// predicateOf returns the function literal that a call of sort.Search or sort.Find passes, or nil.
func (s *Source) predicateOf(call *ast.CallExpr) *ast.FuncLit {
	if name := s.CalleeName(call); name != "sort.Search" && name != "sort.Find" {
		return nil
	}
	literal, _ := s.soleValue(call.Args[len(call.Args)-1]).(*ast.FuncLit)
	return literal
}

// searchComparisons returns a Comparison for each field whose items a search reads. So the edit of a predicate that
// yields no sorting still causes a warning.
func (d *digester) searchComparisons() (all []state.Comparison) {
	for call := range gosource.Nodes[*ast.CallExpr](d.Files...) {
		predicate := d.predicateOf(call)
		if predicate == nil {
			continue
		}
		for item := range gosource.Nodes[*ast.IndexExpr](predicate) {
			if items := d.sliceAround(item); items != nil {
				for _, field := range d.fieldsBehind(items) {
					name := state.SorterName(field.Name())
					all = ordered.Add(all, state.Comparison{Name: name, Hash: d.hashCode(predicate)})
				}
			}
		}
	}
	return all
}

// searchSorting returns the sorting of a search, without its field. ok is false unless the predicate only compares an
// item, or a field of it, with the target.
func (d *digester) searchSorting(call *ast.CallExpr) (s sorting, ok bool) {
	predicate := d.predicateOf(call)
	if predicate == nil || len(predicate.Body.List) != 1 {
		return s, false
	}
	result, isReturn := predicate.Body.List[0].(*ast.ReturnStmt)
	if !isReturn || len(result.Results) != 1 {
		return s, false
	}

	index := d.Info.TypeOf(predicate).(*types.Signature).Params().At(0)
	usesIndex := func(e ast.Expr) bool {
		return slices.ContainsFunc(d.References(index), func(id *ast.Ident) bool { return gosource.Has(e, id.Pos()) })
	}
	test, ok := d.inequalityOf(result.Results[0])
	if !ok || usesIndex(test.lesser) == usesIndex(test.greater) {
		return s, false
	}

	// If the later items are the lesser ones, the slice descends.
	s = sorting{call: call, form: bySearch, by: test.method, isDescending: usesIndex(test.lesser), hash: "natural"}
	key := test.greater
	if s.isDescending {
		key = test.lesser
	}
	for selector, ok := key.(*ast.SelectorExpr); ok; selector, ok = key.(*ast.SelectorExpr) {
		s.keyPath = "." + selector.Sel.Name + s.keyPath
		key = selector.X
	}
	item, isItem := key.(*ast.IndexExpr)
	if !isItem || d.localVariable(item.Index) != index || !gotypes.Is[*types.Slice](d.Info.TypeOf(item.X)) {
		return s, false
	}
	s.items = item.X

	if s.by != nil {
		s.hash = d.hashCode(gosource.NameOf(s.by))
	}
	s.hash += s.keyPath
	if s.isDescending {
		s.hash += " descending"
	}
	return s, true
}

// inequality is lesser < greater or lesser <= greater. method is the selector of the call that tests it, or nil.
type inequality struct{ lesser, greater, method ast.Expr }

func (q inequality) reversed() inequality {
	return inequality{lesser: q.greater, greater: q.lesser, method: q.method}
}

// inequalityOf returns the inequality that holds if e is true or, for an integer, negative.
func (s *Source) inequalityOf(e ast.Expr) (q inequality, ok bool) {
	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		q, ok = s.inequalityOf(e.X)
		return q.reversed(), ok && (e.Op == token.NOT || e.Op == token.SUB)
	case *ast.BinaryExpr:
		// The left side may be a three-way comparison.
		q, ok = s.inequalityOf(e.X)
		if value := s.Info.Types[e.Y].Value; !ok || value == nil || value.String() != "0" {
			q = inequality{lesser: e.X, greater: e.Y}
		}
		if e.Op == token.GTR || e.Op == token.GEQ {
			return q.reversed(), true
		}
		return q, e.Op == token.LSS || e.Op == token.LEQ
	case *ast.CallExpr:
		if name := s.CalleeName(e); len(e.Args) == 2 && (name == "cmp.Compare" || name == "strings.Compare") {
			return inequality{lesser: e.Args[0], greater: e.Args[1]}, true
		}
		selector, isMethod := e.Fun.(*ast.SelectorExpr)
		if isMethod && s.Callee(e) != nil && len(e.Args) == 1 && slices.Contains(comparisonMethods, selector.Sel.Name) {
			return inequality{lesser: selector.X, greater: e.Args[0], method: selector}, true
		}
	}
	return q, false
}
