package upgrade

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// An upgrade tests whether a sorted slice is still in order under the new version's comparison. But a comparison is
// mostly a function literal inside a method, where the upgrade cannot call it. This file lifts it out: it rewrites the
// comparison as an expression that needs only the scope of its file, and that the build compiles into the module.

// Sorter has the source text from which the build generates a state.Sorter.
type Sorter struct {
	// File is the file with the comparison.
	File *ast.File
	// Imports has the packages that Items and Less use, under their names in File.
	Imports []*types.PkgName
	// Items is the expression for a nil slice of the sorted type, or "nil" if that type cannot be named.
	Items string
	// Less is the expression for state.Sorter.Less, or "nil" if the comparison cannot be lifted.
	Less string

	// Package is the import path of the struct that has the sorted field.
	Package string
	// Owner is the name of that struct.
	Owner string
	// Field is the name of the sorted field.
	Field string
	// Hash identifies the comparison's code.
	Hash string
	// Heap is set if the slices may be binary heaps, and are tested as such.
	Heap bool
}

// Sorters returns the comparisons by which the source orders the fields of its structs. state is Program.State.
func (s *Source) Sorters(state types.Type) (all []Sorter) {
	owners := map[*types.Var][]*types.TypeName{} // after "type b a", both types have the same fields
	for field, owner := range s.namedFields() {
		owners[field] = append(owners[field], owner)
	}

	for _, found := range newDigester(s).sortings() {
		for _, owner := range owners[found.field] {
			l := &lifter{Source: s, sorting: found, state: state, owner: owner.Type(), file: s.FileAt(found.call.Pos()),
				pkg: s.PackageAt(found.call.Pos()).Types}
			sorter := Sorter{File: l.file, Package: owner.Pkg().Path(), Owner: owner.Name(), Field: found.field.Name(),
				Hash: found.hash, Heap: found.form == byHeapMethod}
			sorter.Items = l.validOrNil("(" + l.typeText(s.Info.TypeOf(found.items)) + ")(nil)")
			sorter.Less = "nil"
			if sorter.Items != "nil" {
				sorter.Less = l.validOrNil(l.less())
			}
			sorter.Imports = l.imports

			// A changed sorter without Less refuses an upgrade untested. A method call or a predicate alone is too weak
			// a sign of an order for that.
			if sorter.Less != "nil" || found.form < byMethod {
				all = append(all, sorter)
			}
		}
	}
	return all
}

// lifter rewrites the comparison of one sorting as an expression outside its function.
type lifter struct {
	*Source
	sorting
	// state is the type that New returns.
	state types.Type
	// owner is the struct that has the sorted field.
	owner types.Type
	// file is the file with the comparison.
	file *ast.File
	// pkg is the package of that file.
	pkg *types.Package
	// imports collects the packages that the lifted expressions use.
	imports []*types.PkgName
}

// validOrNil returns text if it is a valid expression outside the functions of the file, and otherwise "nil". So the
// module compiles, whatever the comparison is like. It adds the packages that text uses to l.imports.
func (l *lifter) validOrNil(text string) string {
	e, err := parser.ParseExpr(text)
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	hasDotImport := slices.ContainsFunc(l.file.Imports, func(i *ast.ImportSpec) bool { return i.Name.String() == "." })
	if err != nil || hasDotImport || types.CheckExpr(l.Fset, l.pkg, l.file.Package, e, info) != nil {
		return "nil"
	}

	for id := range gosource.Nodes[*ast.Ident](e) {
		if imported, ok := info.Uses[id].(*types.PkgName); ok {
			l.imports = ordered.Add(l.imports, imported)
		}
	}
	return text
}

// typeText returns t as the file would write it, with its names for imported packages.
func (l *lifter) typeText(t types.Type) string {
	return types.TypeString(t, func(p *types.Package) string {
		if p == l.pkg {
			return ""
		}
		for _, spec := range l.file.Imports {
			if spec.Name != nil && spec.Path.Value == fmt.Sprintf("%q", p.Path()) {
				return spec.Name.Name
			}
		}
		return p.Name()
	})
}

// less returns the expression for state.Sorter.Less, or "" if the comparison cannot be lifted. That function gets the
// state, the field's struct and a slice, and returns a function that compares two of the slice's items by index.
func (l *lifter) less() string {
	const pair = "return func(i, j int) bool { return %s }"
	var body string
	switch l.form {
	case natural, byMethod, byHeapMethod, bySearch:
		body = fmt.Sprintf(pair, l.keyComparison())
	default:
		bindings, comparison, ok := l.liftComparison()
		if !ok {
			return ""
		}
		switch body = bindings; l.form {
		case byIndexes:
			body += "return " + comparison
		case byInterface:
			body += "return " + comparison + ".Less"
		case byItems:
			// A variable with the declared type instantiates a generic function, such as cmp.Compare.
			params := l.Info.TypeOf(l.call.Fun).(*types.Signature).Params()
			signature := params.At(params.Len() - 1).Type().(*types.Signature)
			item, second := signature.Params().At(0).Type(), signature.Params().At(1).Type()
			body += fmt.Sprintf("var lockstepCompare func(%s, %s) int = %s\n",
				l.typeText(item), l.typeText(second), comparison)
			body += fmt.Sprintf(pair,
				"lockstepCompare(lockstepItems[i], lockstepItems[j]"+l.keySelectors(item, second)+") < 0")
		}
	}

	return fmt.Sprintf("func(lockstepState, lockstepOwner, lockstepSlice interface{}) func(i, j int) bool {\n"+
		"lockstepItems := lockstepSlice.(%s)\n_ = lockstepItems\n%s\n}", l.typeText(l.Info.TypeOf(l.items)), body)
}

