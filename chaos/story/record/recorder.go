package record

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// A story has the first firstSteps and the last lastSteps of a longer run.
const firstSteps, lastSteps = 20, 40

// Options are the settings of a Recorder.
type Options struct {
	// Start is the time of the first state, in nanoseconds since 1970.
	Start int64
	// Private, unless it is "", leaves out fields and log lines, and is the note that says so.
	Private string
}

// State is the state between two steps. It must stay readable until Recorder.Story has returned.
type State struct {
	Canisters []statesource.Canister
	saved     fsm.SavedState
}

// StateOf returns the current state of the named canisters of an Explorer. Recorder.Kept says how long it is needed.
func StateOf(e *fsm.Explorer, names []string) *State {
	other := func(c statesource.Canister) bool { return !slices.Contains(names, c.Name) }
	return &State{Canisters: slices.DeleteFunc(statesource.FromExplorer(e), other), saved: e.Save()}
}

// Event is a step as the state machine has seen it.
type Event struct {
	// Number is 0 for the check of a property.
	Number int
	Time   int64

	// A call has these. Times is above 1 if it was repeated, and Result is then the last one.
	Canister, Method string
	Arg              []byte
	Times            int
	Result           fsm.Result

	// Text describes any other event, and Parts what happened within it.
	Text  string
	Parts []string

	// Log is what the programs printed. A text may have several lines.
	Log []string
}

type entry struct {
	Event
	before, after *State
}

// Recorder collects the steps of one run.
type Recorder struct {
	options Options
	state   *State
	entries []entry
	omitted int // after the first firstSteps entries
}

// New returns a Recorder for a run that begins in the state first.
func New(first *State, o Options) *Recorder { return &Recorder{options: o, state: first} }

// Add records a step. after is the state that it leads to, or nil if that is unchanged or belongs to a later step.
func (r *Recorder) Add(e Event, after *State) {
	if after == nil {
		after = r.state
	}
	if len(r.entries) == firstSteps+lastSteps {
		r.entries = slices.Delete(r.entries, firstSteps, firstSteps+1)
		r.omitted++
	}
	r.entries = append(r.entries, entry{Event: e, before: r.state, after: after})
	r.state = after
}

// Kept returns the states of StateOf whose pages must not be freed yet. r may be nil.
func (r *Recorder) Kept() []fsm.SavedState {
	if r == nil {
		return nil
	}
	kept := []fsm.SavedState{r.state.saved}
	for _, e := range r.entries {
		kept = append(kept, e.before.saved, e.after.saved)
	}
	return kept
}

// Story describes the recorded steps.
func (r *Recorder) Story() *story.Story {
	s := &story.Story{Steps: make([]story.Step, len(r.entries))}
	reader := newFieldReader(time.Unix(0, r.options.Start).UTC())

	// The last steps matter most, so they come first where the limits are shared.
	for i, e := range slices.Backward(r.entries) {
		step := &s.Steps[i]
		*step = reader.programs.describe(&e)
		step.Time = time.Duration(e.Time - r.options.Start)
		if r.options.Private == "" {
			reader.addFields(step, e.before, e.after)
		} else {
			step.Log = nil
		}
	}

	if r.omitted > 0 {
		s.Steps = slices.Insert(s.Steps, firstSteps, story.Step{Omitted: r.omitted})
	}
	s.Notes = reader.notes
	if r.options.Private != "" {
		s.Notes = append(s.Notes, r.options.Private)
	}
	return s
}
