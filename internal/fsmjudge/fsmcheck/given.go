package fsmcheck

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
)

// addLogs enters recorded and saved logs. No job is running.
//
// Those that the server may never send are only seeds for walks. So they take nothing from the budget of the others,
// and cannot make the search undecided.
func (l *ledger) addLogs(logs []fsmlog.Log) {
	logs = slices.DeleteFunc(slices.Clone(logs), fsmlog.Log.LacksCommands)
	if !l.options.Supplements { // the module's search knows best which logs matter
		logs = fsmlog.ByNovelty(logs)
	}

	for _, log := range logs {
		if log.Clock.IsZero() {
			log.Clock = l.began.Round(0)
		}
		if log.IsStale {
			l.inputs.Stale = append(l.inputs.Stale, log)
		}

		isGenerated := log.Places == nil &&
			slices.ContainsFunc(log.Entries, func(e fsmlog.Entry) bool { return e.IsGenerated })
		if log.IsStale || isGenerated && l.searches && !l.options.Supplements {
			l.frontier.AddSeed(log)
		} else {
			l.inputs.AddGiven(log)
		}
	}

	l.stats.Given = len(l.inputs.Given)
}

// takeRecording waits for Options.Recording, and enters its logs. It waits for the running jobs too, since an entry
// must not cease to be generated while its finding is confirmed.
func (l *ledger) takeRecording(ctx context.Context) {
	var logs []fsmlog.Log
	select {
	case logs = <-l.options.Recording:
	case <-ctx.Done():
		return
	}

	l.running.Lock()
	defer l.running.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()

	l.frontier.DropStale()
	l.inputs.Stale = nil
	l.addLogs(logs)

	l.awaitsRecording = false
	l.givenDelay = time.Since(l.began)
	l.endedBeforeGiven = l.stats.Judged + l.stats.Lost
}
