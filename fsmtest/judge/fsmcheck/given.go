package fsmcheck

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
)

// givenLogs is the source of the jobs for given logs: the logs that were recorded from the user's tests, or saved by an
// earlier search. Stats.GivenBegun counts the logs that it has handed out.
type givenLogs struct {
	search *search
	// awaitsRecording is set until Options.Recording has delivered its logs.
	awaitsRecording bool
	// lost counts the logs that could not be judged.
	lost int
	// unfinished counts the logs whose checks the end of the search has interrupted.
	unfinished int
}

func (g *givenLogs) isReady() bool {
	return g.search.tally.stats.GivenBegun < len(g.search.inputs.Given)
}

func (g *givenLogs) next() (j job, steps int, ok bool) {
	s := g.search
	number, random := s.nextGivenOrMix()
	j = givenJob(s.inputs.Given[s.tally.stats.GivenBegun], random)
	j.number = number
	s.tally.stats.GivenBegun++
	if !s.options.AfterModule || s.options.isReplay {
		return j, j.scripts[0].Commands(), true
	}

	// In a native run, the module's search has already judged the log, so it gets few checks. It therefore costs few
	// steps, which leaves some for mixes.
	const share, most = 4, 25
	j.kind = check.ModuleLogs
	j.scripts = j.scripts[len(j.scripts)-1:] // its snapshot has entries after it
	return j, min(1+j.scripts[0].Commands()/share, most), true
}

// givenJob returns the job for a recorded or saved log. Its scripts differ in the position of the snapshot.
func givenJob(log fsmlog.Log, random *rand.Rand) job {
	entries := fsmlog.EntriesOf(log)
	j := job{name: log.Name, source: schedule.Given, clock: log.Clock,
		isSaved: log.Places != nil, problem: log.Problem, fault: log.Fault}
	if p := log.Places; p != nil {
		j.scripts = append(j.scripts, fsmlog.Placed(entries, *p))
	}

	// A test usually ends in the state that it is about, so one snapshot is at the end. Another in the middle leaves
	// entries that can be applied concurrently with Persist.
	j.scripts = append(j.scripts, fsmlog.SnapshotAt(entries, len(entries), random))
	if len(entries) > 1 {
		j.scripts = append(j.scripts, fsmlog.SnapshotAt(entries, 1+random.IntN(len(entries)-1), random))
	}
	return j
}

func (g *givenLogs) run(j *judge, next job) error {
	j.startJob(next)
	return j.judgeLog()
}

func (g *givenLogs) caveats() []string {
	s := g.search
	left := s.tally.stats.Given - s.tally.stats.GivenBegun
	if left == 0 || s.ledger.isDecided() || s.options.AfterModule {
		return nil
	}
	return []string{fmt.Sprintf("%d of the recorded logs were not judged in time", left)}
}

// add adds recorded and saved logs to the search. No job is running.
//
// A log that the server may never send only becomes a starting point for walks, which generate entries. That is a stale
// log, from an earlier version of the tests, or a log of the corpus with generated entries. So such a log takes nothing
// from the budget of the others, and cannot make the search undecided.
func (g *givenLogs) add(logs []fsmlog.Log) {
	s := g.search
	logs = slices.DeleteFunc(slices.Clone(logs), fsmlog.Log.LacksCommands)
	if !s.options.AfterModule { // the module's search knows best which logs matter
		logs = fsmlog.ByNovelty(logs)
	}

	for _, log := range logs {
		if log.Clock.IsZero() {
			log.Clock = s.schedule.Began.Round(0)
		}
		if log.IsStale {
			s.inputs.Stale = append(s.inputs.Stale, log)
		}

		isOfCorpus := log.Places == nil &&
			slices.ContainsFunc(log.Entries, func(e fsmlog.Entry) bool { return e.IsGenerated })
		if log.IsStale || (isOfCorpus && s.options.hasWalks()) {
			s.frontier.AddSeed(log)
		} else {
			s.inputs.AddGiven(log)
		}
	}
	s.tally.stats.Given = len(s.inputs.Given)
}

// takeRecording waits for Options.Recording, and replaces the stale logs with its logs.
func (g *givenLogs) takeRecording(ctx context.Context) {
	s := g.search
	var logs []fsmlog.Log
	select {
	case logs = <-s.options.Recording:
	case <-ctx.Done():
		return
	}

	// Wait for the running jobs too. The recording may contain an entry that has counted as generated so far, and that
	// must not change while a finding with the entry is confirmed.
	s.running.Lock()
	defer s.running.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()

	s.frontier.DropStale()
	s.inputs.Stale = nil
	g.add(logs)

	g.awaitsRecording = false
	s.schedule.NoteRecording(time.Now(), s.tally.stats.Judged+s.tally.stats.Lost)
}
