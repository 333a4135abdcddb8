package upgrade

import (
	"go/ast"
	"go/parser"
	"go/token"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

func TestReadNames(t *testing.T) {
	parse := func(text string) []*ast.File {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p;"+text, 0)
		if err != nil {
			t.Fatal(err)
		}
		return []*ast.File{file}
	}

	const common = "var key int; func init() { key = random() }; func get() int { return key };"
	user := &gosource.Checked{Listed: &gosource.Listed{ImportPath: "app"},
		Files: parse("func f(key int) { lib.Used(key) }")}
	for code, want := range map[string]bool{
		"func Unused() int { return get() }":              false,
		"func Used() int { return get() }":                true,
		"func Used() { table[key] = 1 }":                  true,
		"func (T) String() string { return text(get()) }": true,
		"var derived = key + 1":                           true,
		"func init() { register(get) }":                   true,
	} {
		lib := &parsedLibrary{Listed: &gosource.Listed{ImportPath: "lib"}, files: parse(common + code)}
		names := findReadNames([]*gosource.Checked{user}, []*parsedLibrary{lib})
		if got := names.read[nameKeyOf("lib", "key")]; got != want {
			t.Errorf("%s: key is read: %t, want %t", code, got, want)
		}
	}
}

func TestRistrettoServesOnlyBadger(t *testing.T) {
	const cache, badger = "github.com/dgraph-io/ristretto/v2", "github.com/dgraph-io/badger/v4"
	z := &gosource.Listed{ImportPath: cache + "/z"}
	for imported, want := range map[string]bool{badger: true, cache: false, z.ImportPath: false} {
		all := []*gosource.Listed{z, {ImportPath: cache, Imports: []string{z.ImportPath}},
			{ImportPath: badger, Imports: []string{cache}}, {ImportPath: "app", Imports: []string{imported}}}
		s := &Source{Code: &gosource.Code{All: all}}
		if got := s.servesOnlyBadger(z); got != want {
			t.Errorf("with an import of %s: got %t, want %t", imported, got, want)
		}
	}
}
