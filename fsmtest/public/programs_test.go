package public

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// recorder is a fake test that records failures instead of failing.
type recorder struct {
	testing.TB
	failures []string
	log      string
}

func (r *recorder) Helper()                         {}
func (r *recorder) Log(args ...any)                 { r.log += fmt.Sprintln(args...) }
func (r *recorder) Logf(format string, args ...any) { r.Log(fmt.Sprintf(format, args...)) }
func (r *recorder) Failed() bool                    { return len(r.failures) > 0 }
func (r *recorder) Error(args ...any)               { r.failures = append(r.failures, fmt.Sprint(args...)) }
func (r *recorder) says(text string) bool {
	return strings.Contains(strings.Join(r.failures, "\n"), text)
}

// forgetful loses all records but those that are set later.
type forgetful struct{ raft.FSM }

func (f forgetful) Apply(l *raft.Log) any {
	f.FSM.Apply(l)
	return nil
}

func (f forgetful) Restore(from io.ReadCloser) error {
	if err := f.FSM.Restore(from); err != nil {
		return err
	}
	for i := range 150 {
		f.FSM.Apply(&raft.Log{Data: fmt.Appendf(nil, "delete k%03d", i)})
	}
	return nil
}

// TestDatabasesAreLookedInto: data missing from a database after Restore is found, although no response shows it.
func TestDatabasesAreLookedInto(t *testing.T) {
	for name, machine := range machines {
		t.Run(name, func(t *testing.T) {
			heard := &recorder{TB: t}
			fsmtest.Run(heard, fsmtest.Options{
				New:     func(t testing.TB) raft.FSM { return forgetful{machine(t)} },
				Command: command,
			})
			if !heard.says("after Restore, the machine differs") {
				t.Errorf("a lost record was not seen: %s", heard.failures)
			}
		})
	}
}

func TestIgnoreNamesRowsOfDatabases(t *testing.T) {
	for name, pattern := range map[string]string{
		"go-memdb, radix tree": "FSM.db.records[*]",
		"bbolt":                `FSM.db["records"][*]`,
		"SQLite in memory":     "FSM.db.records[*]",
	} {
		t.Run(name, func(t *testing.T) {
			heard := &recorder{TB: t}
			fsmtest.Run(heard, fsmtest.Options{
				New:     func(t testing.TB) raft.FSM { return forgetful{machines[name](t)} },
				Command: command, Seeds: 2, Ignore: []string{pattern},
			})
			if heard.says("FSM.db") || strings.Contains(heard.log, "has matched nothing") {
				t.Errorf("failures: %s\nlog: %s", heard.failures, heard.log)
			}
		})
	}
}

// TestRaftsOwnMachine: raft.MockFSM, with which hashicorp/raft tests itself, keeps Log.Data.
func TestRaftsOwnMachine(t *testing.T) {
	heard := &recorder{TB: t}
	fsmtest.Run(heard, fsmtest.Options{New: func(testing.TB) raft.FSM { return &raft.MockFSM{} }, Command: command})
	if !heard.says("keeps Log.Data") {
		t.Errorf("no report says so: %s", heard.failures)
	}
}
