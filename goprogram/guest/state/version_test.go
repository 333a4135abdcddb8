//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"bytes"
	"testing"
)

// unscoped returns a saved state as a module of release 0.6.0 would have saved it.
func unscoped(data []byte) []byte {
	l := newLoader(data, maxMemory)
	l.readPrelude()
	whole := appendText(nil, l.ties.annex.String())
	l.ties.annex.scoped = false
	return bytes.Replace(data, whole, appendText(nil, l.ties.annex.String()), 1)
}

func TestImportedVersionSkipsNoMigration(t *testing.T) {
	const refusal = "in m/users, so the migration from version 1 would not run. To run it, mark it " +
		"//lockstep:migrate 2, and write //lockstep:version 3"

	// All have version 2.
	independent := migrating(func(*onlyA[int], *oldA[int]) error { panic("the migration has run") })
	ofHelper := independent
	ofHelper.VersionSource = "m/users"
	ofService := ofHelper
	ofService.VersionSharedWith = "m/users"
	first := ofService
	first.Migrations = nil
	undoing := first
	undoing.Migrations = []Migration{{From: 3, Method: independent.Migrations[0].Method}}

	for _, c := range []struct {
		name                 string
		old, next            Config
		released, sameSource bool
		want                 string
	}{
		{name: "new migration", old: first, next: ofService, want: refusal},
		{name: "new migration, and the import is gone", old: first, next: independent, want: refusal},
		{name: "migration from a later version", old: first, next: undoing},
		{name: "known migration", old: ofService, next: ofService},
		{name: "released, new migration", old: first, next: ofService, released: true, want: refusal},
		{name: "released, no migration", old: first, next: first, released: true},
		{name: "released, same source", old: ofService, next: ofService, released: true, sameSource: true},
		{name: "released, no other service", old: ofHelper, next: ofHelper, released: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.old.Build = "old at some address"
			data := saveAfter(t, c.old, only(1), func() {})
			if c.released {
				data = unscoped(data)
			}

			c.next.Source = "edited"
			if c.sameSource {
				c.next.Source = "old"
			}
			expectError(t, loadInto(c.next, data, only(0)), c.want)
		})
	}
}

// A state of release 0.6.0 does not list its module's migrations, so only their structs show which have run.
func TestOutdatedMigrationHasRun(t *testing.T) {
	type job struct{ title string }
	type state = onlyA[[]*job]
	type sameJob struct{ title string }
	type renamedJob struct{ name string }
	type retypedJob struct{ title int }

	fitting := func(*state, *oldA[[]*sameJob]) error { return nil }
	renamed := func(*state, *struct{ b int }) error { return nil }
	const hasRun, isNew = "passed: .*from version 2 does not fit", "refused: .*from version 2 would not run"

	for _, c := range []struct {
		name          string
		first, second any
		listed        bool // the state is of a later release
		want          string
	}{
		{name: "renamed field", second: renamed, want: hasRun},
		{name: "retyped field", second: func(*state, *oldA[string]) error { return nil }, want: hasRun},
		{name: "renamed inner field", second: func(*state, *oldA[[]*renamedJob]) error { return nil }, want: hasRun},
		{name: "retyped inner field", second: func(*state, *oldA[[]*retypedJob]) error { return nil }, want: hasRun},
		{name: "before one that has run", first: fitting, second: renamed, want: hasRun},
		{name: "same fields", second: fitting, want: isNew},
		{name: "no fields", second: func(*state, *struct{}) error { return nil }, want: isNew},
		{name: "after one that has run", first: renamed, second: fitting, want: isNew},
		{name: "not in the state's list", second: renamed, listed: true, want: isNew},
	} {
		t.Run(c.name, func(t *testing.T) {
			config := own
			config.Version = 3
			config.VersionSource = "m/users"
			config.VersionSharedWith = "m/users"
			data := saveFilled(t, config, &state{a: []*job{{"a"}}})
			if !c.listed {
				data = unscoped(data)
			}

			config.Migrations = []Migration{{From: 2, Method: c.second}}
			if c.first != nil {
				config.Migrations = append(config.Migrations, Migration{From: 1, Method: c.first})
			}
			expectOutcome(t, config, data, new(state), c.want)
		})
	}
}

// A new migration may read the old values into a type that has got a field since.
func TestNewMigrationWithGrownTypeIsRefused(t *testing.T) {
	type job struct{ title string }
	type grownJob struct{ title, owner string }

	config := own
	config.Version = 2
	config.VersionSharedWith = "m/users"
	data := unscoped(saveFilled(t, config, only([]job{{"a"}})))

	config = withMigration(config, func(*onlyA[[]grownJob], *oldA[[]grownJob]) error { return nil })
	expectOutcome(t, config, data, new(onlyA[[]grownJob]), "refused: .*would not run")
}
