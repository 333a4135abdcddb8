package record

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/record/logtap"
)

// This file reads the output of package logtap, and reduces it to distinct logs within the limits of a recording.

// Entry is a command that a raft.FSM has applied.
type Entry struct {
	// Index is the entry's index as the machine got it. Tests often leave it 0.
	Index uint64
	// Term is like Index, but is only recorded for the native judge.
	Term uint64
	Data []byte
	// Extensions is only recorded for the native judge.
	Extensions []byte
}

// Log has the entries that one instance of a raft.FSM has applied.
type Log struct {
	// Machine is the Tap.Label of the machine's type.
	Machine string
	// Test names the test or command that has applied the entries.
	Test string
	// Clock is the time at which the first entry was applied. It is only recorded for the native judge.
	Clock   time.Time
	Entries []Entry
}

func compareEntries(a, b Entry) int {
	return cmp.Or(cmp.Compare(a.Index, b.Index), bytes.Compare(a.Data, b.Data),
		bytes.Compare(a.Extensions, b.Extensions))
}

// entryLogs collects the entries of many processes.
type entryLogs struct {
	logs []Log
	// oversized counts the entries that were too large to log.
	oversized int
	// cut counts the machines whose later entries were not logged.
	cut int
	// isNative is set if the limits of the native judge apply.
	isNative bool
}

// add adds the output of package logtap in one process of a test.
func (e *entryLogs) add(test string, output []byte) {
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
			if !known || startsOver(e.logs[i].Entries, line.Index) {
				i = len(e.logs)
				current[line.Machine] = i
				e.logs = append(e.logs, Log{Machine: line.Label, Test: test, Clock: line.Time})
			}
			e.logs[i].Entries = append(e.logs[i].Entries,
				Entry{Index: line.Index, Term: line.Term, Data: line.Data, Extensions: line.Extensions})
		}
	}
}

// startsOver reports whether an entry with the given index begins the log again, as when a test resets its machine in
// place. The entry then starts a new log.
func startsOver(log []Entry, index uint64) bool {
	return index > 0 && index == log[0].Index && index < log[len(log)-1].Index
}

// selectLogs returns the logs to keep, in an order that does not depend on the order of the processes. problems has a
// clause for each limit that has cost entries.
func (e *entryLogs) selectLogs() (logs []Log, problems []string) {
	entryBytes, allBytes := logtap.MaxEntryBytes, maxBytes
	if e.isNative {
		entryBytes, allBytes = logtap.MaxNativeEntryBytes, maxNativeBytes
	}
	logs, dropped := withinLimits(withoutPrefixes(e.logs), allBytes)

	note := func(n int, format string, args ...any) {
		if n > 0 {
			problems = append(problems, fmt.Sprintf(format, args...)+fmt.Sprintf(" (%d)", n))
		}
	}
	note(e.oversized, "entries of over %d KiB were left out", entryBytes>>10)
	note(e.cut, "logs were cut after %d entries, or %d MiB in one process", logtap.MaxEntries, logtap.MaxLogBytes>>20)
	note(dropped, "entries beyond %d or %d MiB in all were left out", maxCalls, allBytes>>20)
	return logs, problems
}

// maxNativeBytes is maxBytes for the native judge, whose entries may be larger.
const maxNativeBytes = 32 << 20

// entriesOf returns the entries of each log.
func entriesOf(logs []Log) (entries [][]Entry) {
	for _, log := range logs {
		entries = append(entries, log.Entries)
	}
	return entries
}

// withoutPrefixes sorts logs, and returns them without each log that is a prefix of another. The replicas of a test's
// cluster apply the same log, and may stop at different entries.
func withoutPrefixes(logs []Log) (kept []Log) {
	compare := func(a, b []Entry) int { return slices.CompareFunc(a, b, compareEntries) }
	slices.SortFunc(logs, func(a, b Log) int {
		return cmp.Or(compare(a.Entries, b.Entries), cmp.Compare(b.Test, a.Test))
	})

	// After sorting, a prefix directly precedes a log that extends it.
	for i, log := range logs {
		n := len(log.Entries)
		isPrefix := i+1 < len(logs) && n <= len(logs[i+1].Entries) && compare(log.Entries, logs[i+1].Entries[:n]) == 0
		if !isPrefix {
			kept = append(kept, log)
		}
	}
	return kept
}

// withinLimits shortens logs to maxCalls entries and about allBytes in total, and counts the dropped entries. It takes
// one entry from each log in turn, so that a load test cannot crowd out the others.
func withinLimits(logs []Log, allBytes int) (kept []Log, dropped int) {
	kept = make([]Log, len(logs))
	var entries, size int
	for position := range logtap.MaxEntries {
		for i, log := range logs {
			switch {
			case position >= len(log.Entries):
			case entries == maxCalls || size >= allBytes:
				dropped++
			default:
				kept[i] = log
				kept[i].Entries = log.Entries[:position+1]
				entries++
				size += len(log.Entries[position].Data) + len(log.Entries[position].Extensions)
			}
		}
	}
	return withoutPrefixes(kept), dropped
}
