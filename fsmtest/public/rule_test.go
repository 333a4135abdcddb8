package public

import (
	"database/sql"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/go-memdb"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/image"
)

// These tests read real databases by the rule of cluster fuzz, whose module does not depend on them.

var rule = &image.Rule{Package: "github.com/lockstep-raft/lockstep/fsmtest/public"}

func read(value any) *image.Image {
	m, _ := rule.Read(value)
	return m
}

func kinds(a, b *image.Image) (list []string) {
	for _, d := range image.Distinct(a, b) {
		if d.Stored {
			list = append(list, d.Kind)
		}
	}
	return list
}

type account struct{ ID, Owner string }

func accounts(t *testing.T, rows ...*account) *memdb.MemDB {
	db, err := memdb.NewMemDB(&memdb.DBSchema{Tables: map[string]*memdb.TableSchema{"accounts": {Name: "accounts",
		Indexes: map[string]*memdb.IndexSchema{
			"id":    {Name: "id", Unique: true, Indexer: &memdb.StringFieldIndex{Field: "ID"}},
			"owner": {Name: "owner", Indexer: &memdb.StringFieldIndex{Field: "Owner"}},
		}}}})
	if err != nil {
		t.Fatal(err)
	}

	txn := db.Txn(true)
	defer txn.Commit()
	for _, row := range rows {
		if err := txn.Insert("accounts", row); err != nil {
			t.Fatal(err)
		}
	}
	return db
}

func TestRuleReadsMemDB(t *testing.T) {
	full := read(accounts(t, &account{"a", "x"}))
	if got := kinds(full, read(accounts(t))); !slices.Equal(got, []string{".accounts[*]"}) {
		t.Errorf("for a lost row: got %q", got)
	}

	row := &account{"a", "y"}
	stale := accounts(t, row)
	row.Owner = "x"
	if got := kinds(full, read(stale)); len(got) == 0 || got[0] != ".accounts.index(owner)[*]" {
		t.Errorf("for a stale index: got %q", got)
	}
}

func openSQLite(t *testing.T, name string, statements ...string) *sql.DB {
	db, err := sql.Open("sqlite", name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	for _, s := range statements {
		if _, err := db.Exec(s); err != nil {
			t.Fatal(err)
		}
	}
	return db
}

const createUsers = "CREATE TABLE users (name TEXT, seen INTEGER)"

func TestRuleReadsSQLite(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	a := []*sql.DB{openSQLite(t, file, createUsers, "INSERT INTO users VALUES ('a', 1), ('b', 2)"), openSQLite(t, file)}
	b := openSQLite(t, ":memory:", createUsers, "INSERT INTO users VALUES ('b', 2), ('a', 3)", "ANALYZE")
	if got := kinds(read(a), read([]*sql.DB{b, b})); !slices.Equal(got, []string{"[*].users[*].seen"}) {
		t.Errorf("got %q", got)
	}
	if _, s := rule.Read(a); !s.SQL || s.Store || a[1].Stats().OpenConnections != 0 {
		t.Errorf("got %+v, and the pool %+v", s, a[1].Stats())
	}

	open := read(b)
	b.Close()
	if got := kinds(open, read(b)); len(got) != 1 {
		t.Errorf("for a closed database: got %q", got)
	}
}

func TestRuleLeavesABusySQLiteAlone(t *testing.T) {
	for name, c := range map[string]struct {
		file        string
		connections int
	}{
		"only connection": {file: ":memory:", connections: 1},
		"in memory":       {file: ":memory:"},
		"locked file":     {file: filepath.Join(t.TempDir(), "db") + "?_pragma=busy_timeout(600000)"},
	} {
		db := openSQLite(t, c.file, createUsers)
		db.SetMaxOpenConns(c.connections)
		conn, err := db.Conn(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.ExecContext(t.Context(), "BEGIN EXCLUSIVE"); err != nil {
			t.Fatal(err)
		}

		if m, s := rule.Read(db); !m.Unread || !s.Store || s.SQL || db.Stats().OpenConnections != 1 {
			t.Errorf("%s: got %v, %+v, and the pool %+v", name, m, s, db.Stats())
		}
		conn.Close()
	}
}
