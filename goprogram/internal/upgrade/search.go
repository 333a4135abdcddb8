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

// A field that the program searches with sort.Search or sort.Find must stay sorted across an upgrade. Those functions
// take neither a slice nor a comparison of two items. This file derives both from their predicate, which holds for the
// items from some index on, as "s.bids[i].price >= price" does.

// predicateOf returns the function literal that a call of sort.Search or sort.Find passes, or nil.
func (s *Source) predicateOf(call *ast.CallExpr) *ast.FuncLit {
	if name := s.CalleeName(call); name != "sort.Search" && name != "sort.Find" {
		return nil
	}
	literal, _ := s.singleValue(call.Args[len(call.Args)-1]).(*ast.FuncLit)
	return literal
}

// searchComparisons returns a Comparison for each field whose items a search's predicate reads. So an edit of a
// predicate causes a warning even if searchSorting cannot derive an order from it.
func (d *digester) searchComparisons() (all []state.Comparison) {
	for call := range gosource.Nodes[*ast.CallExpr](d.Files...) {
		predicate := d.predicateOf(call)
		if predicate == nil {
			continue
		}
		for item := range gosource.Nodes[*ast.IndexExpr](predicate) {
			if items := d.sliceOfItem(item); items != nil {
				for _, field := range d.fieldsHolding(items) {
					name := state.SorterName(field.Name())
					all = ordered.Add(all, state.Comparison{Name: name, Hash: d.hashCode(predicate)})
				}
			}
		}
	}
	return all
}

// searchSorting returns the order that a call of sort.Search or sort.Find relies on, without sorting.field. ok is false
// unless the predicate only compares an item, or a field of an item, with the target.
func (d *digester) searchSorting(call *ast.CallExpr) (s sorting, ok bool) {
	predicate := d.predicateOf(call)
	if predicate == nil || len(predicate.Body.List) != 1 {
		return s, false
	}
	result, isReturn := predicate.Body.List[0].(*ast.ReturnStmt)
	if !isReturn || len(result.Results) != 1 {
		return s, false
	}

	// Exactly one side of the comparison must depend on the index. The other side is the target.
	index := d.Info.TypeOf(predicate).(*types.Signature).Params().At(0)
	usesIndex := func(e ast.Expr) bool {
		return slices.ContainsFunc(d.References(index), func(id *ast.Ident) bool { return gosource.Has(e, id.Pos()) })
	}
	test, ok := d.inequalityOf(result.Results[0])
	if !ok || usesIndex(test.lesser) == usesIndex(test.greater) {
		return s, false
	}

	// The predicate holds for the later items. If it says that they are less than the target, the slice descends.
	s = sorting{call: call, form: bySearch, comparison: test.method,
		isDescending: usesIndex(test.lesser), hash: "natural"}
	key := test.greater
	if s.isDescending {
		key = test.lesser
	}

	// Split a key such as items[i].price into the slice and the selectors.
	for selector, ok := key.(*ast.SelectorExpr); ok; selector, ok = key.(*ast.SelectorExpr) {
		s.keyPath = "." + selector.Sel.Name + s.keyPath
		key = selector.X
	}
	item, isItem := key.(*ast.IndexExpr)
	if !isItem || d.localVariable(item.Index) != index || !gotypes.Is[*types.Slice](d.Info.TypeOf(item.X)) {
		return s, false
	}
	s.items = item.X

	// The hash identifies the order, and not the predicate's text.
	if s.comparison != nil {
		s.hash = d.hashCode(gosource.NameOf(s.comparison))
	}
	s.hash += s.keyPath
	if s.isDescending {
		s.hash += " descending"
	}
	return s, true
}

// inequality is the test lesser < greater, or lesser <= greater.
type inequality struct {
	lesser, greater ast.Expr
	// method is the selector of the call that makes the test, such as a.Less, or nil if no method of the items is
	// called.
	method ast.Expr
}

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
		// The left side may be a three-way comparison that is compared with 0.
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
