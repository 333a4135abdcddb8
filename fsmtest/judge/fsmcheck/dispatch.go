package fsmcheck

import (
	"context"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
)

// eachJob runs jobs until there are no more, and no log is being recorded.
func (s *search) eachJob(ctx context.Context, run func(job) error) (err error) {
	const pause = 20 * time.Millisecond
	for err == nil {
		s.running.RLock()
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
		HasLikelyViolation: s.frontier.HasUrgent(), HasUncheckedCode: s.frontier.HasDebts()}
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

// isOutOfTime reports progress between two checks, and whether the job must end. No limit ends a likely violation.
func (s *search) isOutOfTime(j job) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j.source == schedule.Given {
		s.schedule.NoteGiven(time.Now())
	}
	s.reportProgress()
	return !j.proposal.IsUrgent && s.schedule.IsPastDeadline(time.Now(), j.source, s.progress())
}

// stats returns the counts so far. The caller holds the lock, or all jobs have ended.
func (s *search) stats() Stats {
	stats := s.tally.stats
	stats.Walked = s.frontier.Walked()
	stats.Elapsed = time.Since(s.schedule.Began)
	return stats
}

func (s *search) reportProgress() { s.options.Progress(s.stats()) }

// recordJudgedLog enters a log that has met its checks. run is its plain run, or nil if it had no command that could be applied.
func (s *search) recordJudgedLog(j job, judged script, run *runResult) {
	var mayFail bool
	s.update(func() {
		s.tally.countDropped(j.dropped)
		// A walk may propose a log for its panic alone.
		mayFail = j.source == schedule.Generated && (s.tally.stats.Judged > 0 || s.frontier.HasWaypoints())
	})

	switch {
	case run != nil:
		s.recordCoverage(j, judged, run)
		s.noteDenials(j, judged, run)
		s.tallyJudgedLog(j, judged, run)
	case mayFail, s.ledger.isDecided():
		s.frontier.Release(j.proposal, nil)
	default:
		s.recordLostLog(j, &abandonment{reason: "Apply failed at too many entries"})
	}
}

// recordCoverage tells the frontier what a judged log has reached, and gives the log to the corpus if that is new.
func (s *search) recordCoverage(j job, judged script, run *runResult) {
	goals := s.frontier.GoalsIn(judged.Entries, run.Replies)
	if run.covers {
		s.frontier.Release(j.proposal, goals)
	}
	if isUnsaved := s.frontier.Settle(goals, j.depth); !isUnsaved || j.source == schedule.Given {
		return
	}

	log := fsmlog.FromScript(judged, j.clock)
	log.Name, log.Places = j.name, nil
	for i, e := range judged.Entries {
		log.Entries[i].IsGenerated = s.inputs.IsGenerated(e)
	}
	s.options.Keep(log)
}

// noteDenials enters what the sandbox has denied in a judged log. A made-up path does not make the search undecided.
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

// tallyJudgedLog enters a judged log into the tally and the sources.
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

// recordLostLog enters a log that could not be judged.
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

// recordUnfinishedLog enters a log that the end of the search has cut short.
func (s *search) recordUnfinishedLog(j job) {
	s.frontier.GiveBack(j.proposal)
	if j.source == schedule.Given {
		s.update(func() { s.given.unfinished++ })
	}
}
