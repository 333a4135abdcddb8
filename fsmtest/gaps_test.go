package fsmtest_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unique"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// The tests in this file check that a pass says what was not checked.

func wantText(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("want %q in:\n%s", text, got)
		}
	}
}

func isVirtual() bool { return time.Now().Year() == 2000 }

func inChild(part string) bool { return strings.Contains(os.Getenv("FSMTEST_CHILD"), `"`+part+`"`) }

// hookMachine is a correct machine that calls hook before each command.
type hookMachine struct {
	raft.FSM
	hook func()
}

func (m *hookMachine) Apply(l *raft.Log) any {
	m.hook()
	return m.FSM.Apply(l)
}

func hooked(hook func()) func(testing.TB) raft.FSM {
	return func(testing.TB) raft.FSM { return &hookMachine{newToy(), hook} }
}

func TestPausesThatRunOutOfTimeAreNoted(t *testing.T) {
	longtest.Require(t, "waits for the time limit")
	t.Parallel()
	never := make(chan bool) // made outside the bubble, so waiting for it stops virtual time, as a socket does
	heard := heardOf(t, fsmtest.Options{Command: toyCommand, New: hooked(func() {
		if inChild("clock") && isVirtual() {
			<-never
		}
	})})
	wantFailure(t, heard)
	wantText(t, strings.Join(heard.notes, "\n"), "with pauses between commands did not run to its end")
}

func TestPanicThatDoesNotRecurIsNoted(t *testing.T) {
	for _, part := range []string{"lists", "cluster"} {
		t.Run(part, func(t *testing.T) {
			if part == "cluster" {
				longtest.Require(t, "needs clusters")
			}
			t.Parallel()
			var applied atomic.Int64
			heard := heardOf(t, fsmtest.Options{Command: toyCommand, New: hooked(func() {
				// The 31st command of the lists is in a variant. A panic in the run without one always fails.
				if (inChild(part) || part == "lists" && !isChild()) && applied.Add(1) == 31 {
					panic("only once")
				}
			})})
			wantFailure(t, heard)
			wantText(t, strings.Join(heard.notes, "\n"), "did not recur", "only once", "-fsmtest.seed=1")
		})
	}
}

// fussyMachine panics at the command "boom".
type fussyMachine struct{ toy }

func (m *fussyMachine) Apply(l *raft.Log) any {
	if string(l.Data) == "boom" {
		panic("boom")
	}
	return m.toy.Apply(l)
}

func TestPanicBeforeRestoreIntoAUsedMachineFails(t *testing.T) {
	generated := 0
	heard := heardOf(t, fsmtest.Options{New: plain[fussyMachine], Command: func(r *rand.Rand) []byte {
		if generated++; generated == 4 { // the first list has 3 commands; the next ones fill the used machine
			return []byte("boom")
		}
		return toyCommand(r)
	}})
	wantFailure(t, heard, "Apply failed at the last command below: panic: boom")
}

func TestClusterThatDoesNotSettleIsCounted(t *testing.T) {
	longtest.Require(t, "needs clusters")
	t.Parallel()
	start := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	heard := heardOf(t, fsmtest.Options{Command: toyCommand, New: hooked(func() {
		if inChild("cluster") && isVirtual() {
			time.Sleep(time.Until(start.Add(24 * time.Hour)))
		}
	})})
	wantFailure(t, heard)
	wantText(t, heard.log, "that stalled or did not catch up")
}

// FuzzIdle is a user's target whose commands change nothing.
func FuzzIdle(f *testing.F) {
	if os.Getenv("FSMTEST_IDLE") == "" {
		f.Skip("another test runs it")
	}
	fsmtest.Fuzz(f, fsmtest.Options{New: journal(false, false), Commands: 8,
		Command: func(*rand.Rand) []byte { return nil }})
}

func TestFuzzFailsIfNothingIsCompared(t *testing.T) {
	command := exec.Command(os.Args[0], "-test.run=^FuzzIdle$")
	command.Env = append(os.Environ(), "FSMTEST_IDLE=1")
	out, _ := command.CombinedOutput()
	wantText(t, string(out), "--- FAIL: FuzzIdle", "nothing was compared")
}

// otherDriver is an SQL driver for another database than SQLite. The module judge/image/storetest has an SQLite table
// that cannot be read.
type otherDriver struct{}

func (otherDriver) Connect(context.Context) (driver.Conn, error) { return nil, errors.ErrUnsupported }
func (otherDriver) Open(string) (driver.Conn, error)             { return nil, errors.ErrUnsupported }
func (otherDriver) Driver() driver.Driver                        { return otherDriver{} }

func TestDatabaseThatCannotBeRead(t *testing.T) {
	type withDatabase struct {
		raft.FSM
		db *sql.DB
	}
	for defect, says := range map[string][]string{"": nil, "loses all": {"after Restore", "Options.State"}} {
		t.Run(defect, func(t *testing.T) {
			t.Parallel()
			heard := heardOf(t, fsmtest.Options{New: func(t testing.TB) raft.FSM {
				db := sql.OpenDB(otherDriver{})
				t.Cleanup(func() { _ = db.Close() })
				return &withDatabase{hidden(defect)(t), db}
			}})
			wantFailure(t, heard, says...)
			if defect == "" {
				wantText(t, heard.log, "seen only through snapshots and answers", "sql.DB")
			}
		})
	}
}

// peerMachine keeps a value outside its snapshot.
type peerMachine[T any] struct {
	raft.FSM
	peer T
	from func(index uint64) T
}

func (m *peerMachine[T]) Apply(l *raft.Log) any {
	m.peer = m.from(l.Index)
	return m.FSM.Apply(l)
}

func withPeer[T any](from func(uint64) T) fsmtest.Options {
	return fsmtest.Options{Command: toyCommand, New: func(testing.TB) raft.FSM {
		return &peerMachine[T]{FSM: newToy(), from: from}
	}}
}

func TestAddressesAndHandlesAreCompared(t *testing.T) {
	for name, o := range map[string]fsmtest.Options{
		"TCPAddr": withPeer(func(n uint64) net.TCPAddr { return net.TCPAddr{Port: int(n)} }),
		"UDPAddr": withPeer(func(n uint64) *net.UDPAddr { return &net.UDPAddr{Port: int(n)} }),
		"Handle":  withPeer(unique.Make[uint64]),
	} {
		t.Run(name, func(t *testing.T) { wantFailure(t, heardOf(t, o), "after Restore", "peer") })
	}
}

type auditLogger struct{ last uint64 }

func TestSummaryNamesSkippedTypesAndLengths(t *testing.T) {
	heard := heardOf(t, withPeer(func(n uint64) *auditLogger { return &auditLogger{n} }))
	wantFailure(t, heard)
	wantText(t, heard.log, "fsmtest_test.auditLogger", "the longest list had 12 commands, not 200")
}