// keyComparison returns the test of the items i and j, for the forms that compare by < or by a method.
func (l *lifter) keyComparison() string {
	first, second := "lockstepItems[i]"+l.keyPath, "lockstepItems[j]"+l.keyPath
	if l.isDescending {
		first, second = second, first
	}
	if l.comparison == nil {
		return first + " < " + second
	}

	method := l.FuncOf(l.comparison)
	test := first + "." + method.Name() + "(" + second + ")"
	if results := method.Signature().Results(); results.Len() == 1 &&
		gotypes.IsBasicWith(results.At(0).Type(), types.IsInteger) {
		test += " < 0"
	}
	return test
}

// liftComparison returns the comparison's text with lockstepItems in place of the slice, and the declarations of the
// other local variables that it captures. ok is false if such a variable is neither the field's struct nor the state.
func (l *lifter) liftComparison() (bindings, comparison string, ok bool) {
	// Count the mentions of the slice, and collect the other captured variables.
	items := l.sourceText(l.items)
	itemsRoot, _ := l.VariableOf(l.items)
	replaced := 0
	var free []types.Object
	ast.Inspect(l.comparison, func(n ast.Node) bool {
		e, isExpr := n.(ast.Expr)
		if !isExpr {
			return true
		}
		root, _ := l.VariableOf(e)
		if root != nil && l.Info.Uses[root] == l.Info.Uses[itemsRoot] && l.sourceText(e) == items {
			replaced++
			return false
		}

		id, _ := e.(*ast.Ident)
		if o := l.Info.Uses[id]; o != nil && isDeclaredInFunction(o) && !gosource.Has(l.comparison, o.Pos()) {
			free = ordered.Add(free, o)
		}
		return true
	})

	// A captured variable is identified by its type alone.
	for _, o := range free {
		var value string
		switch t := l.typeText(o.Type()); {
		case types.Identical(o.Type(), l.state):
			value = "lockstepState.(" + t + ")"
		case types.Identical(o.Type(), types.NewPointer(l.owner)):
			value = "lockstepOwner.(" + t + ")"
		case types.Identical(o.Type(), l.owner):
			value = "*lockstepOwner.(*" + t + ")"
		default:
			return "", "", false
		}
		bindings += o.Name() + " := " + value + "\n"
	}

	if comparison = l.sourceText(l.comparison); replaced == 0 {
		return bindings, comparison, true
	}

	// The slice is replaced in the text. The same text may also stand in a string, or for another variable, so the
	// number of matches must equal the number of mentions.
	mention := regexp.MustCompile(`(^|[^\w.])` + regexp.QuoteMeta(items) + `($|\W)`)
	return bindings, mention.ReplaceAllString(comparison, "${1}lockstepItems${2}"),
		len(mention.FindAllString(comparison, -1)) == replaced
}

// isDeclaredInFunction reports whether a function declares o.
func isDeclaredInFunction(o types.Object) bool {
	_, isImport := o.(*types.PkgName)
	return !isImport && o.Pkg() != nil && o.Parent() != nil && o.Parent() != o.Pkg().Scope()
}

func (l *lifter) sourceText(e ast.Expr) string {
	var b strings.Builder
	_ = printer.Fprint(&b, l.Fset, e) // a Builder does not fail
	return b.String()
}

// keySelectors returns the selectors, such as ".price", that lead from an item to the key for which
// slices.BinarySearchFunc looks. The key is the only field of the key's type that the comparison reads. The result is
// "" if there is no single such field, or if the key is a whole item.
func (l *lifter) keySelectors(item, key types.Type) string {
	var code ast.Node = l.comparison
	if decl := l.FuncDecl(l.FuncOf(l.comparison)); decl != nil {
		code = decl
	}

	var paths []string
	for selector := range gosource.Nodes[*ast.SelectorExpr](code) {
		root, _ := l.VariableOf(selector)
		v := l.localVariable(root)
		if v != nil && types.Identical(v.Type(), item) && types.Identical(l.Info.TypeOf(selector), key) {
			paths = ordered.Add(paths, strings.TrimPrefix(l.sourceText(selector), root.Name))
		}
	}
	if len(paths) != 1 || types.Identical(item, key) {
		return ""
	}
	return paths[0]
}
