package record

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/record/logtap"
)

// Entry is a command that a raft.FSM has applied.
type Entry struct {
	// Index is as the machine got it. Tests often leave it 0.
	Index uint64
	Data  []byte
}

func compareEntries(a, b Entry) int {
	return cmp.Or(cmp.Compare(a.Index, b.Index), bytes.Compare(a.Data, b.Data))
}

// entryLogs collects the entries of many processes.
type entryLogs struct {
	logs [][]Entry
	// oversized counts entries, and cut machines.
	oversized, cut int
}

// add adds the output of package logtap in one process.
func (e *entryLogs) add(output []byte) {
	current := map[int]int{} // the position of each machine in e.logs
	for text := range bytes.Lines(output) {
		var line logtap.Line
		switch err := json.Unmarshal(text, &line); {
		case err != nil: // the process was killed while it wrote
		case line.Oversized:
			e.oversized++
		case line.Cut:
			e.cut++
		default:
			i, known := current[line.Machine]
			if !known || startsOver(e.logs[i], line.Index) {
				i = len(e.logs)
				current[line.Machine] = i
				e.logs = append(e.logs, nil)
			}
			e.logs[i] = append(e.logs[i], Entry{line.Index, line.Data})
		}
	}
}

// startsOver reports whether an index returns to the beginning of a log, as when a test resets its machine in place.
func startsOver(log []Entry, index uint64) bool {
	return index > 0 && index == log[0].Index && index < log[len(log)-1].Index
}

// choose returns the logs to keep, in an order that does not depend on that of the processes, and clauses about the
// entries that are missing.
func (e *entryLogs) choose() (logs [][]Entry, problems []string) {
	logs = withoutPrefixes(e.logs)
	logs, dropped := withinLimits(logs)

	note := func(n int, format string, args ...any) {
		if n > 0 {
			problems = append(problems, fmt.Sprintf(format, args...)+fmt.Sprintf(" (%d)", n))
		}
	}
	note(e.oversized, "entries of over %d KiB were left out", logtap.MaxEntryBytes>>10)
	note(e.cut, "logs were cut after %d entries, or %d MiB in one process", logtap.MaxEntries, logtap.MaxLogBytes>>20)
	note(dropped, "entries beyond %d or %d MiB in all were left out", maxCalls, maxBytes>>20)
	return logs, problems
}

// withoutPrefixes sorts logs, and returns those that no other begins with. The replicas of a cluster apply the same
// log, and may stop at different entries.
func withoutPrefixes(logs [][]Entry) (kept [][]Entry) {
	compare := func(a, b []Entry) int { return slices.CompareFunc(a, b, compareEntries) }
	slices.SortFunc(logs, compare)

	for i, log := range logs {
		isPrefix := i+1 < len(logs) && len(log) <= len(logs[i+1]) && compare(log, logs[i+1][:len(log)]) == 0
		if !isPrefix {
			kept = append(kept, log)
		}
	}
	return kept
}

// withinLimits shortens logs to the size of a Recording. They take turns, so that a load test cannot crowd out the
// others.
func withinLimits(logs [][]Entry) (kept [][]Entry, dropped int) {
	kept = make([][]Entry, len(logs))
	var entries, size int
	for position := range logtap.MaxEntries {
		for i, log := range logs {
			switch {
			case position >= len(log):
			case entries == maxCalls || size >= maxBytes:
				dropped++
			default:
				kept[i] = log[:position+1]
				entries++
				size += len(log[position].Data)
			}
		}
	}
	return withoutPrefixes(kept), dropped
}
