package upgrade

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// If a new version changes the comparison by which a slice in the state is sorted, the saved slice may be out of order.
// This file finds the calls that sort or search the slices in a field, and hashes their comparisons, so that an upgrade
// notices such a change.

// sorting is one order in which the source keeps the slices in a field.
type sorting struct {
	field *types.Var
	// call is the call that sorts, searches or compares.
	call *ast.CallExpr
	form sortingForm
	// items is the expression for the slice.
	items ast.Expr
	// comparison is a function, a sort.Interface or a method's selector. It is nil for <.
	comparison ast.Expr
	// hash identifies the order. It changes with the code of the comparison.
	hash string

	// keyPath has the selectors from an item to its key, such as ".price". It is set only for the form bySearch.
	keyPath string
	// isDescending is set if a search relies on a descending order. It is set only for the form bySearch.
	isDescending bool
}

// sortingForm is the way in which a sorting compares.
type sortingForm int

const (
	// natural compares by <, as slices.Sort does.
	natural sortingForm = iota + 1
	// byIndexes compares by a function of two indexes, as sort.Slice does.
	byIndexes
	// byItems compares by a function of two items, as slices.SortFunc does. In a search, the second may be only a key.
	byItems
	// byInterface compares by a sort.Interface, as sort.Sort does.
	byInterface
	// byMethod compares by a method of the items, in a loop of the user's. It and the later forms are only weak signs
	// of an order.
	byMethod
	// byHeapMethod is like byMethod, for a loop that may keep a heap.
	byHeapMethod
	// bySearch compares by < or by a method, in the predicate of sort.Search or sort.Find.
	bySearch
)

// sortingFunctions has the standard functions that sort or search. Each takes the slice first, and any comparison last.
var sortingFunctions = map[string]sortingForm{
	"slices.Sort": natural, "slices.BinarySearch": natural, "sort.Ints": natural, "sort.Strings": natural,
	"sort.Float64s": natural, "sort.SearchInts": natural, "sort.SearchStrings": natural, "sort.SearchFloat64s": natural,
	"sort.Slice": byIndexes, "sort.SliceStable": byIndexes,
	"slices.SortFunc": byItems, "slices.SortStableFunc": byItems, "slices.BinarySearchFunc": byItems,
	"sort.Sort": byInterface, "sort.Stable": byInterface,
}

// sortings returns the distinct sortings of all fields.
func (d *digester) sortings() (all []sorting) {
	add := func(s sorting) {
		if !slices.ContainsFunc(all, func(other sorting) bool { return other.field == s.field && other.hash == s.hash }) {
			all = append(all, s)
		}
	}

	for call := range gosource.Nodes[*ast.CallExpr](d.Files...) {
		if s, ok := d.librarySorting(call); ok {
			for _, s.field = range d.fieldsHolding(s.items) {
				if s.form == byIndexes || s.form == byItems {
					s.hash = d.hashComparison(s.comparison, s.field)
				}
				add(s)
			}
		}
	}

	for call := range gosource.Nodes[*ast.CallExpr](d.Files...) {
		if s, ok := d.searchSorting(call); ok {
			for _, s.field = range d.fieldsHolding(s.items) {
				add(s)
			}
		}
	}

	// A call of the items' method counts only for a field without an order so far. A function that sorts or searches
	// may call that method too, and in any direction. A search by a key says nothing about the method, so it does not
	// exclude it.
	isByKey := func(s sorting) bool { return s.form == bySearch && s.comparison == nil }
	byFunction := slices.DeleteFunc(slices.Clone(all), isByKey)
	for call := range gosource.Nodes[*ast.CallExpr](d.Files...) {
		for _, s := range d.methodSortings(call) {
			if !slices.ContainsFunc(byFunction, func(other sorting) bool { return other.field == s.field }) {
				add(s)
			}
		}
	}
	return all
}

// librarySorting returns the sorting of a call of one of sortingFunctions, without sorting.field. For the forms with a
// function, the caller must also set the hash, which depends on the field.
func (d *digester) librarySorting(call *ast.CallExpr) (s sorting, ok bool) {
	s = sorting{call: call, form: sortingFunctions[d.CalleeName(call)], hash: "natural"}
	if s.form == 0 {
		return s, false
	}
	s.items = ast.Unparen(call.Args[0])

	switch s.form {
	case byIndexes, byItems:
		s.comparison = d.singleValue(call.Args[len(call.Args)-1])
	case byInterface:
		// Unwrap an argument such as sort.Reverse(byPrice(s.bids)) down to the slice. A field that is a sort.Interface
		// itself yields no sorting, since an upgrade can call its Less directly.
		s.comparison = s.items
		hashes := []string{d.hashCode(s.comparison)}
		for wrapper, ok := s.items.(*ast.CallExpr); ok && len(wrapper.Args) == 1; wrapper, ok = s.items.(*ast.CallExpr) {
			if !d.Info.Types[wrapper.Fun].IsType() && d.CalleeName(wrapper) != "sort.Reverse" {
				break
			}
			if less := gotypes.Hook(d.Info.TypeOf(wrapper), "Less"); less != nil {
				hashes = append(hashes, d.hashFunction(less))
			}
			s.items = ast.Unparen(wrapper.Args[0])
		}
		s.hash = shortHash(hashes)
		return s, s.items != s.comparison
	}
	return s, true
}

