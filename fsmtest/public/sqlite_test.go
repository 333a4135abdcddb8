package public

import (
	"database/sql"
	"encoding/json"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	_ "modernc.org/sqlite"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// sqliteMachine has its state in an SQLite database in memory, which its one connection holds.
type sqliteMachine struct{ db *sql.DB }

func newSQLite(t testing.TB) raft.FSM {
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		t.Fatal(err)
	}
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { _ = db.Close() })
	if _, err := db.Exec("CREATE TABLE records (key TEXT PRIMARY KEY, value TEXT, at INTEGER)"); err != nil {
		t.Fatal(err)
	}
	return &sqliteMachine{db}
}

func (m *sqliteMachine) Apply(l *raft.Log) any {
	r, remove := parse(l)
	if remove {
		_, err := m.db.Exec("DELETE FROM records WHERE key = ?", r.Key)
		return err
	}
	return m.insert(r)
}

func (m *sqliteMachine) insert(r record) error {
	_, err := m.db.Exec("INSERT OR REPLACE INTO records VALUES (?, ?, ?)", r.Key, r.Value, r.Index)
	return err
}

func (m *sqliteMachine) Snapshot() (raft.FSMSnapshot, error) {
	rows, err := m.db.Query("SELECT key, value, at FROM records ORDER BY key")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var all []record
	for rows.Next() {
		var r record
		if err := rows.Scan(&r.Key, &r.Value, &r.Index); err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	text, err := json.Marshal(all)
	return bytesOf(text), err
}

func (m *sqliteMachine) Restore(from io.ReadCloser) error {
	var all []record
	if err := json.NewDecoder(from).Decode(&all); err != nil {
		return err
	}
	if _, err := m.db.Exec("DELETE FROM records"); err != nil {
		return err
	}
	for _, r := range all {
		if err := m.insert(r); err != nil {
			return err
		}
	}
	return nil
}

// withUnreadableTable returns an SQLite machine that also has a virtual table whose module is missing.
func withUnreadableTable(t testing.TB) raft.FSM {
	m := newSQLite(t)
	_, err := m.(*sqliteMachine).db.Exec(`PRAGMA writable_schema = ON;
		INSERT INTO sqlite_master VALUES ('table', 'counts', 'counts', 0, 'CREATE VIRTUAL TABLE counts USING missing(n)');
		PRAGMA writable_schema = RESET`)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestTableThatCannotBeRead(t *testing.T) {
	for name, loads := range map[string]bool{"correct": true, "Restore loses a file": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			heard := &recorder{TB: t}
			fsmtest.Run(heard, fsmtest.Options{Command: command, Seeds: 2, Commands: 200,
				New: func(t testing.TB) raft.FSM {
					return &journalled{withUnreadableTable(t), filepath.Join(t.TempDir(), "journal"), true, loads}
				}})

			if heard.Failed() == loads || (!loads && !heard.says("after Restore")) {
				t.Errorf("failures: %q", heard.failures)
			}
			if !strings.Contains(heard.log, `table "counts"`) || !strings.Contains(heard.log, "no such module") {
				t.Errorf("no note names the table and the error:\n%s", heard.log)
			}
		})
	}
}
