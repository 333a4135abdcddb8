package gopackage

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/gopackage/gosource"
)

// A variable that is taken for a metric may be reset, so it must have no room for data.
func TestVariablesOfMetrics(t *testing.T) {
	imported := &packages{own: map[string]*types.Package{}}
	check := func(path, text string) *gosource.Checked {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "", text, 0)
		if err != nil {
			t.Fatal(err)
		}
		files := []*ast.File{file}
		imported.own[path], err = (&types.Config{Importer: imported}).Check(path, fset, files, nil)
		if err != nil {
			t.Fatal(err)
		}
		return &gosource.Checked{Files: files, Types: imported.own[path]}
	}

	check("github.com/uber-go/tally/v4", `package tally
		type Counter interface{ Inc() }
		type Collector interface{ Collect() }
		type Label struct{ Name string }
		type Vector struct{ n int }
		func (*Vector) Add() {}`)
	user := check("app", `package app
		import "github.com/uber-go/tally/v4"
		type store struct{ next *store }
		func (*store) Collect() {}
		var (
			metric      tally.Counter
			metricGroup *struct{ a [2]tally.Counter; b *tally.Vector }
			mixed       struct{ a tally.Counter; n int }
			tenants     map[string]tally.Counter
			collector   tally.Collector
			label       tally.Label
			chain       store
		)`)

	s := &source{Code: &gosource.Code{Users: []*gosource.Checked{user}}}
	scope := user.Types.Scope()
	for _, name := range scope.Names() {
		library := s.metricsIn(scope.Lookup(name).Type(), 0)
		if (library != "") != strings.HasPrefix(name, "metric") {
			t.Errorf("%s has the library %q", name, library)
		}
	}
}
