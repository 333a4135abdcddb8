package fsmtest_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// planted are machines with one defect each, and a text that the report must have.
var planted = []struct {
	name    string
	machine func(testing.TB) raft.FSM
	says    string
	note    bool
	command func(*rand.Rand) []byte
}{
	{name: "clock in Apply", machine: plain[clockMachine], says: "local clock"},
	{name: "clock of seconds", machine: plain[secondsMachine], says: "time that passes between commands"},
	{name: "clock in a rare command", machine: plain[rareClockMachine], says: "time that passes between commands", command: rareCommand},
	{name: "local time-out", machine: plain[timeoutMachine], says: "time that passes between commands"},
	{name: "map order in answers", machine: plain[orderMachine], says: "sort its keys first"},
	{name: "map order in snapshots", machine: plain[bytesMachine], says: "different bytes", note: true},
	{name: "map order in a sum", machine: plain[sumMachine], says: "rounding error"},
	{name: "random numbers", machine: plain[randomMachine], says: "Something besides the commands decides"},
	{name: "address in an error", machine: plain[addressMachine], says: "address in memory"},
	{name: "counter outside the snapshot", machine: plain[counterMachine], says: "Snapshot does not write this field"},
	{name: "table outside the snapshot", machine: plain[tableMachine], says: "before,  "},
	{name: "key of a search tree lost", machine: plain[prunedTreeMachine], says: "root[0]:  {key: 7, count: 1} before,  absent after", command: numberCommand},
	{name: "index computed anew", machine: plain[reindexMachine], says: "Restore does not rebuild it"},
	{name: "numbers become floats", machine: plain[floatsMachine], says: "(float64)"},
	{name: "nil map after Restore", machine: plain[nilMapMachine], says: "nil map"},
	{name: "Restore merges", machine: plain[mergeMachine], says: "Restore must discard everything"},
	{name: "short reads", machine: plain[readMachine], says: "io.ReadFull"},
	{name: "file read late", machine: plain[lateReadMachine], says: "before it had read anything"},
	{name: "snapshot shares a map", machine: plain[sharedMachine], says: "not of one moment"},
	{name: "snapshot shares records", machine: plain[recordsMachine], says: "not of one moment"},
	{name: "write error swallowed", machine: plain[swallowMachine], says: "raft takes the snapshot for complete"},
	{name: "error of WriteString swallowed", machine: plain[stringMachine], says: "raft takes the snapshot for complete"},
	{name: "Snapshot clears a field", machine: plain[clearMachine], says: "taking a snapshot changes the machine"},
	{name: "Log.Data kept", machine: plain[keepMachine], says: "keeps Log.Data"},
	{name: "Log.Data changed", machine: plain[changeMachine], says: "changed Log.Data"},
	{name: "index counted in a batch", machine: plain[batchIndexMachine], says: "indexes have gaps"},
	{name: "result depends on the batch", machine: plain[batchMachine], says: "how ApplyBatch gets its entries"},
	{name: "configuration taken for a command", machine: plain[configMachine], says: "ApplyBatch failed"},
	{name: "Apply unlike ApplyBatch", machine: plain[unlikeMachine], says: "RecoverCluster"},
	{name: "AppendedAt as state", machine: plain[appendedMachine], says: "Log.AppendedAt", note: true},
	{name: "goroutine left over", machine: plain[leakMachine], says: "goroutine", note: true},
}

// rareClockMachine stores the hour at a command that short lists lack.
type rareClockMachine struct{ toy }

func (m *rareClockMachine) Apply(l *raft.Log) any {
	if string(l.Data) == "stamp" {
		return m.do([]string{"set", "stamped", time.Now().Format("2006-01-02T15")})
	}
	return m.toy.Apply(l)
}

func rareCommand(r *rand.Rand) []byte {
	if r.IntN(300) == 0 {
		return []byte("stamp")
	}
	return toyCommand(r)
}

// plain makes a machine of type M around a new toy.
func plain[M any, P interface {
	*M
	raft.FSM
	init()
}](testing.TB) raft.FSM {
	m := P(new(M))
	m.init()
	return m
}

func TestEachPlantedDefectIsFound(t *testing.T) {
	for _, p := range planted {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			if p.command == nil {
				p.command = toyCommand
			}
			heard := &recorder{TB: t}
			fsmtest.Run(heard, fsmtest.Options{New: p.machine, Command: p.command, Seeds: 12}) // as many as without a limit in time
			reported, other := heard.failures, heard.notes
			if p.note {
				reported, other = heard.notes, heard.failures
			}
			if !strings.Contains(strings.Join(reported, "\n"), p.says) || p.note && len(other) > 0 {
				t.Errorf("no report says %q\nfailures: %s\nnotes: %s", p.says, heard.failures, heard.notes)
			}
			t.Log(strings.Join(reported, "\n"))
		})
	}
}
