package story

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Story describes the calls that lead to a failure.
type Story struct {
	// Summary says where the steps come from. It may be empty.
	Summary string `json:"summary,omitempty"`
	// Start is the call of the constructor, if that has arguments and the steps begin in the state that it returns.
	Start string `json:"start,omitempty"`
	Steps []Step `json:"steps,omitempty"`
	// Notes are sentences about what is left out.
	Notes []string `json:"notes,omitempty"`
	// Test is the native test that makes the same calls, or nil.
	Test *Test `json:"test,omitempty"`
}

// Step is a call or another event, with its effects.
type Step struct {
	// Number is 0 for the final check of a property, and for a gap.
	Number int `json:"number,omitempty"`
	// Omitted makes the step a gap, which stands for that many steps.
	Omitted int `json:"omitted,omitempty"`
	// Time is counted from the first state, unless the step is Untimed.
	Time    time.Duration `json:"time_ns"`
	Untimed bool          `json:"-"`
	// Text is a call as Go would write it, or describes another event.
	Text   string `json:"text,omitempty"`
	Result string `json:"result,omitempty"`
	// Details are the frames of a panic, innermost first, or the parts of an event.
	Details []string `json:"details,omitempty"`
	Log     []string `json:"log,omitempty"`
	Changes []string `json:"changes,omitempty"`
	// State is the state after the step, for pages.
	State []string `json:"state,omitempty"`
}

// Test describes a native Go test that was written for a failure.
type Test struct {
	Path string `json:"path"`
	// Failed counts the Runs in which it failed like the story.
	Failed int `json:"failed"`
	Runs   int `json:"runs"`
	// Denied is an action that the sandbox has denied the test, or "". Runs with a denial are not among the Failed.
	Denied string `json:"denied,omitempty"`
	// NotRun is the reason why there are no Runs, or "".
	NotRun string `json:"not_run,omitempty"`
	// Command copies the test into its package, and runs it.
	Command string `json:"command"`
}

// Sentence says how often the test fails.
func (t *Test) Sentence() string {
	const warning = "the command below has no sandbox"
	fails := fmt.Sprintf("%s fails natively, %d of %d times", t.Path, t.Failed, t.Runs)

	switch {
	case t.NotRun != "":
		return fmt.Sprintf("%s compiles, but did not run: %s", t.Path, t.NotRun)
	case t.Denied != "" && t.Failed == 0:
		return fmt.Sprintf("%s is unconfirmed: the sandbox denied its attempt to %s; %s", t.Path, t.Denied, warning)
	case t.Denied != "":
		return fmt.Sprintf("%s; in other runs the sandbox denied its attempt to %s, and %s", fails, t.Denied, warning)
	case t.Failed == 0:
		return fmt.Sprintf("%s does not fail natively in %s; it may depend on map order or random numbers", t.Path,
			display.Count(uint64(t.Runs), "run"))
	}
	return fails
}

// HasSteps reports whether s, which may be nil, can replace another list of the calls.
func (s *Story) HasSteps() bool { return s != nil && len(s.Steps) > 0 }

// NoFaults starts the Summary of calls that have failed without a cluster too.
const NoFaults = "It needs no faults"

// NeedsNoFaults reports whether s, which may be nil, has such calls.
func (s *Story) NeedsNoFaults() bool { return s != nil && strings.HasPrefix(s.Summary, NoFaults) }

// Lines returns the story for a terminal, with control codes escaped. A nil story has none.
func (s *Story) Lines() (lines []string) {
	if s == nil {
		return nil
	}
	if s.Summary != "" {
		lines = append(lines, s.Summary)
	}

	var numberWidth, timeWidth int
	for _, step := range s.Steps {
		numberWidth = max(numberWidth, len(step.Label()))
		timeWidth = max(timeWidth, utf8.RuneCountInString(step.Clock()))
	}
	if s.Start != "" {
		lines = append(lines, fmt.Sprintf("  %*s  %*s  %s", numberWidth, "", timeWidth, "", s.Start))
	}
	for _, step := range s.Steps {
		head := fmt.Sprintf("  %*s  %-*s  ", numberWidth, step.Label(), timeWidth, step.Clock())
		if timeWidth == 0 {
			head = strings.TrimSuffix(head, "  ")
		}
		lines = append(lines, head+step.Headline())
		for _, effect := range step.Effects() {
			lines = append(lines, strings.Repeat(" ", utf8.RuneCountInString(head)+2)+effect)
		}
	}

	lines = append(lines, s.Notes...)
	if t := s.Test; t != nil {
		lines = append(lines, "debug it: "+t.Sentence(), "          "+t.Command)
	}
	for i := range lines {
		lines[i] = display.OneLine(lines[i])
	}
	return lines
}

// Tail returns a copy with the last steps that fit in n lines, at least one, after a gap for the others. Only whole
// steps are left out, since changes would otherwise appear below the wrong call.
func (s *Story) Tail(n int) *Story {
	first := len(s.Steps)
	for ; first > 0; first-- {
		n -= 1 + len(s.Steps[first-1].Effects())
		if n < 0 && first < len(s.Steps) {
			break
		}
	}

	var gap Step
	for _, step := range s.Steps[:first] {
		gap.Omitted += max(step.Omitted, 1)
	}

	tail := *s
	if gap.Omitted > 0 {
		tail.Steps = append([]Step{gap}, s.Steps[first:]...)
	}
	return &tail
}

// Text returns Lines, each with a line end.
func (s *Story) Text() string {
	var b strings.Builder
	for _, line := range s.Lines() {
		b.WriteString(line + "\n")
	}
	return b.String()
}

// Label returns the step's number, or "".
func (s Step) Label() string {
	if s.Number == 0 {
		return ""
	}
	return strconv.Itoa(s.Number)
}

// Clock returns the step's time, or "" if it has none.
func (s Step) Clock() string {
	if s.Omitted > 0 || s.Untimed {
		return ""
	}
	return s.Time.String()
}

// Headline returns the call with its result.
func (s Step) Headline() string {
	switch {
	case s.Omitted > 0:
		return "… " + display.Count(uint64(s.Omitted), "more step")
	case s.Result == "":
		return s.Text
	}
	return s.Text + " → " + s.Result
}

// Effects returns the lines below the headline.
func (s Step) Effects() (lines []string) {
	lines = append(lines, s.Details...)
	for _, line := range s.Log {
		lines = append(lines, "log: "+line)
	}
	return append(lines, s.Changes...)
}
