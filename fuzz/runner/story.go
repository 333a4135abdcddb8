package runner

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/story/record"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/native/gotest"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
)

// Account describes the failure of a Go program. It is empty for any other canister.
type Account struct {
	// Story shows the calls with the fields that each has changed.
	Story *story.Story `json:"story,omitempty"`
	// Scenario holds the same calls, for a native test.
	Scenario gotest.Scenario `json:"-"`
	// Obstacle says why there can be no native test, or is "".
	Obstacle string `json:"-"`

	// waits counts the steps that Story leaves out, because they only let time pass.
	waits int
}

// AddNote adds a sentence to the story. It does nothing without a story, or if note is "".
func (a *Account) AddNote(note string) {
	if a.Story != nil && note != "" {
		a.Story.Notes = append(a.Story.Notes, note)
	}
}

// accountBuilder applies the steps of a failure, and makes its Account.
type accountBuilder struct {
	*Runner
	Account
	// app is the canister that fails.
	app *App
	// names lists all configured canisters, whose states the story follows.
	names    []string
	recorder *record.Recorder
	// number is the number of the latest step in the story.
	number int
	// numbers maps the labels of steps to their numbers in the story.
	numbers map[int]int
}

// Account applies the steps of f once more, and describes them. Reading states is slow, so it does not happen before a
// sequence is known to fail.
func (r *Runner) Account(f *Counterexample) (_ Account, err error) {
	app := r.App(f.canisterName())
	if app == nil || !app.IsGoPackage() {
		return Account{}, nil
	}

	// The machine of a search discards the programs' output, which the story shows. So a new machine is needed.
	if r.narrator == nil {
		if r, err = r.newNarratedRunner(r.engine); err != nil {
			return Account{}, err
		}
		defer func() { err = errors.Join(err, r.Close()) }()
	}

	a := &accountBuilder{Runner: r, app: app, numbers: map[int]int{}}
	for _, app := range r.Apps {
		a.names = append(a.names, app.Name)
	}

	// The repeated steps must not add to the counts of the result.
	stats := r.Stats
	defer func() { r.Stats, r.LiveStates, r.upgradeAsked = stats, nil, false }()
	r.Stats = NewStats(r.Target)
	r.Focus(f.Key)
	r.Ended = nil
	r.upgradeAsked = f.Problem == sequence.ProblemUpgrade

	// If the failure does not repeat, there is no account.
	err = a.applyAll(f.Trace.Steps())
	if _, failed := errors.AsType[*Counterexample](err); !failed {
		if err == ErrCutShort || err == ErrSkipped {
			err = nil
		}
		return Account{}, err
	}

	if err := a.end(f); err != nil {
		return Account{}, err
	}
	a.Story = a.recorder.Story()
	if !app.Restored && r.Config.Private == "" {
		a.Story.Start = callprint.New(app.First.Module.Wasm, app.First.Module.Interface).Constructor(app.Arg)
	}
	return a.Account, nil
}

// applyAll applies the steps from the initial state, and records each in the story and the scenario. It returns the
// error that has ended them, which should be the failure.
func (a *accountBuilder) applyAll(steps []sequence.Step) error {
	err := a.Begin()
	a.recorder = record.New(a.state(), record.Options{Start: a.Explorer.Time(), Private: a.Config.Private})
	a.LiveStates = a.recorder.Kept
	a.Scenario = gotest.Scenario{Start: a.now(), Arg: a.app.Arg}

	for i := 0; i < len(steps) && err == nil; i++ {
		s := &steps[i]
		a.Resolve(s)
		a.narrator.events, a.narrator.result = nil, fsm.Result{}
		a.AllowFullFuel()
		err = a.Apply(*s)
		s = a.sent(s)

		// A wait shows in the time of the next step.
		if s.Action != sequence.Wait || i == len(steps)-1 {
			a.number++
			a.numbers[s.Label] = a.number
			a.recorder.Add(a.event(s), a.state())
			a.addToScenario(s, steps[i+1:])
		} else {
			a.waits++
		}
	}
	return err
}

func (a *accountBuilder) state() *record.State { return record.StateOf(a.Explorer, a.names) }
func (a *accountBuilder) now() time.Time       { return time.Unix(0, a.Explorer.Time()).UTC() }

