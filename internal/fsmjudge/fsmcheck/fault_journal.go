package fsmcheck

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/faultpool"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
)

// A write is cut only at the end of a page. Records of 40 bytes need a hundred entries to get there, and few logs have
// so many. So a log that appends to such a journal is repeated until one of its records crosses the end of a page.

// maxJournals limits the files for which a search repeats a log. A machine may name them at random.
const maxJournals = 4

// repeatedLengths has the lengths that are tried in turn.
var repeatedLengths = []int{longestFaulted / 16, longestFaulted / 4, longestFaulted}

// uncutJournals returns the files that some calls have extended by small appends, and that no cut can reach in them.
func uncutJournals(calls []session.Interruption) (files []string) {
	for _, seen := range calls {
		files = ordered.Add(files, seen.Journals...)
	}
	for _, seen := range calls {
		for _, w := range seen.LongWrites {
			files = slices.DeleteFunc(files, func(file string) bool { return file == w.File })
		}
	}
	return files
}

// addJournals enters such files, and returns those for which a log is to be repeated. A replay gets none, so that its
// result stays the same.
func (fs *faults) addJournals(files []string) (added []string) {
	fs.search.mu.Lock()
	defer fs.search.mu.Unlock()
	for _, file := range files {
		if _, isKnown := fs.journals[file]; isKnown || fs.search.options.isReplay {
			continue
		}
		fs.journals[file] = false
		if len(fs.journals) <= maxJournals {
			added = append(added, file)
		}
	}
	return added
}

// journalCaveats names the journals in which no write was cut. All jobs have ended.
func (fs *faults) journalCaveats() []string {
	uncut := slices.DeleteFunc(slices.Sorted(maps.Keys(fs.journals)), func(file string) bool { return fs.journals[file] })
	if len(uncut) == 0 || len(fs.search.ledger.violations) > 0 {
		return nil
	}
	return []string{"no append to " + listOf(uncut) + " was cut short"}
}

// listRepeated enters the first cuts in some journals, for which it repeats the entries of a log.
func (in injector) listRepeated(log *faultpool.Log, journals []string) {
	for _, n := range repeatedLengths {
		if n <= len(log.Entries) || len(journals) == 0 || !in.search.faults.goesOn() {
			continue
		}

		// The machine may refuse a repeat in any way, or wait for its server. The calls before that still count.
		long, began := repeated(log, n), time.Now()
		var run *result
		in.with(long, func() {
			in.acceptsEntries = false
			in.whileWaiting(untilBlocked, func() { run = in.play(long.Script, check.EachEntry(1)) })
			in.resume()
		})
		if run == nil {
			return
		}

		calls := run.Interruptions
		if run.failure != nil {
			calls = calls[:max(0, len(calls)-1)]
		}
		journals = in.addFirstCuts(long, calls, journals)

		// The next log would take four times as long, and its trials come on top.
		const share = 32
		isTooSlow := in.options.Duration > 0 && time.Since(began) > in.options.Duration/share
		if run.failure != nil || isTooSlow {
			return
		}
	}
}

// addFirstCuts enters the first write to each journal that can be cut, and returns the journals that have none.
func (in injector) addFirstCuts(log *faultpool.Log, calls []session.Interruption, journals []string) []string {
	for i, seen := range calls {
		for _, w := range seen.LongWrites {
			if at := slices.Index(journals, w.File); at >= 0 {
				journals = slices.Delete(journals, at, at+1)
				s := fsmlog.Placed(log.Entries[:len(calls)], fsmlog.Places{Persist: i + 1})
				t := faultpool.Trial{Log: log, Script: s, Fault: check.Fault{In: check.InApply}}
				in.pool.AddCuts(t, []session.LongWrite{w})
			}
		}
	}
	return journals
}

// repeated returns a log of n entries, in which the commands of another follow again and again.
func repeated(log *faultpool.Log, n int) *faultpool.Log {
	long := &faultpool.Log{Name: log.Name, Clock: log.Clock, Kinds: slices.Clone(log.Kinds)}
	long.Entries = slices.Clone(log.Entries)
	for i := 0; len(long.Entries) < n && log.Commands() > 0; i = (i + 1) % len(log.Entries) {
		if e := log.Entries[i]; !e.IsConfiguration() {
			long.Entries = fsmlog.AppendAgain(long.Entries, e, time.Millisecond)
			long.Kinds = append(long.Kinds, log.Kinds[i])
		}
	}
	return long
}