// singleValue returns the value of e if e is a local variable that is assigned only once, and otherwise e.
func (s *Source) singleValue(e ast.Expr) ast.Expr {
	if v := s.localVariable(e); v != nil && len(s.assignedValues(v)) == 1 && v.Kind() == types.LocalVar {
		return s.assignedValues(v)[0]
	}
	return e
}

// hashComparison returns the hash of the comparison e for one field. It is like hashCode, but also covers what e
// captures: the functions in fields, parameters and local variables, and the values of local numbers and flags. If a
// helper sorts several fields, only the values for this field count.
func (d *digester) hashComparison(e ast.Expr, field *types.Var) string {
	var hashes []string
	captured := func(e ast.Expr) []ast.Expr { return d.capturedValues(e, field) }
	for _, code := range ordered.Closure(captured, e) {
		if code == e || d.localVariable(code) == nil { // a variable only passes its values on
			hashes = ordered.Add(hashes, d.hashCode(code))
		}
	}
	hashes = append(hashes, d.constantArguments(e, field)...)
	if len(hashes) == 1 {
		return hashes[0]
	}
	return shortHash(hashes)
}

// constantArguments returns a text such as "descending=true" for each constant that reaches a parameter which e
// captures, in the calls that concern the field. Such a number or flag may give the direction.
func (s *Source) constantArguments(e ast.Expr, field *types.Var) (texts []string) {
	passed := func(argument ast.Expr) []ast.Expr {
		if v := s.localVariable(argument); v != nil {
			return s.valuesForField(v, field)
		}
		return nil
	}

	for _, o := range s.Uses(e) {
		v, isVariable := o.(*types.Var)
		if !isVariable || v.Kind() != types.ParamVar || gosource.Has(e, v.Pos()) {
			continue
		}
		for _, argument := range ordered.Closure(passed, s.valuesForField(v, field)...) {
			if value := s.Info.Types[argument].Value; value != nil {
				texts = append(texts, v.Name()+"="+value.ExactString())
			}
		}
	}
	slices.Sort(texts)
	return slices.Compact(texts)
}

// capturedValues returns the values of the variables and fields that e uses but does not declare, if they are
// functions, or local variables of a basic type. Package variables are left to hashCode.
func (s *Source) capturedValues(e ast.Expr, field *types.Var) (values []ast.Expr) {
	for _, o := range s.Uses(e) {
		v, isVariable := o.(*types.Var)
		if !isVariable || v.Kind() == types.PackageVar || gosource.Has(e, v.Pos()) {
			continue
		}

		// A number or flag may give the direction.
		isPlain := v.Kind() == types.LocalVar && gotypes.Is[*types.Basic](v.Type())
		if isPlain || gotypes.Is[*types.Signature](v.Type()) {
			values = append(values, s.valuesForField(v, field)...)
		}
	}
	return values
}

// valuesForField is like assignedValues. If v is a parameter, and some calls also pass the field, it leaves out the
// arguments of the other calls. So order(s.bids, true) and order(s.asks, false) stay apart.
func (s *Source) valuesForField(v, field *types.Var) []ast.Expr {
	isField := func(e ast.Expr) bool { return slices.Contains(s.fieldsHolding(e), field) }
	callOf := func(value ast.Expr) *ast.CallExpr { call, _ := s.Parent(value).(*ast.CallExpr); return call }
	passesField := func(value ast.Expr) bool {
		call := callOf(value)
		if call == nil {
			return false
		}
		method, isMethod := call.Fun.(*ast.SelectorExpr)
		return slices.ContainsFunc(call.Args, isField) || (isMethod && isField(method.X))
	}

	values := s.assignedValues(v)
	if !slices.ContainsFunc(values, passesField) {
		return values
	}
	return slices.DeleteFunc(values, func(value ast.Expr) bool { return callOf(value) != nil && !passesField(value) })
}

// methodSortings returns the sortings that a call such as x.Less(s.f[i]) suggests: the user's own loop may keep the
// field in order.
func (d *digester) methodSortings(call *ast.CallExpr) (all []sorting) {
	method := d.Callee(call)
	selector, isMethod := call.Fun.(*ast.SelectorExpr)
	if !isMethod || method == nil || len(call.Args) != 1 || !slices.Contains(comparisonMethods, method.Name()) ||
		!d.Owns(method.Pkg()) {
		return nil
	}

	left, right := d.sliceOfItem(selector.X), d.sliceOfItem(call.Args[0])
	for _, items := range []ast.Expr{left, right} {
		if items == nil || gotypes.Hook(d.Info.TypeOf(items), "Less") != nil {
			continue
		}
		for _, field := range d.fieldsHolding(items) {
			s := sorting{field: field, call: call, form: byMethod, items: items, comparison: selector,
				hash: d.hashCode(selector.Sel)}
			all = append(all, s)

			// A comparison of two items may also keep a heap.
			if left != nil && right != nil {
				s.form = byHeapMethod
				s.hash += " heap"
				all = append(all, s)
			}
		}
	}
	return all
}

