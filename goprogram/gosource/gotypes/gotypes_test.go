package gotypes

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"testing"
)

// source is checked as the package context, so that it needs no imports.
const source = `package context

type Context interface{}
type Alias = Context
type Blob []byte
type Hash [4]byte
type ID struct{}
type Record struct{ ID; Name string }

func (ID) MarshalText() ([]byte, error) { return nil, nil }
func (*ID) UnmarshalText([]byte) error  { return nil }

func Put(ctx Alias, key string) (int, error) { return 0, nil }
`

func checked(t *testing.T) *types.Scope {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	pkg, err := new(types.Config).Check("context", fset, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return pkg.Scope()
}

func TestPredicates(t *testing.T) {
	scope := checked(t)
	for name, c := range map[string]struct {
		holds func(types.Type) bool
		want  []string
	}{
		"IsBytes":     {IsBytes, []string{"Blob", "Hash"}},
		"IsByteSlice": {IsByteSlice, []string{"Blob"}},
		"IsText":      {IsText, []string{"ID", "Record"}},
		"EmbedsText":  {EmbedsText, []string{"Record"}},
	} {
		got := slices.DeleteFunc(scope.Names(), func(n string) bool { return !c.holds(scope.Lookup(n).Type()) })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s holds for %q, want %q", name, got, c.want)
		}
	}
}

func TestASignatureLacksItsContextAndError(t *testing.T) {
	put := checked(t).Lookup("Put").(*types.Func)
	results, fails := Results(put)
	if params := Params(put); len(params) != 1 || params[0].Name() != "key" || len(results) != 1 || !fails {
		t.Errorf("the parameters are %v, the results %v, and fails is %t", params, results, fails)
	}
}
