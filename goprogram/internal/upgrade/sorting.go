package upgrade

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// This file finds the calls that sort or search the slices in a field.

// sorting is one way in which the source orders a field.
type sorting struct {
	field *types.Var
	call  *ast.CallExpr
	form  sortingForm
	// items is the slice, and by the comparison: a function, a sort.Interface, a method, or nil for <.
	items, by ast.Expr
	hash      string

	// These are set only for the form bySearch. keyPath has the selectors from an item to its key, such as ".price".
	keyPath      string
	isDescending bool
}

// sortingForm is the way in which a sorting compares.
type sortingForm int

const (
	natural      sortingForm = iota + 1 // by <
	byIndexes                           // as in sort.Slice
	byItems                             // as in slices.SortFunc; the second may be only an item's key
	byInterface                         // as in sort.Sort
	byMethod                            // by a method of the items, in a loop of the user's
	byHeapMethod                        // likewise, if that loop may keep a heap
	bySearch                            // as in sort.Search, by < or a method
)

// sortingFunctions take the slice first, and any comparison last.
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
		if s, ok := d.sortingIn(call); ok {
			for _, s.field = range d.fieldsBehind(s.items) {
				if s.form == byIndexes || s.form == byItems {
					s.hash = d.hashComparison(s.by, s.field)
				}
				add(s)
			}
		}
	}

	for call := range gosource.Nodes[*ast.CallExpr](d.Files...) {
		if s, ok := d.searchSorting(call); ok {
			for _, s.field = range d.fieldsBehind(s.items) {
				add(s)
			}
		}
	}

	// A function that sorts or searches may call the items' method too, and in any direction. A search by a key
	// says nothing about that method.
	isByKey := func(s sorting) bool { return s.form == bySearch && s.by == nil }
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

// sortingIn returns the sorting of a call of one of sortingFunctions, without its field. The hash of a function
// depends on the field, and is left out too.
func (d *digester) sortingIn(call *ast.CallExpr) (s sorting, ok bool) {
	s = sorting{call: call, form: sortingFunctions[d.CalleeName(call)], hash: "natural"}
	if s.form == 0 {
		return s, false
	}
	s.items = ast.Unparen(call.Args[0])

	switch s.form {
	case byIndexes, byItems:
		s.by = d.soleValue(call.Args[len(call.Args)-1])
	case byInterface:
		// A field that is a sort.Interface itself is tested without help.
		s.by = s.items
		hashes := []string{d.hashCode(s.by)}
		for wrapper, ok := s.items.(*ast.CallExpr); ok && len(wrapper.Args) == 1; wrapper, ok = s.items.(*ast.CallExpr) {
			if !d.Info.Types[wrapper.Fun].IsType() && d.CalleeName(wrapper) != "sort.Reverse" {
				break
			}
			if less := gotypes.Hook(d.Info.TypeOf(wrapper), "Less"); less != nil {
				hashes = append(hashes, d.hashOf(less))
			}
			s.items = ast.Unparen(wrapper.Args[0])
		}
		s.hash = shortHash(hashes)
		return s, s.items != s.by
	}
	return s, true
}

// soleValue returns the value of e if that is a local variable with only one, and otherwise e.
func (s *Source) soleValue(e ast.Expr) ast.Expr {
	if v := s.localVariable(e); v != nil && len(s.valuesOf(v)) == 1 && v.Kind() == types.LocalVar {
		return s.valuesOf(v)[0]
	}
	return e
}

