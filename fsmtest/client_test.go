package fsmtest_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// A server for the toy: clients set keys and read them. Reads do not go through the log.

// serverOperation generates "set k v" or "get k".
func serverOperation(r *rand.Rand) []byte {
	if key := r.IntN(3); r.IntN(2) == 0 {
		return fmt.Appendf(nil, "get k%d", key)
	} else {
		return fmt.Appendf(nil, "set k%d v%d", key, r.IntN(1000))
	}
}

// values is the model: what each key was set to.
type values map[string]string

func newValues() fsmtest.Model { return values{} }

func (m values) Do(operation []byte) any {
	words := strings.Fields(string(operation))
	if words[0] == "set" {
		m[words[1]] = words[2]
		return nil
	}
	return m[words[1]]
}

// set has the leader commit a command.
func set(r *raft.Raft, command []byte) (any, error) {
	future := r.Apply(command, time.Second)
	return nil, future.Error()
}

type getter interface{ get(key string) string }

// serve does an operation. A read calls before first.
func serve(before func(*raft.Raft) error) func(*raft.Raft, raft.FSM, []byte) (any, error) {
	return func(r *raft.Raft, machine raft.FSM, operation []byte) (any, error) {
		words := strings.Fields(string(operation))
		if words[0] == "set" {
			return set(r, operation)
		}
		if err := before(r); err != nil {
			return nil, err
		}
		return machine.(getter).get(words[1]), nil
	}
}

// barrier makes a read linearizable.
func barrier(r *raft.Raft) error { return r.Barrier(time.Second).Error() }

// fromAnywhere has any replica answer reads.
func fromAnywhere(*raft.Raft) error { return nil }

// fromLeader asks the leader only, which may have been elected a moment ago and not know yet what was committed.
func fromLeader(r *raft.Raft) error {
	if r.State() != raft.Leader {
		return raft.ErrNotLeader
	}
	return nil
}

// unheard responds as soon as a command is submitted, before it commits.
func unheard(r *raft.Raft, machine raft.FSM, operation []byte) (any, error) {
	if operation[0] == 's' && r.State() == raft.Leader {
		r.Apply(operation, time.Second)
		return nil, nil
	}
	return serve(barrier)(r, machine, operation)
}

// shortMachine ignores commands whose value is shorter than the old one. It still responds, and all replicas agree.
type shortMachine struct{ toy }

func (m *shortMachine) Apply(l *raft.Log) any {
	if words := strings.Fields(string(l.Data)); words[0] == "set" && len(words[2]) < len(m.get(words[1])) {
		return nil
	}
	return m.toy.Apply(l)
}

// A server that adds to numbers.

func addOperation(r *rand.Rand) []byte { return fmt.Appendf(nil, "add k%d %d", r.IntN(2), 1+r.IntN(9)) }

// sums is its model.
type sums struct{ of map[string]int }

func newSums() fsmtest.Model { return &sums{map[string]int{}} }

func (m *sums) Do(operation []byte) any {
	words := strings.Fields(string(operation))
	n, _ := strconv.Atoi(words[2])
	m.of[words[1]] += n
	return m.of[words[1]]
}

// readAndSet adds by a read and a write. What others write meanwhile is lost.
func readAndSet(r *raft.Raft, machine raft.FSM, operation []byte) (any, error) {
	if err := barrier(r); err != nil {
		return nil, err
	}
	words := strings.Fields(string(operation))
	old, _ := strconv.Atoi(machine.(getter).get(words[1])) // 0 at first
	n, _ := strconv.Atoi(words[2])
	_, err := set(r, fmt.Appendf(nil, "set %s %d", words[1], old+n))
	return old + n, err
}

// addingMachine adds by itself.
type addingMachine struct{ toy }

func (m *addingMachine) Apply(l *raft.Log) any {
	words := strings.Fields(string(l.Data))
	if words[0] != "add" {
		return m.toy.Apply(l)
	}
	old, _ := strconv.Atoi(m.get(words[1]))
	n, _ := strconv.Atoi(words[2])
	m.toy.Apply(&raft.Log{Index: l.Index, Data: fmt.Appendf(nil, "set %s %d", words[1], old+n)})
	return old + n
}

var clients = []struct {
	name    string
	machine func(testing.TB) raft.FSM
	client  fsmtest.Client
	says    string // "": it is correct
}{
	{"machine that adds", plain[addingMachine], fsmtest.Client{Model: newSums, Operation: addOperation}, ""},
	{"read of any replica", plain[correctMachine], fsmtest.Client{Model: newValues, Operation: serverOperation, Do: serve(fromAnywhere)}, "get k"},
	{"read of a new leader", plain[correctMachine], fsmtest.Client{Model: newValues, Operation: serverOperation, Do: serve(fromLeader)}, "get k"},
	{"answer before the commit", plain[correctMachine], fsmtest.Client{Model: newValues, Operation: serverOperation, Do: unheard}, "get k"},
	{"lost update", plain[correctMachine], fsmtest.Client{Model: newSums, Operation: addOperation, Do: readAndSet}, "add k"},
	{"command passed over", plain[shortMachine], fsmtest.Client{Model: newValues, Operation: serverOperation, Do: serve(barrier)}, "get k"},
}

func TestAClientThatGetsNoAnswerFails(t *testing.T) {
	longtest.Require(t, "needs clusters")
	t.Parallel()
	broken := func(*raft.Raft, raft.FSM, []byte) (any, error) { return nil, fmt.Errorf("no handler") }
	heard, client := &recorder{TB: t}, &fsmtest.Client{Model: newValues, Operation: serverOperation, Do: broken}
	fsmtest.Run(heard, fsmtest.Options{New: plain[correctMachine], Command: toyCommand, Client: client, Commands: 16,
		Seeds: 1})
	reported := strings.Join(heard.failures, "\n")
	if !strings.Contains(reported, "no answer to a client was checked") {
		t.Errorf("the report is %q", reported)
	}
}

// TestServer runs the example, which is correct.
func TestServer(t *testing.T) { testServer(t) }

func TestClients(t *testing.T) {
	longtest.Require(t, "needs clusters")
	for _, c := range clients {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			heard, seeds := &recorder{TB: t}, 32 // the read of a new leader needs a rare order, and each binary has other orders
			if c.says == "" {
				seeds = 4
			}
			fsmtest.Run(heard, fsmtest.Options{New: c.machine, Command: toyCommand, Client: &c.client, Commands: 16, Seeds: seeds})
			reported := strings.Join(heard.failures, "\n")
			if c.says == "" && reported != "" || !strings.Contains(reported, c.says) || c.says != "" && !strings.Contains(reported, "no order of their operations") {
				t.Errorf("a report says %q, if anything:\n%s", c.says, reported)
			}
			t.Log(reported)
		})
	}
}
