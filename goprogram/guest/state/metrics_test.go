package state

import (
	"slices"
	"sync"
	"testing"
)

// gauge stands for a library's metric. It cannot be saved once a method has given it a function.
type gauge = sync.Pool

func TestMetricsStartAgain(t *testing.T) {
	type tenant struct{ load *gauge }
	type service struct {
		rows    int
		load    *gauge
		tenants []*tenant
	}
	create := func() *service { return &service{load: new(gauge)} }
	sample := func() any { return 1 }

	var registry, requests, data int
	config := Config{Packages: own.Packages,
		Variables: []Variable{{Name: "lib.registry", Pointer: &registry, Library: true},
			{Name: "p.requests", Pointer: &requests}, {Name: "library.data", Pointer: &data}},
		Metrics: Metrics{Packages: map[string]string{"lib": "lib"}, Variables: map[string]string{"p.requests": "lib"},
			Types: map[string]string{"sync.Pool": "lib"}}}

	for _, c := range []struct {
		name, err string
		restarts  bool
		run       func(*service)
	}{
		{name: "unused", run: func(*service) {}},
		{name: "can be saved", run: func(s *service) { s.load = new(gauge) }},
		{name: "library's variable", restarts: true, run: func(*service) { registry++ }},
		{name: "user's variable", restarts: true, run: func(*service) { requests++ }},
		{name: "field", restarts: true, run: func(s *service) { s.load.New = sample }},
		{name: "nil stays nil", restarts: true, run: func(s *service) { requests++; s.load = nil }},
		{name: "other variable", err: "library.data has changed", run: func(*service) { requests++; data++ }},
		{name: "not from New", err: "tenant.load holds",
			run: func(s *service) { s.tenants = []*tenant{{load: &gauge{New: sample}}} }},
	} {
		t.Run(c.name, func(t *testing.T) {
			old, next := create(), create()
			saved := saveAfter(t, config, old, func() { old.rows = 7; c.run(old) })

			registry, requests, data = 0, 0, 0
			start := starting(config, func() any { return next })()
			expectError(t, Load(saved, func() *Baseline { return start }), c.err)
			if c.err != "" {
				return
			}

			if next.rows != 7 || (next.load == nil) != (old.load == nil) {
				t.Errorf("got %+v from %+v", next, old)
			}
			if got := slices.Contains(start.RestartedMetrics(), "lib"); got != c.restarts {
				t.Errorf("restarted: %t, want %t", got, c.restarts)
			}
		})
	}
}