// hashComparison is like hashCode, but also covers the functions that e takes from fields, parameters and local
// variables, and the values of the other local variables that it captures, as far as they apply to the field.
func (d *digester) hashComparison(e ast.Expr, field *types.Var) string {
	var hashes []string
	behind := func(e ast.Expr) []ast.Expr { return d.valuesBehind(e, field) }
	for _, code := range ordered.Closure(behind, e) {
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

// constantArguments returns the constants that calls pass for the field, in the plain parameters that e captures.
// Such a number or flag may give the direction.
func (s *Source) constantArguments(e ast.Expr, field *types.Var) (texts []string) {
	passed := func(argument ast.Expr) []ast.Expr {
		if v := s.localVariable(argument); v != nil {
			return s.valuesFor(v, field)
		}
		return nil
	}

	for _, o := range s.Uses(e) {
		v, isVariable := o.(*types.Var)
		if !isVariable || v.Kind() != types.ParamVar || gosource.Has(e, v.Pos()) {
			continue
		}
		for _, argument := range ordered.Closure(passed, s.valuesFor(v, field)...) {
			if value := s.Info.Types[argument].Value; value != nil {
				texts = append(texts, v.Name()+"="+value.ExactString())
			}
		}
	}
	slices.Sort(texts)
	return slices.Compact(texts)
}

// valuesBehind returns the values of the functions and plain local variables that e uses, and does not declare.
func (s *Source) valuesBehind(e ast.Expr, field *types.Var) (values []ast.Expr) {
	for _, o := range s.Uses(e) {
		v, isVariable := o.(*types.Var)
		if !isVariable || v.Kind() == types.PackageVar || gosource.Has(e, v.Pos()) {
			continue
		}

		// A number or flag may give the direction.
		isPlain := v.Kind() == types.LocalVar && gotypes.Is[*types.Basic](v.Type())
		if isPlain || gotypes.Is[*types.Signature](v.Type()) {
			values = append(values, s.valuesFor(v, field)...)
		}
	}
	return values
}

// valuesFor is like valuesOf. If v is a parameter, and some calls pass the field, it leaves out the other calls.
func (s *Source) valuesFor(v, field *types.Var) []ast.Expr {
	isField := func(e ast.Expr) bool { return slices.Contains(s.fieldsBehind(e), field) }
	callOf := func(value ast.Expr) *ast.CallExpr { call, _ := s.Parent(value).(*ast.CallExpr); return call }
	passesField := func(value ast.Expr) bool {
		call := callOf(value)
		if call == nil {
			return false
		}
		method, isMethod := call.Fun.(*ast.SelectorExpr)
		return slices.ContainsFunc(call.Args, isField) || (isMethod && isField(method.X))
	}

	values := s.valuesOf(v)
	if !slices.ContainsFunc(values, passesField) {
		return values
	}
	return slices.DeleteFunc(values, func(value ast.Expr) bool { return callOf(value) != nil && !passesField(value) })
}

// methodSortings returns the sortings of a call such as x.Less(s.f[i]).
func (d *digester) methodSortings(call *ast.CallExpr) (all []sorting) {
	method := d.Callee(call)
	selector, isMethod := call.Fun.(*ast.SelectorExpr)
	if !isMethod || method == nil || len(call.Args) != 1 || !slices.Contains(comparisonMethods, method.Name()) ||
		!d.Owns(method.Pkg()) {
		return nil
	}

	left, right := d.sliceAround(selector.X), d.sliceAround(call.Args[0])
	for _, items := range []ast.Expr{left, right} {
		if items == nil || gotypes.Hook(d.Info.TypeOf(items), "Less") != nil {
			continue
		}
		for _, field := range d.fieldsBehind(items) {
			s := sorting{field: field, call: call, form: byMethod, items: items, by: selector, hash: d.hashCode(selector.Sel)}
			all = append(all, s)
			if left != nil && right != nil {
				s.form = byHeapMethod
				s.hash += " heap"
				all = append(all, s)
			}
		}
	}
	return all
}

// sliceAround returns the slice of which e is an item, by an index or as the value of a range loop, or nil.
func (s *Source) sliceAround(e ast.Expr) (slice ast.Expr) {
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

// fieldsBehind returns the fields that hold the slice e: it is one or an element of one, or a local variable or
// parameter that is taken from one or stored in one.
func (s *Source) fieldsBehind(e ast.Expr) (fields []*types.Var) {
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
			return append(s.valuesOf(v), s.targetsOf(v)...)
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

// valuesOf returns the expressions that the source gives to a variable, field or parameter. For the value of a range
// loop, it returns the container.
func (s *Source) valuesOf(v *types.Var) (values []ast.Expr) {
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

// targetsOf returns the fields, or their elements, in which the source stores the slice v, also with more items.
func (s *Source) targetsOf(v *types.Var) (targets []ast.Expr) {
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
