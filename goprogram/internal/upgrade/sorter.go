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

// A comparison is mostly a function literal inside a method, where an upgrade cannot call it. This file restates it as
// an expression that needs only the scope of its file.

// Sorter describes a state.Sorter.
type Sorter struct {
	// File has the comparison.
	File *ast.File
	// Imports has the packages that Items and Less use, under their names in File.
	Imports []*types.PkgName
	// Items and Less are expressions. Each is "nil" if the comparison cannot be restated.
	Items, Less string

	// The other fields are as in state.Sorter.
	Package, Owner, Field, Hash string
	Heap                        bool
}

// Sorters returns the comparisons by which the source orders the fields of its structs. state is as in Program.
func (s *Source) Sorters(state types.Type) (all []Sorter) {
	owners := map[*types.Var][]*types.TypeName{} // one type may be defined as another
	for field, owner := range s.namedFields() {
		owners[field] = append(owners[field], owner)
	}

	for _, found := range newDigester(s).sortings() {
		for _, owner := range owners[found.field] {
			l := &lifter{Source: s, sorting: found, state: state, owner: owner.Type(), file: s.FileAt(found.call.Pos()),
				pkg: s.PackageAt(found.call.Pos()).Types}
			sorter := Sorter{File: l.file, Package: owner.Pkg().Path(), Owner: owner.Name(), Field: found.field.Name(),
				Hash: found.hash, Heap: found.form == byHeapMethod}
			sorter.Items = l.checked("(" + l.typeText(s.Info.TypeOf(found.items)) + ")(nil)")
			sorter.Less = "nil"
			if sorter.Items != "nil" {
				sorter.Less = l.checked(l.less())
			}
			sorter.Imports = l.imports

			// A method call or a predicate alone is too weak a sign of an order to refuse an upgrade without a test.
			if sorter.Less != "nil" || found.form < byMethod {
				all = append(all, sorter)
			}
		}
	}
	return all
}

// lifter restates one sorting.
type lifter struct {
	*Source
	sorting
	state, owner types.Type
	file         *ast.File
	pkg          *types.Package
	imports      []*types.PkgName
}

// checked returns text if it is a valid expression outside the functions of the file, and otherwise "nil". So the
// result compiles, whatever the comparison is like.
func (l *lifter) checked(text string) string {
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

// less returns the expression for state.Sorter.Less, or "".
func (l *lifter) less() string {
	const pair = "return func(i, j int) bool { return %s }"
	var body string
	switch l.form {
	case natural, byMethod, byHeapMethod, bySearch:
		body = fmt.Sprintf(pair, l.keyComparison())
	default:
		bindings, by, ok := l.restate()
		if !ok {
			return ""
		}
		switch body = bindings; l.form {
		case byIndexes:
			body += "return " + by
		case byInterface:
			body += "return " + by + ".Less"
		case byItems:
			// The declared type instantiates a generic function.
			params := l.Info.TypeOf(l.call.Fun).(*types.Signature).Params()
			signature := params.At(params.Len() - 1).Type().(*types.Signature)
			item, second := signature.Params().At(0).Type(), signature.Params().At(1).Type()
			body += fmt.Sprintf("var lockstepCompare func(%s, %s) int = %s\n", l.typeText(item), l.typeText(second), by)
			body += fmt.Sprintf(pair, "lockstepCompare(lockstepItems[i], lockstepItems[j]"+l.key(item, second)+") < 0")
		}
	}

	return fmt.Sprintf("func(lockstepState, lockstepOwner, lockstepSlice interface{}) func(i, j int) bool {\n"+
		"lockstepItems := lockstepSlice.(%s)\n_ = lockstepItems\n%s\n}", l.typeText(l.Info.TypeOf(l.items)), body)
}

// keyComparison returns the test of the items i and j for the forms that compare by < or by a method.
func (l *lifter) keyComparison() string {
	first, second := "lockstepItems[i]"+l.keyPath, "lockstepItems[j]"+l.keyPath
	if l.isDescending {
		first, second = second, first
	}
	if l.by == nil {
		return first + " < " + second
	}

	method := l.FuncOf(l.by)
	test := first + "." + method.Name() + "(" + second + ")"
	if results := method.Signature().Results(); results.Len() == 1 &&
		gotypes.IsBasicWith(results.At(0).Type(), types.IsInteger) {
		test += " < 0"
	}
	return test
}

// restate returns the comparison with lockstepItems in place of the slice, and the declarations of its other local
// variables. ok is false if one of them is neither the field's struct nor the state.
func (l *lifter) restate() (bindings, by string, ok bool) {
	items := l.text(l.items)
	itemsRoot, _ := l.VariableOf(l.items)
	replaced := 0
	var free []types.Object
	ast.Inspect(l.by, func(n ast.Node) bool {
		e, isExpr := n.(ast.Expr)
		if !isExpr {
			return true
		}
		if root, _ := l.VariableOf(e); root != nil && l.Info.Uses[root] == l.Info.Uses[itemsRoot] && l.text(e) == items {
			replaced++
			return false
		}

		id, _ := e.(*ast.Ident)
		if o := l.Info.Uses[id]; o != nil && isDeclaredInFunction(o) && !gosource.Has(l.by, o.Pos()) {
			free = ordered.Add(free, o)
		}
		return true
	})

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

	if by = l.text(l.by); replaced == 0 {
		return bindings, by, true
	}
	// The same text may also stand in a string, or for another variable.
	mention := regexp.MustCompile(`(^|[^\w.])` + regexp.QuoteMeta(items) + `($|\W)`)
	return bindings, mention.ReplaceAllString(by, "${1}lockstepItems${2}"), len(mention.FindAllString(by, -1)) == replaced
}

// isDeclaredInFunction reports whether a function declares o.
func isDeclaredInFunction(o types.Object) bool {
	_, isImport := o.(*types.PkgName)
	return !isImport && o.Pkg() != nil && o.Parent() != nil && o.Parent() != o.Pkg().Scope()
}

func (l *lifter) text(e ast.Expr) string {
	var b strings.Builder
	_ = printer.Fprint(&b, l.Fset, e) // a Builder does not fail
	return b.String()
}

// key returns the selectors, such as ".price", that lead from an item to the key for which slices.BinarySearchFunc
// looks. That is the only field of the key's type which the comparison reads. It returns "" if there is no such field.
func (l *lifter) key(item, key types.Type) string {
	var code ast.Node = l.by
	if decl := l.FuncDecl(l.FuncOf(l.by)); decl != nil {
		code = decl
	}

	var paths []string
	for selector := range gosource.Nodes[*ast.SelectorExpr](code) {
		root, _ := l.VariableOf(selector)
		v := l.localVariable(root)
		if v != nil && types.Identical(v.Type(), item) && types.Identical(l.Info.TypeOf(selector), key) {
			paths = ordered.Add(paths, strings.TrimPrefix(l.text(selector), root.Name))
		}
	}
	if len(paths) != 1 || types.Identical(item, key) {
		return ""
	}
	return paths[0]
}
