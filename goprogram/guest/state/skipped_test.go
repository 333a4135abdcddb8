//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import "testing"

// scaled has a migration from version 1 that fits any state.
type scaled[T any] struct{ value T }

func (*scaled[T]) LockstepMigration(from int) any {
	if from != 1 {
		return nil
	}
	return func(*scaled[T], *struct{}) error { return nil }
}

func inPlace[T any](*T, *struct{}) error { return nil }

func TestLateMigrationReplacesAnother(t *testing.T) {
	type account struct{ id int }
	type customer struct{ id int }
	type state = fields[account, item]
	data := saveAfter(t, nesting(inPlace[account]), new(state), func() {})

	expectError(t, loadInto(nesting(inPlace[item]), data, new(state)), "the migration of item from version 1 would not")
	expectError(t, loadInto(nesting(inPlace[state]), data, new(state)), "the migration of fields from version 1")
	expectError(t, loadInto(nesting(inPlace[account]), data, new(state)), "")
	expectError(t, loadInto(nesting(inPlace[customer]), data, new(fields[customer, item])), "")
}

func TestLateMigrationOfAGenericType(t *testing.T) {
	type state = fields[scaled[int], item]
	before, with := nesting(inPlace[item]), nesting(inPlace[item], nil)

	expectError(t, loadInto(with, saveAfter(t, before, new(state), func() {}), new(state)),
		"the migration of scaled from version 1 would not run")
	expectError(t, loadInto(with, saveAfter(t, with, new(state), func() {}), new(state)), "")
}
