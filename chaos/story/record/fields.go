package record

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

const (
	// maxChanges and maxValues limit the changes and the state of one program at one step.
	maxChanges, maxValues = 12, 200
	// maxStateBytes limits the states of all steps together.
	maxStateBytes = 256 << 10
	// maxReads bounds one comparison, at some hundred thousand entries. After maxIncomplete comparisons that were
	// incomplete, the remaining steps get none.
	maxReads      = 20_000_000
	maxIncomplete = 3
)

// fieldReader adds changes and states to the steps of one story, within the limits that they share.
type fieldReader struct {
	programs programs
	notes    []string

	stateBytes, incomplete int
	// unreadable has the canisters whose state could not be read.
	unreadable []string
}

func newFieldReader(day time.Time) *fieldReader {
	return &fieldReader{programs: programs{day: day, byHash: map[canister.ModuleHash]*program{}}}
}

func (r *fieldReader) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(r.notes, text) {
		r.notes = append(r.notes, text)
	}
}

// addFields gives a step the changes and the new state of each Go program that has run in it.
func (r *fieldReader) addFields(step *story.Step, before, after *State) {
	for i := range after.Canisters {
		now := &after.Canisters[i]
		old := statesource.Named(before.Canisters, now.Name)
		unchanged := old == nil || old.Version == now.Version && old.Hash == now.Hash
		if unchanged || slices.Contains(r.unreadable, now.Name) || !r.programs.of(now).isGo() {
			continue
		}
		if r.incomplete >= maxIncomplete {
			r.note("The state is too large or too deep to compare at every step, so only the last steps have changes.")
			return
		}

		changes, state, err := r.read(old, now)
		if err != nil {
			r.unreadable = append(r.unreadable, now.Name)
			r.note("The changes of %s are left out: %v.", now.Name, err)
			continue
		}
		prefix := ""
		if len(after.Canisters) > 1 {
			prefix = now.Name + ": "
		}
		for _, line := range changes {
			step.Changes = append(step.Changes, shortened(prefix+line))
		}
		for _, line := range state {
			step.State = append(step.State, shortened(prefix+line))
		}
	}
}

func (r *fieldReader) options(values int) gostate.Options {
	return gostate.Options{Values: values, Steps: maxReads, Day: r.programs.day, Familiar: true}
}

func (r *fieldReader) open(c *statesource.Canister) (*gostate.State, error) {
	p := r.programs.of(c)
	if p.err != nil {
		return nil, p.err
	}
	return p.layout.Open(c.Memory)
}

// read returns the changes from one state of a canister to the next, and the lines of the latter.
func (r *fieldReader) read(old, now *statesource.Canister) (changes, state []string, err error) {
	a, err := r.open(old)
	if err != nil {
		return nil, nil, err
	}
	b, err := r.open(now)
	if err != nil {
		return nil, nil, err
	}
	found, err := gostate.Compare(a, b, "", r.options(maxChanges))
	if err != nil {
		return nil, nil, err
	}

	for _, change := range found.List {
		changes = append(changes, change.String())
	}
	if found.More > 0 {
		changes = append(changes, "… "+display.Count(found.More, "more change"))
	}
	for _, part := range found.Opaque {
		r.note("Changes cannot be shown in %s.", part)
	}
	if found.Incomplete != "" {
		r.incomplete++
		changes = append(changes, "… more may have changed: "+found.Incomplete)
	}
	return changes, r.show(b), nil
}

// show returns the lines of a state, or one line that says why there are none.
func (r *fieldReader) show(s *gostate.State) []string {
	const tooMany = "left out: the states of the later steps have used up the report's limit"
	if r.stateBytes > maxStateBytes {
		return []string{tooMany}
	}
	root, err := s.Show("", r.options(maxValues))
	if err != nil {
		return []string{"left out: the state is too large, or cannot be read"}
	}

	lines := root.Lines(func(string) string { return "left out" })
	for _, line := range lines {
		r.stateBytes += min(len(line), maxLineBytes)
	}
	if r.stateBytes > maxStateBytes {
		return []string{tooMany}
	}
	return lines
}
