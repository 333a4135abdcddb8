package check

import (
	"context"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Config configures a Suite.
type Config struct {
	Header history.Header
	// Faults is the number of faults in the run's plan, or 0 if that is unknown. The history shows only those that began.
	Faults int
	// Bounds are the limits on gauges; nil means DefaultBounds.
	Bounds []Bound
	// Replays are run by Finish. Without any, the replay-equivalence checker reports Unseen.
	Replays []Replay
	// Before is the previous verdict when a run is judged again, or nil. Findings that the history cannot reproduce are
	// copied from it.
	Before *Verdict
	// Window is the number of recent rounds, log entries and calls that the checkers remember; 0 means 1<<20. It bounds
	// memory use however long the run lasts.
	Window uint64
	// Without names checkers to disable, for testing the checkers themselves.
	Without []string
}

// checker checks one invariant. observe receives every event in order. Once it has returned a violation, it is not
// called again.
type checker interface {
	observe(e *history.Event) *Violation
	finish() Finding
}

// Suite runs all checkers on one run. It is not safe for concurrent use. The same events yield the same verdict,
// whether they come from a running cluster or from a file.
type Suite struct {
	cfg      Config
	checkers []running
	fired    *faultCounter
	porcu    *secondOpinion
	truth    *firstReports
	pace     progressTracker
	logs     *logModel
	calls    *callLog
	totals   Totals
	counts   callCounts
	before   recent
	reported clientCalls
	restores rollbacks
	first    *Violation
	// commandCounts counts the calls of a user's command, and counts those of the run's own clients.
	commandCounts callCounts
	// judgesCommand is set if the header has history.JudgedCommand, or is that of a Go test.
	judgesCommand bool
	// watches is nil until the first poll of a watch adds that checker.
	watches *watches
	// bare is the current event without its caller and data. No checker needs them, and many keep events.
	bare history.Event
	// ended is set once the Ended event was observed. The history is then complete, so an event that is missing from it
	// did not happen. early is the reason why the run ended before its plan did, or "".
	ended bool
	early string
	// missing is the first result of callresult.Missing for an event, or "".
	missing string
}

// running is an active checker and the violation that it found, if any.
type running struct {
	entry
	checker
	found *Violation
}

// New returns a Suite that has seen no events.
func New(c Config) *Suite {
	if c.Window == 0 {
		c.Window = 1 << 20
	}
	if c.Bounds == nil {
		c.Bounds = DefaultBounds()
	}
	s := &Suite{cfg: c, truth: newFirstReports(c.Header.Replicas, c.Window), logs: newLogModel(c.Header.Replicas),
		calls:         newCallLog(c.Window),
		judgesCommand: c.Header.Test != "" || slices.Contains(c.Header.Parameters, history.JudgedCommand)}
	s.pace = progressTracker{nodes: make([]replicaProgress, c.Header.Replicas), excused: c.Header.Excused,
		slow: map[string]int{}}
	for _, e := range registry {
		if !slices.Contains(c.Without, e.name) {
			s.checkers = append(s.checkers, running{entry: e, checker: e.start(s)})
		}
	}
	if c.Header.Command != "" {
		s.checkers = append(s.checkers, running{entry: commandEntry, checker: &command{}})
	}
	if c.Header.Test != "" {
		result := &testResult{kind: history.Asserted, of: "answered calls of the test"}
		s.checkers = append(s.checkers, running{entry: testEntry, checker: result})
	}
	if c.Header.Model {
		result := &testResult{kind: history.Modeled, of: "replies compared with the model"}
		s.checkers = append(s.checkers, running{entry: repliesEntry, checker: result})
	}
	return s
}

// Observe processes the next event, whose Node must be one of the header's replicas or 0, and returns the violation
// that it reveals, or nil. A violation that the plan allows is kept for the verdict but not returned. Checking
// continues after a violation, since other findings may explain it.
func (s *Suite) Observe(e *history.Event) *Violation {
	s.totals.Events++
	s.totals.Duration = max(s.totals.Duration, e.At)
	if s.missing == "" {
		s.missing = callresult.Missing(e.Text)
	}
	if s.watches == nil && isPoll(e) {
		s.watches = &watches{}
		s.checkers = append(s.checkers, running{entry: watchesEntry, checker: s.watches})
	}
	if e.Command {
		s.commandCounts.learn(e)
	}
	if e.Command && !s.judgesCommand || e.Kind == history.Executed && e.Op != 0 && e.Session == 0 {
		return nil // recorded only for warnings, reports and for the user's own checker
	}
	if !e.Command {
		s.counts.learn(e) // it needs the reply
	}
	defer s.reported.learn(e)
	if e.Kind != history.Modeled && (e.Data != history.Value{} || e.Caller != "") {
		s.bare = *e
		s.bare.Data, s.bare.Caller = history.Value{}, ""
		e = &s.bare
	}
	var found *Violation
	for i := range s.checkers {
		r := &s.checkers[i]
		if _, judges := r.checker.(*committed); judges && e.Kind == history.WriteLost && s.excuses(&r.entry) {
			r.found, r.losable = nil, false // no plan allows a replica to omit a sync
		}
		if r.found != nil {
			continue
		}
		if v := r.judge(e); v != nil && !s.followsMissing(r.name) {
			v.Checker, v.Before = r.name, s.before.events()
			s.reported.complete(v)
			r.found = v
			if found == nil && !s.excuses(&r.entry) {
				found = v
			}
		}
	}
	if !e.Command {
		s.learn(e)
	}
	if s.first == nil {
		s.first = found
	}
	return found
}

// commandChecker is a checker that judges the calls of a user's command too. Its rules must hold for any use of
// sessions, and even if some of its calls are not recorded.
type commandChecker interface {
	observeCommand(e *history.Event) *Violation
}

// judge passes an event to the checker, unless it is a call of a command that the checker does not judge.
func (r *running) judge(e *history.Event) *Violation {
	if !e.Command {
		return r.observe(e)
	}
	if c, ok := r.checker.(commandChecker); ok {
		return c.observeCommand(e)
	}
	return nil
}

// followsMissing reports whether the checker judges the user's program, and that has reached a function that the build
// has replaced. What it does from then on is no evidence.
func (s *Suite) followsMissing(checker string) bool {
	return s.missing != "" && slices.Contains([]string{Properties, Replies, Test, Command}, checker)
}

// learn updates the state that the checkers share. It runs after they have seen the event.
func (s *Suite) learn(e *history.Event) {
	switch e.Kind {
	case history.Ended:
		s.ended, s.early = true, e.Text
	case history.Applied:
		s.truth.learn(e)
	case history.Invoked:
		s.restores.call = max(s.restores.call, e.Op)
	case history.RolledBack:
		s.rollBack(e)
	case history.Returned:
		switch e.Outcome {
		case history.OK:
			s.totals.OK++
		case history.Refused:
			s.totals.Refused++
		case history.Unknown:
			s.totals.Unknown++
		}
	}
	s.pace.learn(e)
	s.logs.learn(e)
	s.calls.learn(e)
	s.before.add(e)
}

// absent stores in f the violation v, whose evidence is that an expected event is missing. If the history is truncated,
// for example because its recorder was killed, the event may just be unrecorded, so f becomes Open (undecided) instead.
func (s *Suite) absent(f *Finding, v *Violation) {
	if s.ended {
		f.State, f.Violation = Broken, v
		return
	}
	f.State, f.Reason = Open, "the history is truncated, and up to that point "+v.Sentence
}

// excuses reports whether the plan allows a violation of the checker.
func (s *Suite) excuses(e *entry) bool {
	return e.losable && s.cfg.Header.MayLose || e.stallable && s.cfg.Header.MayStall
}

// First returns the first violation that Observe returned, or nil.
func (s *Suite) First() *Violation { return s.first }

// Finish runs the final checks and returns the verdict. ctx limits the replays. The Suite must not be used afterwards.
func (s *Suite) Finish(ctx context.Context) Verdict {
	v := Verdict{Totals: s.totals, Calls: s.counts.counts.List()}
	v.Successes = SuccessesOf(v.Calls, &s.cfg.Header)
	v.Totals.Unknown += uint64(len(s.calls.open))
	v.Totals.Rounds = s.rounds()
	for i := range s.checkers {
		r := &s.checkers[i]
		f := r.finish()
		if p, ok := r.checker.(*replayed); ok {
			f = p.run(ctx)
		}
		f.Checker = r.name
		if r.found != nil {
			f.State, f.Violation = Broken, r.found
		}
		if old := s.outside(r.name); old != nil && f.Violation == nil {
			f = *old
		}
		if f.Violation != nil && r.found == nil && s.followsMissing(r.name) {
			f.State, f.Violation = Unseen, nil
		}
		if f.Violation != nil {
			f.Violation.Checker = r.name
			s.reported.complete(f.Violation)
			if f.State, f.Reason = Broken, f.Violation.Sentence; s.excuses(&r.entry) {
				f.State = Excused
			}
		}
		wording.Record(&v, reasonText(r.checker, &f))
		v.Findings = append(v.Findings, f)
	}
	if s.fired != nil {
		v.Faults, v.Marks = s.fired.faults(), s.fired.marks
	}

	var sentence wording.Text
	v.Judgement, sentence = s.conclude(&v)
	for _, warning := range s.warnings(v.Calls) {
		v.Warnings = append(v.Warnings, wording.Record(&v, warning))
	}
	warnings := v.warningText()
	wording.Record(&v, warnings)
	if v.Judgement != verdict.Violation {
		sentence = wording.Concat(sentence, warnings)
	}
	v.Sentence = wording.Record(&v, sentence)

	if b := s.cfg.Before; b != nil && (b.Judgement == verdict.HarnessError || b.Outside) &&
		v.Judgement != verdict.Violation {
		v.Judgement, v.Sentence, v.Outside, v.Untested = b.Judgement, b.Sentence, b.Outside, false
	}
	return v
}

// reasonText returns f.Reason with its parts. f is the finding of c.
func reasonText(c checker, f *Finding) wording.Text {
	if f.Violation != nil {
		return f.Violation.text()
	}
	switch c := c.(type) {
	case properties:
		return c.undecided().Edited(f.Reason)
	case *command:
		return wording.Within(f.Reason, wording.Words(", and no canister answered any of its "))
	}
	return wording.Verbatim(f.Reason)
}

// rounds returns the newest round that the verdict covers. Later rounds were in flight when the run ended.
func (s *Suite) rounds() uint64 {
	if s.first != nil {
		return s.truth.Newest()
	}
	return min(s.truth.Newest(), s.pace.complete())
}

// outside returns the checker's finding from the previous verdict, Config.Before, if that finding cannot be reproduced
// from the history (see Finding.Outside). Otherwise it returns nil.
func (s *Suite) outside(checker string) *Finding {
	if s.cfg.Before == nil {
		return nil
	}
	for i := range s.cfg.Before.Findings {
		if f := &s.cfg.Before.Findings[i]; f.Checker == checker && f.Outside {
			return f
		}
	}
	return nil
}

// Judge checks a complete history and returns its verdict.
func Judge(ctx context.Context, l *history.Log, c Config) Verdict {
	c.Header = l.Header
	s := New(c)
	for i := range l.Events {
		s.Observe(&l.Events[i])
	}
	return s.Finish(ctx)
}
