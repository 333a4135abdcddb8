package fsmtest_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// lateMachine calls write at the end of each Apply.
type lateMachine struct {
	toy
	write        func(*lateMachine)
	snapshotTime time.Duration // how long Snapshot takes after more than one command
}

func (m *lateMachine) Apply(l *raft.Log) any {
	defer m.write(m)
	return m.toy.Apply(l)
}

func (m *lateMachine) Snapshot() (raft.FSMSnapshot, error) {
	if m.state.Applied > 1 {
		time.Sleep(m.snapshotTime)
	}
	return m.toy.Snapshot()
}

// setLater changes the state from a goroutine.
func (m *lateMachine) setLater(value string) {
	go func() {
		time.Sleep(100 * time.Microsecond)
		m.set("seen", value)
	}()
}

// childless hides the test's name, so that Run starts no child process.
type childless struct{ testing.TB }

func (childless) Name() string { return "childless" }

// A goroutine that writes after Apply races with the checks, and each outcome of the race must get the same report.
// The test runs in virtual time, so that it decides who wins.
func TestLateWriteIsFound(t *testing.T) {
	later, r := func(m *lateMachine) { m.setLater("yes") }, rand.New(rand.NewPCG(1, 0))
	for _, c := range []struct {
		name         string
		write        func(*lateMachine)
		snapshotTime time.Duration
	}{
		{name: "shows in snapshots", write: later},
		{name: "shows only in memory", write: later, snapshotTime: time.Millisecond},
		{name: "looks like nondeterminism", write: func(m *lateMachine) {
			if value := fmt.Sprint(r.Int()); r.IntN(4) == 0 {
				m.set("seen", value) // the goroutine has won
			} else if m.state.Applied == 1 {
				m.setLater(value) // only once: goroutines that wake together run in any order
			}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				heard := &recorder{TB: childless{t}}
				fsmtest.Run(heard, fsmtest.Options{
					New: func(testing.TB) raft.FSM {
						m := &lateMachine{write: c.write, snapshotTime: c.snapshotTime}
						m.init()
						return m
					},
					Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "set k%d v", r.IntN(8)) },
					Seeds:   1,
				})
				time.Sleep(time.Second) // the last goroutines end
				if len(heard.failures) == 0 || !strings.Contains(heard.failures[0], "after Apply has returned") {
					t.Errorf("failures: %s\nnotes: %s", heard.failures, heard.notes)
				}
			})
		})
	}
}
