//go:build modernc

package storetest

import (
	"database/sql"
	"path/filepath"
	"slices"
	"testing"

	_ "modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// Package fsmbuild does this in a user's test binary.
func init() { image.ExtendedResultCodes = sqlite3.Xsqlite3_extended_result_codes }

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

// eachLockedCache runs test for each kind of shared cache and of lock on it. The lock belongs to m.tx. A read that
// waits for the lock outlasts the test.
func eachLockedCache(t *testing.T, test func(t *testing.T, m *sqlMachine, source string)) {
	const pragma = "&_pragma=busy_timeout(86400000)" // it runs while the driver connects
	for kind, sourceFor := range map[string]func(t *testing.T) string{
		"memory":       func(*testing.T) string { return "file::memory:?cache=shared" },
		"named memory": func(t *testing.T) string { return "file:" + t.Name() + "?mode=memory&cache=shared" + pragma },
		"file":         func(t *testing.T) string { return sqliteFile(t) + "&cache=shared" + pragma },
	} {
		for lock, statement := range map[string]string{"table": insert, "schema": insert + "CREATE TABLE t (a)"} {
			t.Run(kind+"/"+lock, func(t *testing.T) {
				source := sourceFor(t)
				m := &sqlMachine{db: openModernc(t, source, create)}
				m.tx = must(m.db.Begin())
				defer m.tx.Rollback()
				must(m.tx.Exec(statement))
				test(t, m, source)
			})
		}
	}
}

func wantUnread(t *testing.T, machine any) {
	t.Helper()
	if m, s := rule.Read(machine); !s.Store || !slices.Equal(s.Skipped, []string{"sql.DB"}) {
		t.Errorf("got %v and %+v", m, s)
	}
}

func TestModerncSharedCacheIsReadThroughItsWriter(t *testing.T) {
	eachLockedCache(t, func(t *testing.T, m *sqlMachine, _ string) {
		type holder struct {
			idle   *sql.Conn
			writer *sqlMachine
		}
		during := read(t, m)
		check(m.tx.Commit())
		if after := read(t, m); during.Parts[0].Sum != after.Parts[0].Sum {
			t.Errorf("got %v, and after the commit %v", during, after)
		}

		// A connection that only keeps the database alive is locked out too.
		h := &holder{idle: must(m.db.Conn(t.Context())), writer: m}
		defer h.idle.Close()
		m.tx = must(m.db.Begin())
		defer m.tx.Rollback()
		must(m.tx.Exec("DELETE FROM trees; CREATE TABLE u (a)"))
		beside := read(t, h)
		check(m.tx.Commit())
		if found := image.Distinct(beside, read(t, h)); found != nil {
			t.Errorf("found %+v", found)
		}
	})
}

func TestModerncSharedCacheBehindAnUnreachedWriter(t *testing.T) {
	eachLockedCache(t, func(t *testing.T, m *sqlMachine, source string) {
		wantUnread(t, m.db)

		otherPool := must(sql.Open("sqlite", source))
		defer otherPool.Close()
		wantUnread(t, otherPool)
	})
}

func TestModerncSharedCacheLeavesConnectionsAsTheyWere(t *testing.T) {
	db := openModernc(t, "file:codes?mode=memory&cache=shared", create+insert)
	rows := must(db.Query("SELECT * FROM trees"))
	defer rows.Close()
	held := must(db.Conn(t.Context()))
	defer held.Close()
	tx := must(db.Begin())
	db.SetMaxIdleConns(3)
	must(db.Exec("SELECT 1")) // leaves an idle connection in the pool

	// Open rows lock out only writers.
	wantEqual(t, db, openModernc(t, ":memory:", create+insert))
	check(rows.Close())

	must(tx.Exec("DELETE FROM trees"))
	wantUnread(t, db)
	wantUnread(t, &machine[*sql.DB, *sql.Conn]{db, held})
	check(tx.Rollback())

	// The machine may tell errors apart by their extended codes.
	conns := []*sql.Conn{held}
	for range db.Stats().Idle {
		conn := must(db.Conn(t.Context()))
		defer conn.Close()
		conns = append(conns, conn)
	}
	for _, conn := range conns {
		_, err := conn.ExecContext(t.Context(), insert)
		if code := err.(interface{ Code() int }).Code(); code != sqlite3.SQLITE_CONSTRAINT_PRIMARYKEY {
			t.Errorf("got the code %d", code)
		}
	}
}
