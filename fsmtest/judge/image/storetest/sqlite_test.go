package storetest

import (
	"database/sql"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	_ "github.com/mattn/go-sqlite3"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

const (
	create = "CREATE TABLE trees (name TEXT PRIMARY KEY, size INTEGER);"
	insert = "INSERT INTO trees VALUES ('oak', 3);"
)

func sqliteFile(t *testing.T) string { return "file:" + filepath.Join(t.TempDir(), "db") + "?_sync=0" }

func openSQLite(t *testing.T, source, statements string) *sql.DB {
	db := must(sql.Open("sqlite3", source))
	t.Cleanup(func() { db.Close() })
	_, err := db.Exec(statements)
	if err != nil && strings.Contains(err.Error(), "no such module: fts5") {
		t.Skip("needs the build tag sqlite_fts5")
	}
	check(err)
	return db
}

func TestSQLiteComparesWhatQueriesTell(t *testing.T) {
	const (
		serial = "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT);"
		dated  = "CREATE TABLE t (at DATETIME); INSERT INTO t VALUES "
		fts4   = "CREATE VIRTUAL TABLE t USING fts4(body);"
		fts5   = "CREATE VIRTUAL TABLE t USING fts5(body);"
		apart  = "INSERT INTO t VALUES ('red fox'); INSERT INTO t VALUES ('red hen');"
		atOnce = "INSERT INTO t VALUES ('red fox'), ('red hen');"
	)
	for name, c := range map[string]struct{ both, a, b, want string }{
		"lost row":       {both: create, a: insert, want: ".trees[*]"},
		"statistics":     {both: create + insert, a: "ANALYZE"},
		"temporary":      {a: "CREATE TEMP TABLE t (a); INSERT INTO t VALUES (1)"}, // a limit that the manual states
		"user_version":   {a: "PRAGMA user_version = 2", want: ".pragma_user_version"},
		"application_id": {a: "PRAGMA application_id = 2", want: ".pragma_application_id"},

		"renamed table": {a: "CREATE TABLE `t` (a UNIQUE); CREATE INDEX i ON [t] (a)",
			b: "CREATE TABLE u (a UNIQUE); CREATE INDEX i ON u (a); ALTER TABLE u RENAME TO t"},
		"lost key": {a: "CREATE TABLE t (a INTEGER PRIMARY KEY)", b: "CREATE TABLE t (a INTEGER)",
			want: ".sqlite_master[*].sql"},
		"quotes in a string": {a: `CREATE TABLE t (a CHECK (a != '"x"'))`, b: "CREATE TABLE t (a CHECK (a != 'x'))",
			want: ".sqlite_master[*].sql"},
		"quoted default": {a: `CREATE TABLE t (a DEFAULT "null")`, b: "CREATE TABLE t (a DEFAULT null)",
			want: ".sqlite_master[*].sql"},

		"sequence of 0":    {both: serial, a: "INSERT INTO sqlite_sequence VALUES ('t', 0)"},
		"dropped sequence": {a: serial + "DROP TABLE t"},
		"lost sequence":    {both: serial, a: "INSERT INTO t VALUES (5); DELETE FROM t", want: ".sqlite_sequence[*]"},

		"equal dates":    {both: dated, a: "('2020-01-02'), (NULL), (7)", b: "(7), (NULL), ('2020-01-02')"},
		"respelled date": {both: dated, a: "('2020-01-02')", b: "('2020-01-02 00:00:00+00:00')", want: ".t[*].at"},
		"invalid dates":  {both: dated, a: "('soon')", b: "('never')", want: ".t[*].at"},
		"flags": {both: "CREATE TABLE t (b BOOLEAN); INSERT INTO t VALUES ", a: "(1)", b: "(2)",
			want: ".t[*].b"},

		"segments of FTS4": {both: fts4, a: apart, b: atOnce},
		"segments of FTS5": {both: fts5, a: apart, b: atOnce},
		"lost document":    {both: fts5, a: apart, want: ".t[*]"},
		"other docid": {both: fts4 + "INSERT INTO t (docid, body) VALUES ", a: "(1, 'a')", b: "(2, 'a')",
			want: ".t[*].rowid"},
		"index not rebuilt": {both: create + insert + "CREATE VIRTUAL TABLE t USING fts5(name, content=trees);",
			a: "INSERT INTO t (t) VALUES ('rebuild')", want: ".t_docsize[*]"},
		"other rowid of indexed content": {
			both: create + insert + "CREATE VIRTUAL TABLE t USING fts5(name, content=trees);",
			a:    "INSERT INTO t (t) VALUES ('rebuild')",
			b:    "UPDATE trees SET rowid = 2; INSERT INTO t (t) VALUES ('rebuild')", want: ".t_docsize[*].id"},
		"named like a shadow": {both: fts4 + "CREATE TABLE t_data (a);", a: "INSERT INTO t_data VALUES (1)",
			want: ".t_data[*]"},
		"nodes of an R-tree": {both: "CREATE VIRTUAL TABLE t USING rtree(id, low, high); INSERT INTO t VALUES ",
			a: "(1, 0, 1), (2, 3, 4)", b: "(2, 3, 4), (1, 0, 1)"},
	} {
		t.Run(name, func(t *testing.T) {
			wantKinds(t, openSQLite(t, ":memory:", c.both+c.a), openSQLite(t, ":memory:", c.both+c.b), c.want)
		})
	}
}

func TestSQLiteDateKeepsItsInstant(t *testing.T) {
	const dated = "CREATE TABLE t (at DATE); INSERT INTO t VALUES "
	a := openSQLite(t, ":memory:", dated+"('2020-01-02')")
	b := openSQLite(t, ":memory:", dated+"('2020-01-02 00:00')")
	if d := wantKinds(t, a, b, ".t[*].at")[0]; d.Before.Instant() != "2020-01-02T00:00:00Z" {
		t.Errorf("got %s", d.Before.Instant())
	}
}

type sqlMachine = machine[*sql.DB, *sql.Tx]

func TestSQLiteIsReadThroughATransaction(t *testing.T) {
	committed := &sqlMachine{db: openSQLite(t, ":memory:", create+insert)}
	for _, limit := range []int{0, 1} {
		for _, source := range []string{":memory:", sqliteFile(t), sqliteFile(t) + "&_journal=WAL"} {
			m := &sqlMachine{db: openSQLite(t, source, create)}
			m.db.SetMaxOpenConns(limit)
			m.tx = must(m.db.Begin())
			wantKinds(t, m, committed, ".db.trees[*]")
			must(m.tx.Exec(insert))
			wantEqual(t, m, committed)
			check(m.tx.Commit())
			wantEqual(t, m, committed)
		}
	}
}

func TestSQLiteIdleTransactionTakesNoLock(t *testing.T) {
	for _, journal := range []string{"DELETE", "PERSIST"} {
		m := &sqlMachine{db: openSQLite(t, sqliteFile(t)+"&_timeout=0&_journal="+journal, create)}
		m.tx = must(m.db.Begin())
		defer m.tx.Rollback()
		read(t, m)
		if _, err := m.db.Exec(insert); err != nil {
			t.Errorf("%s: %v", journal, err)
		}
	}
}

// A read that waits for the lock outlasts the test.
func TestSQLiteExclusiveLock(t *testing.T) {
	for _, option := range []string{"&_txlock=exclusive", "&_locking=EXCLUSIVE&_journal=WAL"} {
		m := &sqlMachine{db: openSQLite(t, sqliteFile(t)+"&_busy_timeout=86400000"+option, create)}
		m.tx = must(m.db.Begin())
		read(t, m)
		check(m.tx.Commit())
	}
}

func TestSQLiteWriterBesideAHeldConnection(t *testing.T) {
	const further = "CREATE TABLE t (a);"
	for name, c := range map[string]struct{ source, onHeld string }{
		"shared memory":    {"file:held?mode=memory&cache=shared", insert + "DELETE FROM trees"},
		"unused":           {sqliteFile(t) + "&_txlock=immediate", ""},
		"idle transaction": {sqliteFile(t) + "&_txlock=immediate", insert + "DELETE FROM trees; BEGIN"},
		"reader":           {sqliteFile(t) + "&_journal=WAL", insert + "DELETE FROM trees; BEGIN; SELECT * FROM trees"},
	} {
		t.Run(name, func(t *testing.T) {
			type holder struct {
				held *sql.Conn
				db   *sql.DB
				tx   *sql.Tx
			}
			m := &holder{db: openSQLite(t, c.source, create)}
			m.held = must(m.db.Conn(t.Context()))
			defer m.held.Close()
			must(m.held.ExecContext(t.Context(), c.onHeld))
			m.tx = must(m.db.Begin())
			defer m.tx.Rollback()

			committed := &holder{db: openSQLite(t, ":memory:", create)}
			for _, statement := range []string{"", insert, further} {
				must(m.tx.Exec(statement))
				must(committed.db.Exec(statement))
				wantEqual(t, m, committed)
			}
			check(m.tx.Commit())
			wantEqual(t, m, committed)
		})
	}
}

func TestSQLiteTwoTransactionsInMemory(t *testing.T) {
	db := openSQLite(t, "file:two?mode=memory&cache=shared", create)
	m := &machine[*sql.DB, [2]*sql.Tx]{db: db}
	for i := range m.tx {
		m.tx[i] = must(db.Begin())
		defer m.tx[i].Rollback()
	}
	must(m.tx[1].Exec(insert))
	wantPending(t, m, "sql.Tx")
}

func TestSQLiteFirstSequenceIsANewTable(t *testing.T) {
	const serial = "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES (1)"
	older, newer := openSQLite(t, ":memory:", create), openSQLite(t, ":memory:", create+serial)
	wantKinds(t, older, newer, ".sqlite_master[*] .sqlite_sequence .t")
	for _, d := range image.SharedDifferences(read(t, older), read(t, newer)) {
		if !strings.HasPrefix(d.Kind, ".sqlite_master") {
			t.Errorf("the versions differ in %s", d.Path)
		}
	}
}

func TestSQLiteReaderBesideAWriter(t *testing.T) {
	source := sqliteFile(t) + "&_journal=WAL"
	writer := &sqlMachine{db: openSQLite(t, source, create)}
	reader := &sqlMachine{db: openSQLite(t, source+"&mode=ro", "")}
	committed := &sqlMachine{db: openSQLite(t, ":memory:", create+insert)}

	reader.tx = must(reader.db.Begin())
	defer reader.tx.Rollback()
	check(reader.tx.QueryRow("SELECT count(*) FROM trees").Scan(new(int)))
	writer.tx = must(writer.db.Begin())
	must(writer.tx.Exec(insert))
	wantEqual(t, []any{reader, writer}, []any{committed, committed})

	check(writer.tx.Commit())
	wantEqual(t, reader, committed)
}

func TestSQLiteHeldConnections(t *testing.T) {
	m := &machine[*sql.DB, [2]*sql.Conn]{db: openSQLite(t, sqliteFile(t), create)}
	for i := range m.tx {
		m.tx[i] = must(m.db.Conn(t.Context()))
		defer m.tx[i].Close()
		must(m.tx[i].ExecContext(t.Context(), insert+"DELETE FROM trees"))
	}
	read(t, m)

	must(m.tx[1].ExecContext(t.Context(), "BEGIN;"+insert))
	during := read(t, m)
	must(m.tx[1].ExecContext(t.Context(), "COMMIT"))
	if after := read(t, m); during.Sum != after.Sum {
		t.Errorf("got %v, and after the commit %v", during, after)
	}
}

func TestSQLiteBehindAnUnreachedTransaction(t *testing.T) {
	db := openSQLite(t, ":memory:", create)
	defer must(db.Begin()).Rollback()
	m, s := rule.Read(db)
	if !m.Unread || !slices.Equal(s.Skipped, []string{"sql.DB"}) || db.Stats().OpenConnections != 1 {
		t.Errorf("got %v, %+v, and the pool %+v", m, s, db.Stats())
	}
}