// sliceOfItem returns the slice of which e is an item, by an index or as the value of a range loop, or nil.
func (s *Source) sliceOfItem(e ast.Expr) (slice ast.Expr) {
	if index, ok := ast.Unparen(e).(*ast.IndexExpr); ok {
		slice = index.X
	} else if v := s.localVariable(e); v != nil {
		if loop, ok := s.Parent(s.Definition(v)).(*ast.RangeStmt); ok {
			slice = loop.X
		}
	}

	if slice == nil || !gotypes.Is[*types.Slice](s.Info.TypeOf(slice)) {
		return nil
	}
	return slice
}

// fieldsHolding returns the fields that hold the slice e. e may be a field, an element of a field, or a local variable
// or parameter that is read from a field or stored in one.
func (s *Source) fieldsHolding(e ast.Expr) (fields []*types.Var) {
	aliases := func(e ast.Expr) []ast.Expr {
		switch e := e.(type) {
		case *ast.StarExpr:
			return []ast.Expr{e.X}
		case *ast.UnaryExpr:
			return []ast.Expr{e.X}
		case *ast.CallExpr:
			if name := s.CalleeName(e); name == "append" || name == "slices.Insert" {
				return e.Args[:1]
			}
		}
		if v := s.localVariable(e); v != nil {
			return append(s.assignedValues(v), s.fieldsAssignedFrom(v)...)
		}
		return nil
	}

	for _, alias := range ordered.Closure(aliases, e) {
		if field := s.selectedField(alias); field != nil {
			fields = ordered.Add(fields, field.Origin())
		}
	}
	return fields
}

// localVariable returns the variable, parameter or receiver of a function that e names, or nil.
func (s *Source) localVariable(e ast.Expr) *types.Var {
	id, _ := ast.Unparen(e).(*ast.Ident)
	if v, ok := s.Info.Uses[id].(*types.Var); ok && isLocal(v) && s.Definition(v) != nil {
		return v
	}
	return nil
}

// assignedValues returns the expressions that the source assigns or passes to a variable, field or parameter. For the
// value of a range loop, it returns the container.
func (s *Source) assignedValues(v *types.Var) (values []ast.Expr) {
	for _, id := range append([]*ast.Ident{s.Definition(v)}, s.References(v)...) {
		if id == nil {
			continue
		}

		use := s.withConversions(id)
		switch p := s.Parent(use).(type) {
		case *ast.AssignStmt, *ast.ValueSpec:
			left, right := gosource.Sides(p)
			if i := slices.Index(left, use); i >= 0 && i < len(right) {
				values = append(values, right[i])
			}
		case *ast.KeyValueExpr:
			if p.Key == use {
				values = append(values, p.Value)
			}
		case *ast.RangeStmt:
			if p.Value == use {
				values = append(values, p.X)
			}
		case *ast.Field:
			values = append(values, s.argumentsOf(v, s.FuncAround(id))...)
		}
	}
	return values
}

// argumentsOf returns what the calls of fn, which may be nil, pass for its parameter or receiver v.
func (s *Source) argumentsOf(v *types.Var, fn *types.Func) (arguments []ast.Expr) {
	if fn == nil {
		return nil
	}

	i := slices.Index(slices.Collect(fn.Signature().Params().Variables()), v)
	for _, id := range s.References(fn) {
		if !s.isCalled(id) {
			continue
		}
		call := gosource.Around[*ast.CallExpr](s.Code, id)
		if selector, ok := call.Fun.(*ast.SelectorExpr); ok && v == fn.Signature().Recv() {
			arguments = append(arguments, selector.X)
		} else if i >= 0 && i < len(call.Args) {
			arguments = append(arguments, call.Args[i])
		}
	}
	return arguments
}

// fieldsAssignedFrom returns the fields, or their elements, in which the source stores the slice v, or the result of
// slices.Insert on it.
func (s *Source) fieldsAssignedFrom(v *types.Var) (targets []ast.Expr) {
	for _, id := range s.References(v) {
		var value ast.Expr = id
		if call, ok := s.Parent(id).(*ast.CallExpr); ok && s.CalleeName(call) == "slices.Insert" && call.Args[0] == value {
			value = call
		}

		switch p := s.Parent(value).(type) {
		case *ast.AssignStmt:
			if i := slices.Index(p.Rhs, value); i >= 0 && s.selectedField(p.Lhs[i]) != nil {
				targets = append(targets, p.Lhs[i])
			}
		case *ast.KeyValueExpr:
			if p.Value == value && s.selectedField(p.Key) != nil {
				targets = append(targets, p.Key)
			}
		}
	}
	return targets
}
