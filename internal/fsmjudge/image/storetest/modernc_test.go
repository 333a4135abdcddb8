//go:build modernc

package storetest

import (
	"database/sql"
	"path/filepath"
	"testing"

	_ "modernc.org/sqlite"
)

func openModernc(t *testing.T, source, statements string) *sql.DB {
	db := must(sql.Open("sqlite", source))
	t.Cleanup(func() { db.Close() })
	must(db.Exec(statements))
	return db
}

func TestModerncIsRead(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	unused := must(sql.Open("sqlite", file))
	defer unused.Close()
	a := []*sql.DB{openModernc(t, file, create+"INSERT INTO trees VALUES ('ash', 1), ('elm', 2)"), unused}
	b := openModernc(t, ":memory:", create+"INSERT INTO trees VALUES ('elm', 2), ('ash', 3); ANALYZE")
	wantKinds(t, a, []*sql.DB{b, b}, "[*].trees[*].size")
	if pool := unused.Stats(); pool.OpenConnections != 0 {
		t.Errorf("the pool has changed: %+v", pool)
	}

	check(b.Close())
	wantKinds(t, a[:1], []*sql.DB{b}, "[*]")
}

func TestModerncIsLeftAloneWhileBusy(t *testing.T) {
	for name, c := range map[string]struct {
		file        string
		connections int
	}{
		"only connection": {file: ":memory:", connections: 1},
		"in memory":       {file: ":memory:"},
		"locked file":     {file: filepath.Join(t.TempDir(), "db") + "?_pragma=busy_timeout(600000)"},
	} {
		db := openModernc(t, c.file, create)
		db.SetMaxOpenConns(c.connections)
		conn := must(db.Conn(t.Context()))
		must(conn.ExecContext(t.Context(), "BEGIN EXCLUSIVE"))

		if m, s := rule.Read(db); !m.Unread || !s.Store || s.SQL || db.Stats().OpenConnections != 1 {
			t.Errorf("%s: got %v, %+v, and the pool %+v", name, m, s, db.Stats())
		}
		conn.Close()
	}
}
