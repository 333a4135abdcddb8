package gotest

import (
	"fmt"
	"go/types"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// This file writes the statements with which a generated test logs each call and its results.

// maxLoggedArguments bounds the source text of the arguments that a log line repeats, in bytes.
const maxLoggedArguments = 50

// loggedCall returns the statements that make a call and log its results, in a line such as
//
//	step 2: Pay("a", "b", 20) → ok
//
// call is the expression for the call. The statements declare a variable for each result except a final error, with
// the given names.
func (w *testWriter) loggedCall(c ScenarioCall, call string, names []string) string {
	results, fails := gotypes.Results(w.method(c.Method))
	prefix, format := w.logLabel(c, call)+" → ", resultFormat(results)
	list := strings.Join(names, ", ")

	switch {
	case len(results) == 0 && fails:
		return w.logf(prefix+"%s", fmt.Sprintf("%s(%q, %s)", w.useOutcome(), format, call))
	case len(results) == 0:
		return call + "\n" + w.logf(prefix+format)
	case fails:
		outcome := fmt.Sprintf("%s(%s(%q, %s), err)", w.useOutcome(), w.std("fmt", "Sprintf"), format, list)
		return list + ", err := " + call + "\n" + w.logf(prefix+"%s", outcome)
	}
	return list + " := " + call + "\n" + w.logf(prefix+format, names...)
}

// logLabel returns the beginning of a call's log line, such as `step 2: Pay("a", "b", 20)`, escaped for use in a
// format.
func (w *testWriter) logLabel(c ScenarioCall, call string) string {
	method, arguments, _ := strings.Cut(strings.TrimPrefix(call, w.stateName+"."), "(")
	arguments = strings.TrimSuffix(arguments, ")")
	if len(arguments) > maxLoggedArguments || strings.Contains(arguments, "\n") {
		arguments = "…"
	}
	return fmt.Sprintf("step %d: %s(%s)", c.Step, method, strings.ReplaceAll(arguments, "%", "%%"))
}

// logf returns a call of t.Logf. Even a format without arguments needs Logf: go test refuses a call of Log whose text
// looks like a format.
func (w *testWriter) logf(format string, args ...string) string {
	literal := strconv.Quote(format)
	if strings.Contains(format, `"`) && strconv.CanBackquote(format) {
		literal = "`" + format + "`"
	}
	return w.testName + ".Logf(" + strings.Join(slices.Concat([]string{literal}, args), ", ") + ")"
}

// resultFormat returns the format for the results of a call that has succeeded.
func resultFormat(results []types.Type) string {
	var verbs []string
	for _, t := range results {
		if gotypes.IsBasicWith(t, types.IsString) || gotypes.IsByteSlice(t) {
			verbs = append(verbs, "%q")
		} else {
			verbs = append(verbs, "%+v")
		}
	}

	switch len(verbs) {
	case 0:
		return "ok"
	case 1:
		return verbs[0]
	}
	return "(" + strings.Join(verbs, ", ") + ")"
}

// useOutcome returns the name of the closure that outcomeClosure declares, and makes the test declare it.
func (w *testWriter) useOutcome() string {
	if w.outcomeName == "" {
		w.outcomeName = w.declare("outcome")
	}
	return w.outcomeName
}

// outcomeClosure returns the declaration of a closure that chooses between a call's result and its error, or "" if no
// call uses it.
func (w *testWriter) outcomeClosure() string {
	if w.outcomeName == "" {
		return ""
	}
	return fmt.Sprintf("%s := func(result string, err error) string {\nif err != nil {\nreturn %s(%q, err)\n}\n"+
		"return result\n}\n\n", w.outcomeName, w.std("fmt", "Sprintf"), "error: %v")
}
