package clustertest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/story/record"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/diagnose"
)

// maxStepLog limits the texts that are kept of what the programs print in one step.
const maxStepLog = 1000

// storyRecorder records the steps of one run without Raft. Its methods do nothing if it is nil.
type storyRecorder struct {
	*record.Recorder
	names []string
	steps int

	mu      sync.Mutex
	printed []string
}

func (s *storyRecorder) print(_ fsm.CanisterID, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.printed) < maxStepLog {
		s.printed = append(s.printed, text)
	}
}

// takePrinted returns what the programs have printed since it was last called.
func (s *storyRecorder) takePrinted() (printed []string) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	printed, s.printed = s.printed, nil
	return printed
}

// stepped records a step of x. msg is nil for a timer, or a call between programs.
func (s *storyRecorder) stepped(x *explorer, msg *fsm.Message, r *fsm.StepResult) {
	if s == nil {
		return
	}
	s.steps++
	e := record.Event{Number: s.steps, Time: x.Time(), Result: r.Result, Log: s.takePrinted()}

	switch {
	case msg == nil:
		e.Text = "a timer runs, or a call between programs"
	case msg.Kind == fsm.KindUpdate:
		e.Canister, e.Method, e.Arg = msg.Canister, msg.Method, msg.Arg
	default:
		e.Text = msg.Kind.String() + " of " + msg.Canister
	}
	s.Add(e, record.StateOf(x.Explorer, s.names))
}

func (s *storyRecorder) kept() []fsm.SavedState {
	if s == nil {
		return nil
	}
	return s.Kept()
}

// retellNoRaft runs a failed case again. If a property of a Go program fails, the outcome has a story. The run needs a
// machine of its own, since that of the other runs drops what the programs print.
func (ts *tester) retellNoRaft(f *finding) outcome {
	p, property := ts.programs.falseProperty(f.outcome.Failure)
	if p == nil {
		return ts.runNoRaft(f.testCase)
	}

	s := new(storyRecorder)
	x, err := newExplorer(ts.programs, ts.pool.Modules, s.print)
	if err != nil {
		return undecided(err)
	}
	for _, p := range ts.programs.List {
		s.names = append(s.names, p.Name)
	}
	s.Recorder = record.New(record.StateOf(x.Explorer, s.names), record.Options{Start: x.Time()})
	x.story = s

	own := *ts
	own.explorer = x
	o := own.runNoRaft(f.testCase)
	if again, q := ts.programs.falseProperty(o.Failure); again == p && q.Method == property.Method {
		o.story, err = s.end(x, property)
	}
	if err = errors.Join(err, x.close()); err != nil {
		return undecided(err)
	}
	return o
}

// end adds the check of the property that has failed, and returns the story.
func (s *storyRecorder) end(x *explorer, q fsm.Query) (*story.Story, error) {
	s.takePrinted()
	result, err := x.Query(q, 0)
	if err != nil {
		return nil, err
	}
	s.Add(record.Event{Time: x.Time(), Canister: q.Canister, Method: q.Method, Arg: q.Arg, Result: result,
		Log: s.takePrinted()}, nil)

	told := s.Story()
	told.Summary = "calls, in the order of the log:"
	return told, nil
}

// storyOfSimulation returns the story of a simulated run, or nil, and adds it to the report in dir.
func (ts *tester) storyOfSimulation(ctx context.Context, out *sim.Outcome, dir string) *story.Story {
	if out.Result.Verdict.Leading != checkProperties {
		return nil
	}
	c := diagnose.Config{Findings: out.Result.Verdict.Findings, Modules: ts.programs.initial(), Cache: ts.pool.Modules,
		Report: dir}
	d := diagnose.Run(ctx, c, diagnose.Entries(nil, out.Result.Log))
	if d == nil {
		return nil
	}
	if err := diagnose.AddToReport(dir, d.Story); err != nil {
		ts.t.Logf("the report is incomplete: %v", err)
	}
	return d.Story
}

// falseProperty returns the Go program whose property a failure names, and the query of that property. For any other
// failure, the program is nil.
func (ps *programs) falseProperty(f *failure) (*program, fsm.Query) {
	if f == nil || f.Check != checkProperties {
		return nil, fsm.Query{}
	}
	subject, _, _ := strings.Cut(f.Text, " ")
	p, name := ps.split(subject)
	if slices.ContainsFunc(p.Versions, func(v *version) bool { return !v.Go }) {
		return nil, fsm.Query{}
	}
	return p, fsm.Query{Canister: p.Name, Method: name, Arg: []byte(appproperty.Arg)}
}
