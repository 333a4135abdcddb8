package gosource

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/types"
	"slices"
	"testing"
)

func expect[T any](t *testing.T, list []T, describe func(T) string, want ...string) {
	t.Helper()
	var got []string
	for _, item := range list {
		got = append(got, describe(item))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Saved states hold hashes of these declarations, so a blank name or a second init function must not get lost.
func TestIndexHasTheTopLevel(t *testing.T) {
	c := newTestCode(t, `package app
		const k = 1
		var a, b = 1, 2
		var zero int
		func init() { var local = 1; type inner int; _ = local }
		var _ = a
		type T struct{ field int }
		func (T) init() {}
		func external()
		func init() {}`)

	line := func(n ast.Node) string { return fmt.Sprint(c.Fset.Position(n.Pos()).Line) }
	expect(t, c.Declared(), types.Object.Name, "k", "a", "b", "zero", "init", "_", "T", "init", "external", "init")
	expect(t, c.Initializers(), line, "3", "5", "6", "10")
	expect(t, c.Functions(), func(fn *ast.FuncDecl) string { return line(fn) }, "5", "8", "10")
	expect(t, c.MethodsNamed("init"), (*types.Func).FullName, "(m/app.T).init")
}

func TestCalleesAndReferencesOfGenericCode(t *testing.T) {
	c := newTestCode(t, `package app
		type Box[T any] struct{}
		func (Box[T]) Get() {}
		func pair[K, V any]() {}
		func f(table []func()) {
			Box[int]{}.Get()
			(pair[int, int])()
			table[0]()
			print(int(1))
		}`)

	calls := slices.Collect(Nodes[*ast.CallExpr](c.Files...))
	expect(t, calls, c.CalleeName, "(m/app.Box[int]).Get", "m/app.pair", "", "print", "")

	get := c.MethodsNamed("Get")[0]
	if c.FuncDecl(c.Callee(calls[0])) != c.Functions()[0] {
		t.Error("an instance does not lead to its declaration")
	}
	expect(t, c.References(get), func(id *ast.Ident) string { return c.FuncAround(id).Name() }, "f")
}

func TestAddedFileJoinsTheIndex(t *testing.T) {
	c := newTestCode(t, "package app\nvar v = 1")
	v := c.Declared()[0]

	file, err := parser.ParseFile(c.Fset, "b.go", "package app\nfunc get() int { return v }", 0)
	if err == nil {
		err = c.AddToRoot(file)
	}
	if err != nil {
		t.Fatal(err)
	}
	expect(t, c.Declared(), types.Object.Name, "v", "get")
	expect(t, c.References(v), func(id *ast.Ident) string { return c.FuncAround(id).Name() }, "get")
	expect(t, c.Root.InitOrder, (*types.Initializer).String, "v = 1")
}
