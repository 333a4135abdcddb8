package storetest

import (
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
