package clustertest

import (
	"fmt"
	"slices"
	"strings"
)

// periodicWord in Options.Without switches the calls of periodic methods off.
const periodicWord = "periodic"

// choosePeriodic decides whether the leader calls the periodic methods in generated cases. A leader calls all or none.
func (ts *tester) choosePeriodic() error {
	var methods []*method
	for _, p := range ts.programs.List {
		for _, v := range p.Versions {
			for _, m := range v.methods {
				if m.period != 0 {
					methods = append(methods, m)
				}
			}
		}
	}
	if len(methods) == 0 || slices.Contains(ts.options.Without, periodicWord) {
		return nil
	}

	lacking := ts.unmodeled(methods)
	switch {
	case lacking == "":
		ts.isPeriodic = true
	case ts.options.Periodic:
		return fmt.Errorf("Options.Periodic is set, but the model lacks %s", lacking)
	default:
		ts.periodicNote = "note: no //lockstep:every method was called, since the model lacks " + lacking
	}
	return nil
}

// unmodeled returns the names of the methods that the model lacks, or "" if it has all, or if there is no model.
func (ts *tester) unmodeled(methods []*method) string {
	if ts.options.Model == nil {
		return ""
	}

	model := newModel(ts.options.Model)
	var names []string
	for _, m := range methods {
		if _, err := model.find(m); err != nil {
			names = append(names, m.title)
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// callsPeriodic reports whether the leader calls the periodic methods in a case. Before format 5, the option decided.
func (ts *tester) callsPeriodic(tc *testCase) bool { return tc.Periodic || ts.options.Periodic }
