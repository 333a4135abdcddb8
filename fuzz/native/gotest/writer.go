package gotest

import (
	"errors"
	"fmt"
	"go/ast"
	"go/format"
	"go/types"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Scenario is a failure of a program, as a list of calls. It is the input from which WriteTest generates a Go test.
type Scenario struct {
	// Description says what fails, for the test's comment.
	Description string
	// Start is the time at which New is called.
	Start time.Time
	// Arg is the argument of New.
	Arg []byte
	// Calls are the updates that took effect, and any other call to whose reply a later call refers. A call that
	// trapped was undone, so it appears only as the last call of a scenario without a Property. That last call may also
	// be a query.
	Calls []ScenarioCall
	// Property is the module's name of the property that fails, or "" if the last call panics.
	Property string
	// PropertyPanics is set if the property fails by a panic.
	PropertyPanics bool
	// End is the time at which the property fails, if that is after the last call.
	End time.Time
	// Comparison is nil unless the failure is a difference between two instances.
	Comparison *Comparison
}

// ScenarioCall is a call of a Scenario.
type ScenarioCall struct {
	// Step is the number by which the failure's description refers to the call.
	Step int
	// Time is the time of the call's round.
	Time time.Time
	// Method is the method's name in the module.
	Method string
	// Arg is the argument, in Candid or JSON.
	Arg []byte
	// Reply is the call's reply in the failure, or nil. It locates the values within JSON that later calls refer to.
	Reply []byte
	// References name the values in Arg that came from the replies of earlier calls.
	References []ScenarioReference
	// Comment, unless it is "", says what the argument's bytes mean.
	Comment string
	// Times, if it is above 1, is how often the call is made.
	Times int
	// Every is the time between those repetitions.
	Every time.Duration
}

// maxTestCalls bounds the calls of a test. A longer one would be no help.
const maxTestCalls = 1000

// bubbleEpoch is the time at which the clock of testing/synctest begins. It cannot go back.
var bubbleEpoch = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// testStyle has the choices of a test that do not come from its scenario.
type testStyle struct {
	// name is the name of the test function.
	name string
	// leavesGoroutines is set if the program keeps goroutines waiting, for which testing/synctest panics.
	leavesGoroutines bool
}

// testWriter writes the file of a test.
type testWriter struct {
	literals
	testStyle
	scenario *Scenario
	// body collects the statements of the test function.
	body strings.Builder
	// inBubble is set if the test runs in a bubble of testing/synctest, and so in virtual time.
	inBubble bool
	// stateName is the name of the variable for the program's state.
	stateName string
	// atName is the name of the closure that sleeps until a given time after Scenario.Start.
	atName string
	// checkName is the name of the closure that checks the property.
	checkName string
	// outcomeName is the name of the closure that describes an error. It is "" until a call needs the closure.
	outcomeName string
}

// writeTest returns the source of a test that plays a scenario on the program.
func writeTest(pkg *gobuild.Package, scenario *Scenario, style testStyle) ([]byte, error) {
	w := &testWriter{testStyle: style, scenario: scenario, inBubble: mayWait(pkg),
		pkg: pkg, imported: map[string]string{}, taken: map[string]bool{"v": true, "err": true}}
	switch {
	case len(scenario.Calls) > maxTestCalls:
		return nil, fmt.Errorf("it has over %d calls", maxTestCalls)
	case w.inBubble && scenario.Start.Before(bubbleEpoch):
		return nil, errors.New("it begins before the year 2000, and the clock of testing/synctest cannot go back")
	}

	w.testName, w.stateName = w.declare("t"), w.declare("s")
	w.atName, w.checkName = w.declare("at"), w.declare("check")

	var body string
	if scenario.Comparison != nil {
		w.inBubble = w.inBubble || scenario.Comparison.Times != nil
		w.writeComparison()
		body = w.body.String()
	} else {
		w.writeStart()
		w.writeCheck()
		w.writeCalls()
		body = w.wrapInBubble(w.body.String())
	}
	if w.literals.err != nil {
		return nil, w.literals.err
	}
	return format.Source(w.file(w.outcomeClosure() + body))
}

// mayWait reports whether the program may read the clock or start a goroutine. It judges by imports and go statements,
// so it errs toward yes, and the test then runs in virtual time without need.
func mayWait(pkg *gobuild.Package) bool {
	if pkg.HasLibraries() {
		return true
	}

	for _, p := range pkg.Own {
		for _, imported := range p.Types.Imports() {
			if slices.Contains([]string{"time", "context", "sync"}, imported.Path()) {
				return true
			}
		}
		for range gosource.Nodes[*ast.GoStmt](p.Files...) {
			return true
		}
	}
	return false
}

func (w *testWriter) printf(format string, args ...any) { fmt.Fprintf(&w.body, format+"\n", args...) }

// method returns the function for a name in the module.
func (w *testWriter) method(name string) *types.Func {
	fn := w.pkg.Methods[name]
	if fn == nil {
		w.noteError(fmt.Errorf("the package has no method %q", name))
		return w.pkg.New
	}
	return fn
}

// writeStart advances the virtual clock, if there is one, to the scenario's start, and creates the state.
func (w *testWriter) writeStart() {
	if w.inBubble {
		w.printf("// The clock is virtual, so waiting takes no time.")
		w.printf("%s := func(d %s) { %s(%s(%s.Add(d))) }", w.atName, w.std("time", "Duration"), w.std("time", "Sleep"),
			w.std("time", "Until"), w.time(w.scenario.Start))
		w.printf("%s(0)\n", w.atName)
	}
	w.writeNew(w.stateName)
}

// writeNew writes a call of New, and declares a variable with the given name for the instance.
func (w *testWriter) writeNew(name string) {
	call := "New(" + w.arguments(w.pkg.New, w.scenario.Arg, w.pkg.OmitsOptions) + ")"
	if _, fails := gotypes.Results(w.pkg.New); !fails {
		w.printf("%s := %s", name, call)
		return
	}
	w.printf("%s, err := %s\nif err != nil {\n%s.Fatal(err)\n}", name, call, w.testName)
}

// failureMark begins the message with which a test fails for a property.
const failureMark = "the property is false "

// writeCheck declares the closure that fails the test if the scenario's property is false.
func (w *testWriter) writeCheck() {
	if w.scenario.Property == "" {
		return
	}

	w.printf("%s := func(step int) {\n%s.Helper()", w.checkName, w.testName)
	if w.inBubble {
		w.printf("%s", w.std("testing/synctest", "Wait()"))
	}
	fn := w.method(w.scenario.Property)
	call := w.stateName + "." + fn.Name() + "(" + w.arguments(fn, nil, false) + ")"
	message := failureMark + "after step %d: " + fn.Name()
	if _, fails := gotypes.Results(fn); fails {
		w.printf("if err := %s; err != nil {\n%s.Fatalf(%q, step, err)\n}", call, w.testName, message+": %v")
	} else {
		w.printf("if !%s {\n%s.Fatalf(%q, step)\n}", call, w.testName, message)
	}
	w.printf("}")
}

// writeCalls writes the scenario's calls, with their waits and the checks of the property.
func (w *testWriter) writeCalls() {
	// Only an invariant is checked after each call. A property at rest need not hold before the end.
	property := w.scenario.Property
	checksEach := strings.HasPrefix(property, "invariant")
	now, step := w.scenario.Start, 0
	wait := func(until time.Time) {
		if w.inBubble && until.After(now) {
			w.printf("%s(%s)", w.atName, w.duration(until.Sub(w.scenario.Start)))
			now = until
		}
	}

	for _, c := range w.scenario.Calls {
		step = c.Step
		w.writeTitle(c)
		wait(c.Time)
		w.writeCall(c)
		switch {
		case checksEach:
			w.printf("%s(%d)", w.checkName, step)
		case w.inBubble:
			w.printf("%s", w.std("testing/synctest", "Wait()"))
		}
	}

	w.discardUnusedVariables()

	// Check at the end too, unless the check after the last call has seen the final state and time.
	checked := checksEach && len(w.scenario.Calls) > 0 && !(w.inBubble && w.scenario.End.After(now))
	if property != "" && !checked {
		w.printf("")
		wait(w.scenario.End)
		w.printf("%s(%d)", w.checkName, step)
	}
}

func (w *testWriter) writeTitle(c ScenarioCall) {
	title := strings.TrimSuffix(fmt.Sprintf("Step %d: %s", c.Step, c.Comment), ": ")
	w.body.WriteString("\n" + wrapComment(title))
}

// discardUnusedVariables writes "_ = name" for each variable that no call has used, so that the test compiles.
func (w *testWriter) discardUnusedVariables() {
	for _, k := range w.variables {
		if !k.used {
			w.printf("_ = %s", k.name)
		}
	}
}

// writeCall writes a call on the state, and logs its results.
func (w *testWriter) writeCall(c ScenarioCall) {
	fn, call := w.method(c.Method), w.callOn(w.stateName, c)

	switch {
	case w.writeCallWithVariables(c, fn, call):
	case c.Times > 1: // a line for each repetition would hide the other steps
		w.repeat(c, call)
		w.printf("%s", w.logf(fmt.Sprintf("%s, %d times", w.logLabel(c, call), c.Times)))
	default:
		w.printf("%s", w.loggedCall(c, call, w.resultNames(c, fn)))
	}
}

// repeat writes the statements of a call, in a loop if it is repeated.
func (w *testWriter) repeat(c ScenarioCall, statements string) {
	if c.Times <= 1 {
		w.printf("%s", statements)
		return
	}

	// A range over a number would need a recent version of Go in go.mod.
	w.printf("for i := 0; i < %d; i++ {\n%s", c.Times, statements)
	if w.inBubble && c.Every > 0 {
		w.printf("%s(%s)", w.std("time", "Sleep"), w.duration(c.Every))
	}
	w.printf("}")
}

// blockedGoroutines is part of the panic of testing/synctest if goroutines outlive the test.
const blockedGoroutines = "blocked goroutines remain"

func (w *testWriter) param() string { return w.testName + " *" + w.std("testing", "T") }

// wrapInBubble returns statements that run body in virtual time, if the test needs that.
func (w *testWriter) wrapInBubble(body string) string {
	if w.inBubble {
		body = fmt.Sprintf("%s(%s, func(%s) {\n%s})\n", w.std("testing/synctest", "Test"), w.testName, w.param(), body)
	}
	if w.inBubble && w.leavesGoroutines {
		body = fmt.Sprintf("// Goroutines of the program that never end are no failure.\ndefer func() {\n"+
			"if p := recover(); p != nil && !%s(%s(p), %q) {\npanic(p)\n}\n}()\n\n%s",
			w.std("strings", "Contains"), w.std("fmt", "Sprint"), blockedGoroutines, body)
	}
	return body
}

// file returns the whole file for the body of the test.
func (w *testWriter) file(body string) []byte {
	// A build constraint sets the file's version of Go, against which go test vets its uses of the standard library. So
	// the constraint is added to raise the version of an older go.mod, and never to lower a newer one.
	var header string
	if w.pkg.HasOlderLanguage() {
		header = gobuild.LanguageVersion
	}

	param := w.param()
	comment := wrapComment(w.name + " makes the calls of this failure: " + w.scenario.Description)
	return fmt.Appendf(nil, "%spackage %s\n\n%s\n%sfunc %s(%s) {\n%s}\n", header, w.pkg.Root.Types.Name(),
		w.importBlock(), comment, w.name, param, body)
}

// wrapComment returns text as a wrapped comment. The text may come from the program, so it is cut and stripped of
// control characters: nothing in it can end the comment.
func wrapComment(text string) string {
	const width, maxBytes = 110, 1000
	isSpace := func(r rune) bool { return !unicode.IsGraphic(r) || unicode.IsSpace(r) }
	comment, line := "", "//"
	for word := range strings.FieldsFuncSeq(strings.ToValidUTF8(text[:min(len(text), maxBytes)], "?"), isSpace) {
		if len(line)+len(word) > width && line != "//" {
			comment += line + "\n"
			line = "//"
		}
		line += " " + word
	}
	return comment + line + "\n"
}
