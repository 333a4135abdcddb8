//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"regexp"
	"testing"
)

type disc struct{ radius int }

func (d disc) area() int { return 3 * d.radius * d.radius }

func TestAdviceForATypeInAnInterface(t *testing.T) {
	type drawing struct{ figure figure }
	type state struct {
		byID   map[int]*drawing
		latest *drawing
		err    error
	}
	saving := own
	saving.Types = []any{(*disc)(nil)}
	shared := &drawing{disc{2}}
	data := saveFilled(t, saving, &state{byID: map[int]*drawing{1: shared}, latest: shared})

	expectMatch(t, loadInto(own, data, new(state)), `package level\. To keep the data, leave an alias[^:]*: `+
		`type disc = NEWTYPE\. [^:]*: `+regexp.QuoteMeta(`//lockstep:migrate 1 disc=discV1; `+
		`func (s *state) migrate(old *v1) error { panic("convert old") }; `+
		`type v1 struct { byID map[int]*drawing; latest *drawing }; type discV1 struct { radius int; figure }`)+"$")

	type v1 struct {
		byID   map[int]*drawing
		latest *drawing
	}
	pairing := func(oldType any) Config {
		c := migrating(func(s *state, old *v1) error {
			s.byID, s.latest = old.byID, old.latest
			s.latest.figure = square(1)
			return nil
		})
		c.Types = []any{oldType, (*square)(nil)}
		c.Migrations[0].OldTypes = map[string]any{"disc": oldType}
		return c
	}

	// The advice works as it is printed.
	type discV1 struct {
		radius int
		figure
	}
	expectError(t, loadInto(pairing((*discV1)(nil)), data, new(state)), "")

	type bare struct{ radius int }
	expectMatch(t, loadInto(pairing((*bare)(nil)), data, new(state)),
		`does not implement state.figure in the new version: give state.bare the methods of that interface$`)
}

func TestAdviceForADecorator(t *testing.T) {
	type logged struct{ figure }
	saving, loading := own, own
	saving.Types = []any{(*logged)(nil), (*disc)(nil)}
	loading.Types = []any{(*disc)(nil)}
	data := saveFilled(t, saving, only[figure](logged{disc{2}}))

	expectMatch(t, loadInto(loading, data, only[figure](nil)), `type loggedV1 struct \{ figure \}$`)
}

func TestAdviceExtendsAMigration(t *testing.T) {
	data := save(t, both(1, item{2, "a"}))
	config := migrating(func(*onlyA[string], *oldA[int]) error { return nil })
	config.Migrations[0].OldTypes = map[string]any{"disc": (*item)(nil)}
	expectMatch(t, loadInto(config, data, only("")),
		`onlyA has a migration from version 1 already, so add .*: //lockstep:migrate 1 disc=item;`)

	type item struct{ id string }
	expectMatch(t, loadInto(nesting(func(*item, *struct{ id int }) error { return nil }), data, both(0, item{})),
		`item has a migration from version 1 already, so add `)
}

func TestAdviceForAnEdit(t *testing.T) {
	type account struct{ role, plan status }
	state := only([]account{{1, 1}})
	old, next := listing("A B"), listing("X A B")
	old.Version = 4
	next.Version = 4
	data := saveFilled(t, old, state)

	expectOutcome(t, next, data, state, regexp.QuoteMeta(`: //lockstep:migrate 4; func (a *account) `+
		`migrateV4(old *struct{}) error { panic("convert role, convert plan") }. To accept the loss`))

	next.Version = 5
	next.Migrations = []Migration{{From: 4, Method: inPlace[account]}}
	expectOutcome(t, next, data, state, "account has a migration from version 4 already")
}
