package cli

import (
	"fmt"
	"regexp"
	"strings"
)

// Limits on the different warnings that are kept, and on the runs that are named for each.
const maxRepeatedWarnings, maxNamedRuns = 20, 3

// RepeatedWarnings collects the warnings of runs. The zero value is empty.
type RepeatedWarnings struct {
	all []*repeatedWarning
	// dropped counts the occurrences of further warnings.
	dropped int
}

type repeatedWarning struct {
	key string
	// text is that of the first run, since counts and examples vary.
	text string
	// named has the first runs, and last the latest.
	named []string
	last  string
	runs  int
}

var (
	// count matches a number that is no part of a name, with the noun whose plural depends on it.
	count = regexp.MustCompile(`(^|[ (])\d[\d,.]*( (call|time)s?\b)?`)
	// example matches the end of a warning about a method's failures, which quotes one of them.
	example = regexp.MustCompile(`(?s), (most often|the last one) .*`)
)

// Add adds a warning of the named run. Those of one run must be added together.
func (w *RepeatedWarnings) Add(run, text string) {
	key := count.ReplaceAllString(example.ReplaceAllString(text, ""), "#")
	for _, known := range w.all {
		if known.key == key {
			known.add(run)
			return
		}
	}

	if len(w.all) == maxRepeatedWarnings {
		w.dropped++
		return
	}
	w.all = append(w.all, &repeatedWarning{key: key, text: text, named: []string{run}, last: run, runs: 1})
}

func (w *repeatedWarning) add(run string) {
	if run == w.last {
		return
	}
	w.last = run
	w.runs++
	if len(w.named) < maxNamedRuns {
		w.named = append(w.named, run)
	}
}

// Lines returns a line for each warning, such as "WARNING: in seed 1, … (also in seeds 2, 5 and 7 more)". Its counts
// are those of the first run, so that is named first. noun is that for a run.
func (w *RepeatedWarnings) Lines(noun string) (lines []string) {
	for _, known := range w.all {
		line := fmt.Sprintf("WARNING: in %s %s, %s", noun, known.named[0], strings.TrimSuffix(known.text, "."))
		others := strings.Join(known.named[1:], ", ")
		if more := known.runs - len(known.named); more > 0 {
			others += fmt.Sprintf(" and %d more", more)
		}

		switch {
		case known.runs == 2:
			line += fmt.Sprintf(" (also in %s %s)", noun, others)
		case known.runs > 2:
			line += fmt.Sprintf(" (also in %ss %s)", noun, others)
		}
		lines = append(lines, line+".")
	}

	if w.dropped > 0 {
		lines = append(lines, fmt.Sprintf("WARNING: --json has %d more.", w.dropped))
	}
	return lines
}
