package story

import (
	"fmt"
	"slices"
	"strings"
)

// abridgement says which parts of a story to leave out.
type abridgement struct {
	// Ordinary steps before the index plain lose their changes, and those before ordinary are omitted. All steps before
	// the index all are.
	plain, ordinary, all int
	// list limits the lines of the notes, and of each list of a step's effects.
	list int
}

// Abridged returns the story with as few omissions as fits demands, or else with all. The first to go are the changes
// of early steps, and then those steps. The last are the calls of Snapshot and Restore, and the first differences.
func (s *Story) Abridged(fits func(*Story) bool) *Story {
	const lastSteps, longList, shortList = 3, 12, 4
	n := len(s.Steps)
	a := abridgement{list: longList}

	short := s
	for !fits(short) {
		switch {
		case a.plain < n-lastSteps:
			a.plain++
		case a.ordinary < n-lastSteps:
			a.ordinary++
		case a.list > shortList:
			a.list--
		case a.ordinary < n:
			a.ordinary++
		case a.list > 2:
			a.list--
		case a.all < n-1:
			a.all++
		default:
			return short
		}
		short = a.apply(s)
	}
	return short
}

func (a abridgement) apply(s *Story) *Story {
	short := *s
	short.Steps = nil
	short.Notes = a.cut(s.Notes)

	for i, step := range s.Steps {
		isOrdinary := s.isOrdinary(i)
		if step.Omitted > 0 || i < a.all || isOrdinary && i < a.ordinary {
			if i == 0 || short.Steps[len(short.Steps)-1].Omitted == 0 {
				short.Steps = append(short.Steps, Step{})
			}
			short.Steps[len(short.Steps)-1].Omitted += max(step.Omitted, 1)
			continue
		}

		if isOrdinary && i < a.plain {
			step.Log = nil
			step.Changes = nil
		}
		step.Details = a.cut(step.Details)
		step.Log = a.cut(step.Log)
		step.Changes = a.cut(step.Changes)
		short.Steps = append(short.Steps, step)
	}
	return &short
}

func (a abridgement) cut(lines []string) []string {
	if len(lines) <= a.list {
		return lines
	}
	kept := a.list - 1
	return append(lines[:kept:kept], fmt.Sprintf("… %d more lines", len(lines)-kept))
}

// isOrdinary reports whether step i is a command other than the last. A module's call of Snapshot has a number too.
func (s *Story) isOrdinary(i int) bool {
	isCommand := func(step Step) bool { return step.Number > 0 && !strings.HasPrefix(step.Text, "Snapshot(") }
	return isCommand(s.Steps[i]) && slices.ContainsFunc(s.Steps[i+1:], isCommand)
}
