//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"container/list"
	"testing"
)

func TestEmptiedFields(t *testing.T) {
	type before struct {
		hook   string
		leases map[string]string
	}
	type tenant struct {
		hooks  []string
		leases map[string]string
	}
	type state struct {
		tenants map[int]*tenant
		recent  *list.List
		limit   int
	}
	type v1 struct {
		tenants map[int]*before
		recent  *list.List
	}

	old := &struct {
		tenants map[int]*before
		recent  *list.List
		limit   int
	}{recent: list.New(), limit: 3, tenants: map[int]*before{
		1: {"a", map[string]string{"prod": "ann"}}, 2: {"b", map[string]string{"test": "bob"}}, 3: {hook: "c"}}}
	old.recent.PushBack(1)
	data := save(t, old)

	for _, c := range []struct {
		name, drop, err string
		// mistake runs after a faithful copy.
		mistake func(s *state)
	}{
		{name: "copied", mistake: func(*state) {}},
		{name: "row deleted", mistake: func(s *state) { delete(s.tenants, 1) }},
		{name: "rows with data deleted", mistake: func(s *state) { delete(s.tenants, 1); delete(s.tenants, 2) }},
		{name: "empty row added", mistake: func(s *state) { s.tenants[4] = &tenant{} }},
		{name: "retyped field left empty", mistake: func(s *state) { s.tenants[1].hooks = nil }},
		{name: "cleared on purpose", drop: "tenant.leases.values@1",
			mistake: func(s *state) { s.tenants[1].leases = nil }},
		{name: "line of another migration", drop: "state.limit.values@2", mistake: func(s *state) { s.limit = 0 },
			err: `drop state.limit.values@1$`},
		{name: "line for a removed field", drop: "state.limit", mistake: func(s *state) { s.limit = 0 },
			err: `drop state.limit.values@1$`},
		{name: "sibling forgotten", mistake: func(s *state) { clear(s.tenants[1].leases); s.tenants[2].leases = nil },
			err: `^the migration leaves tenant.leases empty, although it held data \(in 2 of 2 values\): copy it.*` +
				`a method of tenant\..*//lockstep:drop tenant.leases.values@1$`},
		{name: "forgotten in one row", mistake: func(s *state) { s.tenants[2].leases = nil }, err: `in 1 of 2 values`},
		{name: "rows forgotten", mistake: func(s *state) { clear(s.tenants) }, err: `drop state.tenants.values@1$`},
		{name: "container forgotten", mistake: func(s *state) { s.recent.Init() }, err: `drop state.recent.values@1$`},
		{name: "cleared in place", mistake: func(s *state) { s.limit = 0 }, err: `drop state.limit.values@1$`},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := loadInto(migrating(func(s *state, old *v1) error {
				s.tenants = map[int]*tenant{}
				for id, t := range old.tenants {
					s.tenants[id] = &tenant{[]string{t.hook}, t.leases}
				}
				s.recent.PushBackList(old.recent)
				c.mistake(s)
				return nil
			}, c.drop), data, &state{recent: list.New(), tenants: map[int]*tenant{0: {}}})

			if c.err == "" {
				expectError(t, err, "")
			} else {
				expectMatch(t, err, c.err)
			}
		})
	}
}

// The line stays in the source, and a later version removes the field, or a nested one that is named like the suffix.
func TestEmptyingAcceptsNoOtherLoss(t *testing.T) {
	data := save(t, both(1, struct{ values int }{2}))
	next := dropping(own, "fields.b.values@1")
	expectError(t, loadInto(next, data, only(0)), "fields.b holds data")
	expectError(t, loadInto(next, data, both(0, struct{}{})), "fields.b.values holds data")
}

// The struct keeps only its name, and not its place.
func TestEmptiedFieldInAnotherContainer(t *testing.T) {
	type itemV1 item
	forget := func(s *onlyA[[]item], old *oldA[map[int]itemV1]) error {
		s.a = []item{{id: old.a[1].id}}
		return nil
	}
	expectError(t, loadInto(migrating(forget), save(t, only(map[int]item{1: {1, "a"}})), only([]item(nil))),
		"the migration leaves item.name empty")
}

func TestNestedMigrationEmptiesAField(t *testing.T) {
	data := save(t, only(map[int]item{1: {1, "a"}}))
	for want, method := range map[string]any{
		"":                       func(i *item, old *struct{ name string }) error { i.name = old.name + "!"; return nil },
		"leaves item.name empty": func(*item, *struct{ name string }) error { return nil },
		"leaves item.id empty":   func(i *item, _ *struct{}) error { *i = item{name: "b"}; return nil },
	} {
		expectError(t, loadInto(nesting(method), data, only(map[int]item(nil))), want)
	}
}

func TestRebuiltTreeIsNotEmptied(t *testing.T) {
	type node struct{ left, right *node }
	rotate := func(s *onlyA[*node], _ *struct{}) error {
		top := s.a.left
		s.a.left, top.right = nil, s.a
		s.a = top
		return nil
	}
	data := save(t, only(&node{left: &node{left: &node{}}}))
	expectError(t, loadInto(migrating(rotate), data, only((*node)(nil))), "")
}
