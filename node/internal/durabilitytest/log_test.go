//go:build linux && amd64

package durabilitytest

import (
	"bytes"
	"math/rand/v2"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/logstore"
)

// logState summarises a log. Its entries follow from their indexes.
type logState struct{ first, last, term uint64 }

// logStates are the states after each step: appends, new terms, compactions whose space is reused, and a truncation.
var logStates = []logState{
	{0, 0, 0}, {0, 0, 1}, {1, 2, 1}, {1, 6, 1}, {6, 6, 1}, {6, 10, 1}, {6, 10, 2}, {6, 8, 2}, {6, 12, 2}, {12, 12, 2},
	{12, 17, 2}, {17, 17, 2}, {17, 22, 2},
}

var termKey = []byte("CurrentTerm")

func logEntry(index uint64) *raft.Log {
	data := make([]byte, 1+index%4*14_000) // four entries fill more than an extent of package wal
	_, _ = rand.NewChaCha8([32]byte{byte(index)}).Read(data)
	return &raft.Log{Index: index, Term: 1, Data: data}
}

func logScenario(kind logstore.Kind) scenario {
	return scenario{name: string(kind), steps: len(logStates) - 1, open: func(dir string) (int, func(int)) {
		log := value(openDir(dir).OpenLog(kind))
		have := readLog(log)
		for done, state := range logStates {
			if state == have {
				return done, func(i int) { changeLog(log, logStates[i], logStates[i+1]) }
			}
		}
		require(false, "the log is in a state that it never had: %+v", have)
		return 0, nil
	}}
}

func readLog(log logstore.Store) logState {
	have := logState{first: value(log.FirstIndex()), last: value(log.LastIndex())}
	have.term, _ = log.GetUint64(termKey) // 0 if there is none
	for i := max(have.first, 1); i <= have.last; i++ {
		var entry raft.Log
		must(log.GetLog(i, &entry))
		require(bytes.Equal(entry.Data, logEntry(i).Data), "entry %d is corrupt", i)
	}
	return have
}

func changeLog(log logstore.Store, from, to logState) {
	switch {
	case to.term != from.term:
		must(log.SetUint64(termKey, to.term))
	case to.last > from.last:
		var entries []*raft.Log
		for i := from.last + 1; i <= to.last; i++ {
			entries = append(entries, logEntry(i))
		}
		must(log.StoreLogs(entries))
	case to.last < from.last:
		must(log.DeleteRange(to.last+1, from.last))
	default:
		must(log.DeleteRange(from.first, to.first-1))
	}
}
