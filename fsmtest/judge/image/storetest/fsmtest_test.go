package storetest

import (
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/tidwall/buntdb"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// counter has a database that no command changes. Its count is in a closure, so only snapshots show it.
type counter struct {
	db    any
	count func() *int
	// format is the count's format in a snapshot.
	format string
	// forgets makes Restore lose the count.
	forgets bool
}

func (m *counter) Apply(*raft.Log) any {
	*m.count()++
	return nil
}

func (m *counter) Snapshot() (raft.FSMSnapshot, error) {
	return textSnapshot(fmt.Sprintf(m.format, *m.count())), nil
}

func (m *counter) Restore(from io.ReadCloser) error {
	_, err := fmt.Fscanf(from, "%d", m.count())
	if m.forgets {
		*m.count() = 0
	}
	return err
}

type textSnapshot string

func (s textSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := io.WriteString(sink, string(s)); err != nil {
		return err
	}
	return sink.Close()
}

func (textSnapshot) Release() {}

// recorder collects the messages of fsmtest.
type recorder struct {
	testing.TB
	failures, log string
}

func (r *recorder) Failed() bool                    { return r.failures != "" }
func (r *recorder) Error(args ...any)               { r.failures += fmt.Sprintln(args...) }
func (r *recorder) Log(args ...any)                 { r.log += fmt.Sprintln(args...) }
func (r *recorder) Logf(format string, args ...any) { r.Log(fmt.Sprintf(format, args...)) }

// testCounter runs fsmtest on copies of a counter, checks that it fails only if that forgets, and returns its log.
func testCounter(t *testing.T, template counter) string {
	t.Helper()
	r := &recorder{TB: t}
	fsmtest.Run(r, fsmtest.Options{
		New: func(testing.TB) raft.FSM {
			m, count := template, 0
			m.count = func() *int { return &count }
			return &m
		},
		Command:  func(*rand.Rand) []byte { return []byte("add") },
		Seeds:    2,
		Commands: 200,
	})

	if r.Failed() != template.forgets || (r.Failed() && !strings.Contains(r.failures, "after Restore")) {
		t.Errorf("format %q, forgets %t: got the failures %q", template.format, template.forgets, r.failures)
	}
	return r.log
}

// The snapshots differ by no page, or by a few bytes. Only a file of bbolt or SQLite is excused for that.
func TestStateBesideAStoreWithoutPages(t *testing.T) {
	for name, db := range map[string]io.Closer{
		"Badger": openBadger(),
		"pebble": openPebble(),
		"BuntDB": must(buntdb.Open(filepath.Join(t.TempDir(), "db"))),
	} {
		t.Run(name, func(t *testing.T) {
			defer db.Close()
			testCounter(t, counter{db: db, format: "%d"})
			testCounter(t, counter{db: db, format: "%08d", forgets: true})
			testCounter(t, counter{db: db, format: "%d", forgets: true})
		})
	}
}

func TestTableThatCannotBeRead(t *testing.T) {
	db := openSQLite(t, sqliteFile(t), create+`PRAGMA writable_schema = ON;
		INSERT INTO sqlite_master VALUES ('table', 'counts', 'counts', 0, 'CREATE VIRTUAL TABLE counts USING missing(n)');
		PRAGMA writable_schema = RESET`)

	// Beside SQLite, only a clear difference in the snapshots' lengths counts, so the count is also the width.
	format := strings.Repeat("%[1]*[1]d ", 20)
	for _, forgets := range []bool{false, true} {
		log := testCounter(t, counter{db: db, format: format, forgets: forgets})
		if !strings.Contains(log, `table "counts"`) || !strings.Contains(log, "no such module") {
			t.Errorf("no note names the table and the error:\n%s", log)
		}
		if strings.Contains(log, `table "trees"`) {
			t.Errorf("a note names a readable table:\n%s", log)
		}
	}
}
