package fsmcheck

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/faultpool"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// A kill or a full disk cuts a write short only at the end of a page. A machine that appends records of 40 bytes to a
// journal needs a hundred entries to get there, and few logs have so many. So this file finds such journals, and
// repeats the commands of a log until the records cross the ends of several pages. Those writes become faults to
// inject.

const (
	// maxJournals limits the files for which a search repeats a log. A machine may give its files random names.
	maxJournals = 4
	// minMovingCalls is the number of calls that must write at a new offset of a file that does not grow. It tells a
	// preallocated journal from a header, or from two slots that take turns.
	minMovingCalls = 4
	// enoughCrossings is the number of writes across a page's end after which the repetition ends. Each crossing tends
	// to cut its record at another byte, and a start may survive one cut but not another.
	enoughCrossings = 8
)

// repeatedLengths has the numbers of entries to which a log is extended, in the order in which they are tried.
var repeatedLengths = []int{maxEntriesBeforeFault / 16, maxEntriesBeforeFault / 4, maxEntriesBeforeFault}

// uncutJournals returns the files to which some calls have added small records without crossing the end of a page.
func uncutJournals(calls []session.Interruption) (files []string) {
	type place struct {
		file   string
		offset int64
	}
	isWritten := map[place]bool{}
	movingCalls := map[string]int{}

	// A journal is a file that is appended to, or that many calls write at new offsets.
	for _, seen := range calls {
		hasMoved := map[string]bool{}
		for _, w := range seen.SmallWrites {
			at := place{file: w.File, offset: w.Offset}
			if !isWritten[at] && !hasMoved[w.File] {
				hasMoved[w.File] = true
				movingCalls[w.File]++
			}
			isWritten[at] = true

			if w.Offset == w.FileSize || movingCalls[w.File] >= minMovingCalls {
				files = ordered.Add(files, w.File)
			}
		}
	}

	// A file in which a write has crossed the end of a page needs no repetition.
	for _, seen := range calls {
		for _, w := range seen.LongWrites {
			files = slices.DeleteFunc(files, func(file string) bool { return file == w.File })
		}
	}
	return files
}

// addJournals records the result of uncutJournals, and returns the new files for which a log is to be repeated. A
// replay gets none, so that its result stays the same.
func (fs *faults) addJournals(files []string) (added []string) {
	fs.search.mu.Lock()
	defer fs.search.mu.Unlock()
	for _, file := range files {
		if fs.journals[file] || fs.search.options.isReplay {
			continue
		}
		fs.journals[file] = true
		if len(fs.journals) <= maxJournals {
			added = append(added, file)
		}
	}
	return added
}

// journalCaveats names the journals in which no kill has cut a write. All workers have ended.
func (fs *faults) journalCaveats() []string {
	isCut := func(file string) bool { return fs.cutFiles[file] }
	uncut := slices.DeleteFunc(slices.Sorted(maps.Keys(fs.journals)), isCut)
	if len(uncut) == 0 || len(fs.search.ledger.violations) > 0 {
		return nil
	}
	return []string{"no write to " + listOf(uncut) + " was cut short"}
}

// listRepeated extends a log by repeating its commands, and adds to the pool each write to one of the journals that
// then crosses the end of a page.
func (in injector) listRepeated(log *faultpool.Log, journals []string) {
	crossings := map[string]int{}
	needsMore := func(file string) bool { return crossings[file] < enoughCrossings }
	listed := len(log.Entries)

	for _, n := range repeatedLengths {
		if n <= listed || !slices.ContainsFunc(journals, needsMore) || !in.search.faults.mayContinue() {
			continue
		}

		long, began := repeatedLog(log, n), time.Now()
		calls, isComplete := in.callsOfRepeated(long)
		for ; listed < len(calls); listed++ {
			for _, w := range calls[listed].LongWrites {
				if slices.Contains(journals, w.File) && needsMore(w.File) {
					crossings[w.File]++
					s := fsmlog.Placed(long.Entries[:len(calls)], fsmlog.Places{Persist: listed + 1})
					t := faultpool.Trial{Log: long, Script: s, In: check.InApply}
					in.pool.AddCuts(t, []session.LongWrite{w})
				}
			}
		}

		// The next log would take four times as long, and its faults come on top. So a log may take only 1/share of the
		// search.
		const share = 32
		isTooSlow := in.options.Duration > 0 && time.Since(began) > in.options.Duration/share
		if !isComplete || isTooSlow {
			return
		}
	}
}

// callsOfRepeated returns the changes of files that each entry of a repeated log has made. The machine may fail at a
// repeated command in any way, or wait for its server. isComplete is then false, and the earlier calls still count.
func (in injector) callsOfRepeated(long *faultpool.Log) (calls []session.Interruption, isComplete bool) {
	var run *runResult
	in.withLog(long, func() {
		in.entriesKnownGood = false
		in.withHangPolicy(untilBlocked, func() { run = in.play(long.Script, check.EachBatch(1)) })
		in.clearAbandoned()
	})

	switch {
	case run == nil:
		return nil, false
	case run.failure != nil:
		return run.Interruptions[:max(0, len(run.Interruptions)-1)], false
	}
	return run.Interruptions, true
}

// repeatedLog returns a log that is extended to n entries by repeating its commands in order.
func repeatedLog(log *faultpool.Log, n int) *faultpool.Log {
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
