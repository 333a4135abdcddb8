package fsmcheck

import (
	"context"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
)

// Each worker goroutine of a search asks the schedule for a job, which is usually one log to judge, and runs it. This
// file has that loop, and records how each log has ended: judged, lost (it could not be judged), or unfinished (the
// time ran out). The frontier is the coverage of the search, from which package walk proposes generated logs.

// eachJob is the loop of a worker. It runs jobs until the schedule has none left, and the recording of the unit tests
// can bring no more.
func (s *search) eachJob(ctx context.Context, run func(job) error) (err error) {
	const pause = 20 * time.Millisecond
	for err == nil {
		s.running.RLock()

		// This is read under the lock, so the recording cannot arrive between it and nextJob.
		mayGetMore := s.given.awaitsRecording
		j, ok := s.nextJob()
		if ok {
			err = run(j)
			s.update(func() { s.schedule.End(time.Now(), j.source) })
		}
		s.running.RUnlock()

		if ok {
			continue
		}
		if !mayGetMore || s.ledger.isDecided() {
			return nil
		}
		s.update(s.reportProgress)
		time.Sleep(pause)
		err = ctx.Err()
	}
	return err
}

// nextJob begins the job of the source whose turn it is, unless the search is over.
func (s *search) nextJob() (j job, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ledger.isDecided() {
		return job{}, false
	}

	// A source that seems ready may turn out to have no job. The schedule then chooses again without it.
	now, state := time.Now(), s.state()
	for {
		turn, ok := s.schedule.Next(now, state)
		if !ok {
			return job{}, false
		}
		if j, steps, ok := s.sources.all[turn].next(); ok {
			s.schedule.Begin(now, j.source, steps)
			return j, true
		}
		state.Ready[turn] = false
	}
}

// state describes the search to its schedule. The caller holds the lock.
func (s *search) state() schedule.State {
	state := schedule.State{Progress: s.progress(), Ready: map[schedule.Source]bool{},
		AwaitsRecording: s.given.awaitsRecording, NeedsKinds: s.generated.needsKinds(),
		HasLikelyViolation: s.frontier.HasUrgent(), HasUncheckedCode: s.frontier.HasPendingGoals()}
	for name, source := range s.sources.all {
		state.Ready[name] = source.isReady()
	}
	return state
}

// progress returns the part of state on which deadlines depend. The caller holds the lock.
func (s *search) progress() schedule.Progress {
	return schedule.Progress{Judged: s.tally.stats.Judged, Lost: s.tally.stats.Lost, HasMixed: s.mixes.hasMixed,
		HasTooFewKinds: s.tally.hasTooFewKinds(), FieldDiffTime: s.ledger.timeOnFieldDiffs()}
}

// isOutOfTime reports whether a job has passed its deadline. A log that is likely a violation has none. It is called
// between two checks, and also updates the display of progress.
func (s *search) isOutOfTime(j job) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j.source == schedule.Given {
		s.schedule.NoteGiven(time.Now())
	}
	s.reportProgress()
	return !j.proposal.IsUrgent && s.schedule.IsPastDeadline(time.Now(), j.source, s.progress())
}

// stats returns the counts so far. The caller holds the lock, or all workers have ended.
func (s *search) stats() Stats {
	stats := s.tally.stats
	stats.Walked = s.frontier.Walked()
	stats.Elapsed = time.Since(s.schedule.Began)
	return stats
}

func (s *search) reportProgress() { s.options.Progress(s.stats()) }

// recordJudgedLog records a log whose checks have ended. run is its uninterrupted run, or nil if the log had no command
// that could be applied.
func (s *search) recordJudgedLog(j job, judged script, run *runResult) {
	var isFailureExpected bool
	s.update(func() {
		s.tally.countDropped(j.dropped)

		// A walk may propose a log only for its panic. That is no loss, as long as other entries are known to work.
		isFailureExpected = j.source == schedule.Generated && (s.tally.stats.Judged > 0 || s.frontier.HasWaypoints())
	})

	switch {
	case run != nil:
		s.recordCoverage(j, judged, run)
		s.noteDenials(j, judged, run)
		s.tallyJudgedLog(j, judged, run)
	case isFailureExpected, s.ledger.isDecided():
		s.frontier.Release(j.proposal, nil)
	default:
		s.recordLostLog(j, &abandonment{reason: "Apply failed at too many entries"})
	}
}

// recordCoverage tells the frontier which code a judged log has reached. It gives a mixed or generated log to the
// corpus if no saved or recorded log reaches all of that code.
func (s *search) recordCoverage(j job, judged script, run *runResult) {
	goals := s.frontier.GoalsIn(judged.Entries, run.Replies)
	if run.covers {
		s.frontier.Release(j.proposal, goals)
	}
	if isUnsaved := s.frontier.MarkJudged(goals, j.depth); !isUnsaved || j.source == schedule.Given {
		return
	}

	log := fsmlog.FromScript(judged, j.clock)
	log.Name, log.Places = j.name, nil
	for i, e := range judged.Entries {
		log.Entries[i].IsGenerated = s.inputs.IsGenerated(e)
	}
	s.options.Keep(log)
}

// noteDenials records what the sandbox has denied in a judged log. An entry that was rejected after a denial makes the
// search undecided, unless the log has generated entries, which may name made-up paths.
func (s *search) noteDenials(j job, judged script, run *runResult) {
	if run.Denied != "" {
		s.ledger.caveat("the sandbox did not let the machine " + run.Denied)
	}
	if j.source == schedule.Generated && s.inputs.HasGenerated(judged) {
		return
	}
	for i, e := range judged.Entries {
		if reply := run.Replies[i]; reply.IsRejected && reply.Denied != "" && !e.IsConfiguration() {
			s.ledger.undecided("an entry failed" + deniedClause(reply.Denied))
		}
	}
}

// tallyJudgedLog adds a judged log to the counts of the tally and of the sources.
func (s *search) tallyJudgedLog(j job, judged script, run *runResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tally.countLog(judged, run)
	s.grown.addSeeds(j, judged, run)
	if j.source != schedule.Given {
		s.mixes.hasMixed = true
	}
	if j.source == schedule.Generated {
		s.generated.judged++
	}
	s.reportProgress()
}

// recordLostLog records a log that could not be judged, and keeps later mixes from failing in the same way.
func (s *search) recordLostLog(j job, a *abandonment) {
	s.frontier.Release(j.proposal, nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	if j.source == schedule.Generated && s.generated.tolerateLoss(j, a) {
		return
	}

	s.tally.countLoss(a.reason, j.name)
	if j.source == schedule.Given {
		s.given.lost++
	}
	if a.entry != nil && j.source != schedule.Generated {
		s.mixer.AvoidLoss(j.scripts[0], *a.entry)
	}
	s.reportProgress()
}

// recordUnfinishedLog records a log whose checks the end of the search has interrupted.
func (s *search) recordUnfinishedLog(j job) {
	s.frontier.Requeue(j.proposal)
	if j.source == schedule.Given {
		s.update(func() { s.given.unfinished++ })
	}
}
