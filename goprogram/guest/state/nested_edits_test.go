//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"container/heap"
	"sync"
	"testing"
)

func TestNestedMigrationOfConstants(t *testing.T) {
	type account struct {
		id   int
		role status
	}
	type old = struct{ role status }
	const refused = `^refused: account.role holds .*B was 1 and is now 2`

	for name, state := range map[string]any{
		"slice": only([]account{{1, 1}, {2, 1}}),
		"map":   only(map[int]account{1: {1, 1}}),
		"key":   only(map[account]int{{1, 1}: 1}),
	} {
		t.Run(name, func(t *testing.T) {
			data, next := saveFilled(t, listing("A B"), state), listing("X A B")
			copying := func(a *account, old *old) error { a.role = old.role; return nil }
			converting := func(a *account, old *old) error { a.role = old.role + 1; return nil }

			expectOutcome(t, withMigration(next, copying), data, state, refused)
			expectOutcome(t, withMigration(next, converting), data, state, silent)
			expectOutcome(t, withMigration(listing("A B C"), copying), data, state, silent)
		})
	}
}

func TestNestedMigrationCopiesAContainer(t *testing.T) {
	type tenant struct{ queue itemHeap }
	scale := func(by int) any { return func(i *item, _ *struct{}) error { i.id *= by; return nil } }
	copying := func(t *tenant, old *struct{ queue itemHeap }) error { t.queue = old.queue; return nil }
	repairing := func(t *tenant, old *struct{ queue itemHeap }) error {
		t.queue = old.queue
		heap.Init(&t.queue)
		return nil
	}

	state := only([]tenant{{itemHeap{{id: 1}, {id: 2}, {id: 3}}}})
	data := save(t, state)
	expectOutcome(t, nesting(scale(-1), copying), data, state, "^refused: tenant.queue was in order")
	expectOutcome(t, nesting(scale(-1), repairing), data, state, silent)
	expectOutcome(t, nesting(scale(10), copying), data, state, silent)
}

// These values enter their containers only after their migrations.
func TestConstantsOfPostponedEntries(t *testing.T) {
	type account struct{ role status }
	synced := new(sync.Map)
	synced.Store("a", account{1})

	old, next := listing("A B"), listing("X A B")
	old.Types = []any{(*account)(nil)}
	next.Types = old.Types
	converting := func(a *account, _ *struct{}) error { a.role++; return nil }
	for _, state := range []any{only(map[account]int{{1}: 1}), only(synced)} {
		data := saveFilled(t, old, state)
		expectOutcome(t, withMigration(next, inPlace[account]), data, state, "^refused: account.role holds")
		expectOutcome(t, withMigration(next, converting), data, state, silent)
	}
}