// event describes the step that has just been applied.
func (a *accountBuilder) event(s *sequence.Step) record.Event {
	e := record.Event{Number: a.number, Time: a.Explorer.Time(), Canister: s.Canister, Result: a.narrator.result}
	var texts []string
	for _, event := range a.narrator.events {
		texts = append(texts, event.Text)
		e.Log = append(e.Log, a.ownLines(event.Prints)...)
	}

	callee := a.App(s.Canister)
	switch {
	case s.Action == sequence.Call && callee != nil && callee.IsGoPackage():
		e.Method, e.Arg, e.Times = s.Method, s.Arg, s.Times
		if len(s.References) > 0 {
			e.Parts = []string{referencesText(s, a.numbers)}
		}
	case s.Action == sequence.Upgrade && e.Result.Status == fsm.StatusTrapped:
		e.Text = s.Canister + " is upgraded"
	case len(texts) > 0:
		e.Text, e.Parts = texts[0], texts[1:]
	}
	return e
}

// ownLines returns the prints of Go programs, without the canister's name that the narrator has added.
func (a *accountBuilder) ownLines(prints []string) (lines []string) {
	for _, print := range prints {
		if text, isGo := a.goPrint(print); isGo {
			lines = append(lines, text)
		}
	}
	return lines
}

// goPrint returns the text of an element of Event.Prints, and reports whether a Go program has printed it.
func (t *Target) goPrint(print string) (text string, isGo bool) {
	name, text, _ := strings.Cut(print, ": ")
	app := t.App(name)
	return text, app != nil && app.IsGoPackage()
}

// dropGoPrints removes the log lines that a private story leaves out. JSON and the page show events too.
func (t *Target) dropGoPrints(events []Event) {
	for i := range events {
		events[i].Prints = slices.DeleteFunc(slices.Clone(events[i].Prints), func(print string) bool {
			_, isGo := t.goPrint(print)
			return isGo
		})
	}
}

// addToScenario adds the step that has just been applied, if a native test must make it. later are the steps after it.
func (a *accountBuilder) addToScenario(s *sequence.Step, later []sequence.Step) {
	switch {
	case s.Action == sequence.Wait || s.Action == sequence.Rest:
	case s.Canister != a.app.Name || s.Action.Delivers():
		a.Obstacle = fmt.Sprintf("step %d involves another program", a.number)
	case s.Action == sequence.Upgrade:
		a.Obstacle = fmt.Sprintf("step %d is an upgrade", a.number)
	case s.Action == sequence.Call:
		// A replica discards the effects of a query and of a panic, and a native test would not. So such a call is made
		// only if it is the final panic, or if a later call uses its reply.
		status := a.narrator.result.Status
		tookEffect := status == fsm.StatusReplied && !slices.Contains(a.app.AllQueries(), s.Method)
		if tookEffect || len(later) == 0 && status == fsm.StatusTrapped || sequence.IsReferred(later, s.Label) {
			call := gotest.ScenarioCall{Step: a.number, Time: a.now(), Method: s.Method, Arg: s.Arg, Times: s.Times}
			call.Reply = a.narrator.result.Reply
			if decoded := a.app.Last.Commands[s.Method].Text(s.Arg); decoded != "" {
				call.Comment = a.app.GoMethods[s.Method] + decoded
			}
			for _, r := range s.References {
				call.References = append(call.References, gotest.ScenarioReference{Value: r.Value.Text,
					IsInteger: r.Value.IsInteger, Step: a.numbers[r.Of], Path: r.Path})
			}
			a.Scenario.Calls = append(a.Scenario.Calls, call)
		}
	}
}

// end completes the scenario. If f is the failure of a property, it also adds the failed check to the story.
func (a *accountBuilder) end(f *Counterexample) error {
	isProperty := f.Problem == sequence.ProblemInvariant || f.Problem == sequence.ProblemAtRest
	switch {
	case a.app.Restored:
		a.Obstacle = "the calls begin in a restored state"
	case a.Obstacle != "":
	case a.app.First != a.app.Last:
		a.Obstacle = "the calls are made on the older release"
	case !isProperty && f.Problem != sequence.ProblemTrap:
		a.Obstacle = "only a false property or a panic can fail natively"
	}
	a.Scenario.Description = a.Terms().Render(f.text())
	if !isProperty {
		return nil
	}

	a.narrator.prints = nil
	q := fsm.Query{Canister: a.app.Name, Method: f.detail, Arg: propertyArg, Caller: a.Owner()}
	result, err := a.Explorer.Query(q, 0)
	a.recorder.Add(record.Event{Time: a.Explorer.Time(), Canister: q.Canister, Method: q.Method, Arg: q.Arg,
		Result: result, Log: a.ownLines(a.narrator.prints)}, nil)
	a.Scenario.Property, a.Scenario.End = q.Method, a.now()
	a.Scenario.PropertyPanics = result.Status == fsm.StatusTrapped
	return err
}
