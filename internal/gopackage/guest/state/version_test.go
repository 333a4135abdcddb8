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
