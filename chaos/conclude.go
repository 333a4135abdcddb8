package chaos

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// judge stops the observer and returns the verdict. It keeps the cluster's directory as evidence if the replicas
// disagreed, or if one of them exited or stopped for good.
func (r *run) judge(elapsed time.Duration, settled bool, goal fsm.RoundNumber) (*Verdict, error) {
	r.observer.Finish(r.ctx)
	var checks check.Verdict
	r.withProgress("checking the history", func() { checks = r.conclude(settled) })
	e := Evidence{
		Checks: &checks, Audits: r.audits,
		Views: r.observer.Views(), Processes: r.processes(), Counts: r.observer.Counts(),
		Disagreement: r.observer.Disagreement(), Settled: settled, Traffic: r.driver.Traffic(), early: r.early,
		generated: r.Generated, own: r.hasOwnCanister(),
	}
	if settled { // a timer may have made rounds since then
		complete := r.observer.countsUpTo(max(goal, leastReported(e.Views)))
		e.Counts, e.UnderWay = complete, e.Counts.Rounds-complete.Rounds
	}
	v := Judge(e)
	v.Elapsed = elapsed
	var err error
	r.withProgress("writing the report", func() { err = r.writeReport(v.overrule(checks)) })
	if err != nil {
		return nil, err
	}
	if v.Judgement == verdict.Disagreed || r.lost() {
		return &v, r.cluster.KeepFolder()
	}
	return &v, nil
}

// withProgress runs a step of the verdict, and calls RunConfig.Judging periodically until it returns.
func (r *run) withProgress(step string, do func()) {
	if r.Judging == nil {
		do()
		return
	}
	began, done := time.Now(), make(chan struct{})
	go func() { defer close(done); do() }()
	tick := time.NewTicker(r.Every)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return
		case <-tick.C:
			r.Judging(step, time.Since(began))
		}
	}
}

// conclude ends the history and returns the checkers' verdict.
//
// A replica may have been killed from outside the run, so a replica that is unreachable or behind is not a violation.
// The history is then left without an Ended event, so that checkers treat missing events as undecided.
func (r *run) conclude(settled bool) check.Verdict {
	last, views := history.Event{Kind: history.Ended, Text: r.early}, r.observer.Views()
	if !settled || r.lost() || slices.ContainsFunc(views, func(v ReplicaView) bool { return !v.Reachable }) {
		last = history.Event{Kind: history.Note, Text: unsettled(views)}
	}
	r.record.end(last)
	return r.record.suite.Finish(r.ctx)
}

// overrule merges v into checks, the checkers' verdict, and returns the result. v may be worse, because it includes the
// Observer's findings, which the checkers do not see. If v's judgement is not Agreed and differs from that of checks,
// v's judgement and sentence replace those of checks.
func (v Verdict) overrule(checks check.Verdict) check.Verdict {
	if j := v.Judgement.Generic(); j != verdict.Agreed && j != checks.Judgement {
		checks.Judgement, checks.Outside = j, true
		checks.Sentence = wording.Record(&checks, wording.Of(&v, v.Sentence))
	}
	return checks
}

// writeReport finishes the report, if one was asked for.
func (r *run) writeReport(checks check.Verdict) error {
	if r.record.report == nil {
		return nil
	}
	for i := range r.cluster.Members() {
		if err := fsutil.CopyFile(r.cluster.LogPath(i), r.record.report.LogPath(i+1)); err != nil {
			return err
		}
	}
	return r.record.report.Finish(checks)
}
