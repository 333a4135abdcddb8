package storetest

import (
	"slices"
	"testing"

	"github.com/hashicorp/go-memdb"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

type account struct{ ID, Owner string }

func openMemDB(table, index string, rows ...*account) *memdb.MemDB {
	db := must(memdb.NewMemDB(&memdb.DBSchema{Tables: map[string]*memdb.TableSchema{table: {Name: table,
		Indexes: map[string]*memdb.IndexSchema{
			"id":  {Name: "id", Unique: true, Indexer: &memdb.StringFieldIndex{Field: "ID"}},
			index: {Name: index, Indexer: &memdb.StringFieldIndex{Field: "Owner"}},
		}}}}))

	tx := db.Txn(true)
	defer tx.Commit()
	for _, row := range rows {
		check(tx.Insert(table, row))
	}
	return db
}

func TestMemDBStaleIndex(t *testing.T) {
	for _, table := range []string{"accounts", "bank.accounts"} {
		for _, index := range []string{"owner", "owner.name", "owner.id"} {
			row := &account{"a", "y"}
			stale := openMemDB(table, index, row)
			row.Owner = "x"
			wantKinds(t, openMemDB(table, index, row), stale, "."+table+".index("+index+")[*]")
		}
	}
}

func TestMemDBTransactions(t *testing.T) {
	type bank = machine[*memdb.MemDB, *memdb.Txn]
	row := &account{"a", "x"}
	committed, m := &bank{db: openMemDB("accounts", "owner", row)}, &bank{db: openMemDB("accounts", "owner")}
	old := m.db.Txn(false)

	m.tx = m.db.Txn(true)
	wantKinds(t, m, committed, ".db.accounts[*]")
	check(m.tx.Insert("accounts", row))
	wantEqual(t, m, committed)
	m.tx.Commit()
	wantEqual(t, m, committed)

	x, _ := rule.Read(old)
	y, _ := rule.Read(m.db.Txn(false))
	if image.Distinct(x, y) == nil {
		t.Error("read transactions of two versions are equal")
	}
}

// wantPaths checks the paths that image.Differences lists, in both directions.
func wantPaths(t *testing.T, a, b any, want ...string) {
	t.Helper()
	slices.Sort(want)
	for _, pair := range [][2]any{{a, b}, {b, a}} {
		var got []string
		for _, d := range image.Differences(read(t, pair[0]), read(t, pair[1])) {
			got = append(got, d.Path)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The caller of Differences may ignore the difference of the rows, so that must neither hide an index nor recur in it.
func TestMemDBIndexesBesideADifferentRow(t *testing.T) {
	type visited struct {
		ID, Owner string
		Visits    int
	}
	open := func(rows ...*visited) *memdb.MemDB {
		db := openMemDB("accounts", "owner")
		tx := db.Txn(true)
		defer tx.Commit()
		for _, row := range rows {
			check(tx.Insert("accounts", row))
		}
		return db
	}
	const visits = `.accounts["a"].Visits`
	correct := open(&visited{ID: "a", Owner: "x", Visits: 1})

	t.Run("field", func(t *testing.T) {
		wantPaths(t, correct, open(&visited{ID: "a", Owner: "x"}), visits)
	})
	t.Run("further row", func(t *testing.T) {
		more := open(&visited{ID: "a", Owner: "x", Visits: 1}, &visited{ID: "b", Owner: "x"})
		wantPaths(t, correct, more, `.accounts["b"]`)
	})
	t.Run("no rows", func(t *testing.T) { wantPaths(t, correct, open(), ".accounts") })
	t.Run("stale key", func(t *testing.T) {
		row := &visited{ID: "a", Owner: "y"}
		stale := open(row)
		row.Owner = "x"

		wantPaths(t, correct, stale, visits, `.accounts.index(owner)["x\x00a"]`, `.accounts.index(owner)["y\x00a"]`)
		wantKinds(t, correct, stale, ".accounts[*].Visits")
	})
}
