package clustertest

import (
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
	"github.com/lockstep-raft/lockstep/clustertest/internal/trace"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// The checks that a failure can belong to, apart from the cluster's own.
const (
	checkTest       = check.Test
	checkModel      = check.Replies
	checkProperties = check.Properties
)

// failure is the reason why a run does not pass.
type failure struct {
	// Shrinking keeps a smaller case if it fails with the same Check and Key.
	Check, Key string
	// Text is in the stored spelling. Parts has the parts of its beginning, and may be empty.
	Text  string
	Parts wording.Text `json:",omitempty"`
	// Undecided is set if the run could not be judged, and Outside if its process has failed outside the run.
	Undecided, Outside bool
	// at is the call that the judge rejected, or nil.
	at *entry
	// knowsTime is set if the model's method that has rejected the call takes a Call.
	knowsTime bool
}

// isRepeated reports whether the failure's case is shrunk, saved and run again for a report.
func (f *failure) isRepeated() bool { return !f.Undecided && !f.Outside }

// same reports whether g is the failure f again.
func (f *failure) same(g *failure) bool {
	return g != nil && g.isRepeated() && f.Check == g.Check && f.Key == g.Key
}

// outcome is the result of one run.
type outcome struct {
	Failure *failure
	// Calls lists the calls before a failure. BlamesCall is set if the judge has rejected the last of them.
	Calls      trace.List
	BlamesCall bool
	// Service is nil unless the test has processes or HTTP clients.
	Service *serviceOutcome `json:",omitempty"`
	// Steps are those that began before the failure or the end, in order; at most maxSteps.
	Steps []step
	// Needs is set if the run was abandoned, because the test needs more than it offered.
	Needs need
	// Untested is the reason why the run says nothing about the program, or "".
	Untested string
	// Answered counts the answered calls, and Took is the virtual time until the test returned, without pauses.
	Answered int
	Took     time.Duration

	pauses   []takenPause // those before the failure or the end
	harmless bool         // no fault of a simulated cluster or of a script had an effect
	// story is set by the run for a report, if a property of a Go program is false.
	story *story.Story
}

func (o *outcome) passes() bool { return o.Failure == nil && o.Needs == 0 }

// outages returns those that have struck.
func (o *outcome) outages() []outage.Outage {
	if o.Service == nil {
		return nil
	}
	return o.Service.Outages
}
