package storetest

import (
	"slices"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// total is a machine that adds up bytes in a merge operator.
type total struct {
	db       *badger.DB
	operator *badger.MergeOperator
}

func newTotal(t *testing.T, operands ...byte) *total {
	db := openBadger()
	m := &total{db, db.GetMergeOperator(key, func(a, b []byte) []byte { return []byte{a[0] + b[0]} }, time.Hour)}
	t.Cleanup(func() {
		m.operator.Stop()
		db.Close()
	})

	for _, n := range operands {
		check(m.operator.Add([]byte{n}))
	}
	return m
}

func (m *total) set(e *badger.Entry) *total {
	check(m.db.Update(func(tx *badger.Txn) error { return tx.SetEntry(e) }))
	return m
}

func TestBadgerMergeOperatorGivesTheValue(t *testing.T) {
	five := func() *badger.Entry { return badger.NewEntry(key, []byte{5}) }
	for name, c := range map[string]struct {
		other *total
		want  string
	}{
		"other operands":                {other: newTotal(t, 4, 1)},
		"restored":                      {other: newTotal(t).set(five())},
		"earlier operands discarded":    {other: newTotal(t, 9).set(five().WithDiscard())},
		"earlier operands left":         {other: newTotal(t, 9).set(five()), want: ".db[*]"},
		"only the last operand is kept": {other: newTotal(t, 3), want: ".db[*]"},
	} {
		t.Run(name, func(t *testing.T) { wantKinds(t, newTotal(t, 2, 3), c.other, c.want) })
	}
}

func TestBadgerMergeOperatorBesideATransaction(t *testing.T) {
	type holder = machine[*total, *badger.Txn]
	m := &holder{db: newTotal(t, 2, 3)}
	m.tx = m.db.db.NewTransaction(true)
	defer m.tx.Discard()
	check(m.tx.Set(other, value))
	wantEqual(t, m, &holder{db: newTotal(t, 5).set(badger.NewEntry(other, value))})
}

func TestBadgerOperandsWithoutTheirOperatorAreNamed(t *testing.T) {
	merged, s := rule.Read(newTotal(t, 2, 3).db)
	if !s.Store || !slices.Equal(s.Skipped, []string{"the values of Badger's merge operators"}) {
		t.Errorf("got %+v", s)
	}

	restored := newTotal(t).set(badger.NewEntry(key, []byte{5})).set(badger.NewEntry(other, value))
	if found := image.Distinct(merged, read(t, restored.db)); len(found) != 1 || found[0].Path != `["other"]` {
		t.Errorf("found %+v, want only the further row", found)
	}
}
