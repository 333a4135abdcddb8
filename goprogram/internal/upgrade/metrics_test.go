package upgrade

import (
	"strings"
	"testing"
)

// A variable that is taken for a metric may be reset, so it must have no room for data.
func TestVariablesOfMetrics(t *testing.T) {
	f := newFixture(t, sample{"github.com/uber-go/tally/v4", `package tally
		type Counter interface{ Inc() }
		type Collector interface{ Collect() }
		type Label struct{ Name string }
		type Vector struct{ n int }
		func (*Vector) Add() {}`}, sample{"m", `package app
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
		)`})

	scope := f.Root.Types.Scope()
	for _, name := range scope.Names() {
		library := f.metricsIn(scope.Lookup(name).Type(), 0)
		if (library != "") != strings.HasPrefix(name, "metric") {
			t.Errorf("%s has the library %q", name, library)
		}
	}
}
