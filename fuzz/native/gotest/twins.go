package gotest

import (
	"errors"
	"fmt"
	"go/types"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Comparison describes a failure in which two instances of the program differ, as replicas must not. The test of such a
// Scenario makes the same calls on both instances, and compares them. The scenario has no Property, except that with
// Restore it may have one that must hold on the restored instance.
type Comparison struct {
	// Field is the path of a field that differs, such as jobs[…].deadline, or "" if the last call's results differ.
	Field string
	// Times has the second instance's time for New, and then for each call. It is nil if both instances have the
	// scenario's times.
	Times []time.Time
	// Zone, unless it is 0, is the offset of the second instance's local time from UTC.
	Zone time.Duration

	// Restore makes the second instance restore a snapshot of the first. The remaining fields apply only then.
	Restore bool
	// Save is the number of calls that precede the snapshot.
	Save int
	// Lag is the number of those calls that the second instance has received before it restores.
	Lag int
	// ShortReads makes Restore read the snapshot one byte at a time.
	ShortReads bool
	// SavedAt and RestoredAt are the times of the calls of Snapshot and Restore.
	SavedAt, RestoredAt time.Time
}

// differenceMark begins the message with which a comparison fails.
const differenceMark = "replicas would differ: "

// comparedRuns is how often a test repeats its calls. It is high because two entries of a map swap their order in only
// one run of eight.
const comparedRuns = 200

// writeComparison writes the body of a test for a Comparison: a closure that makes the calls, and a loop that runs it
// comparedRuns times.
func (w *testWriter) writeComparison() {
	c := w.scenario.Comparison
	play, other, result := w.declare("play"), w.declare("other"), w.declare("result")
	if c.Restore {
		w.writeRestore(other)
	} else {
		w.writePlay(other, result)
	}

	// The statements so far become the body of the closure.
	body := w.wrapInBubble(w.body.String())
	w.body.Reset()

	loop := fmt.Sprintf("for run := 0; run < %d; run++ {", comparedRuns)
	if c.Restore {
		w.printf("%s := func() {\n%s}\n\n// The order of maps differs between runs.\n%s\n%[1]s()\n}", play, body, loop)
		return
	}

	// If the instances differ in their clocks, a parameter tells the closure which one it plays.
	param, first, second := "", "", ""
	if c.Times != nil || c.Zone != 0 {
		param, first, second = other+" bool", "false", "true"
	}
	w.printf("// %s makes the calls on a new instance, and returns what all replicas must agree on.", play)
	w.printf("%s := func(%s) (%s interface{}) {\n%sreturn %[3]s\n}\n", play, param, result, body)
	w.printf("want := %s(%s)\n%s\nif got := %[1]s(%[4]s); !%[5]s(got, want) {", play, first, loop, second,
		w.std("reflect", "DeepEqual"))
	w.printf("%s.Fatalf(%q, want, got)\n}\n}", w.testName, differenceMark+"%+v on one, %+v on another")
}

// writePlay writes the calls on one instance. other names the bool variable that is true for the second instance, and
// result names the variable that receives the compared value.
func (w *testWriter) writePlay(other, result string) {
	s, c := w.scenario, w.scenario.Comparison
	if c.Zone != 0 {
		local := w.std("time", "Local")
		w.printf("defer func(zone *%s) { %s = zone }(%[2]s)", w.std("time", "Location"), local)
		w.printf("%s = %s\nif %s {\n%[1]s = %[4]s(\"other\", %[5]d)\n}\n", local, w.std("time", "UTC"), other,
			w.std("time", "FixedZone"), int(c.Zone.Seconds()))
	}

	wait := w.waiter()
	if c.Times != nil {
		w.printf("// The clock is virtual. Each call has its time on one replica, and on the other.")
		w.printf("%s := func(d, otherD %s) {\nif %s {\nd = otherD\n}\n%s(%s(%s.Add(d)))\n}", w.atName,
			w.std("time", "Duration"), other, w.std("time", "Sleep"), w.std("time", "Until"), w.time(s.Start))
		wait = func(i int, t time.Time) {
			w.printf("%s(%s, %s)", w.atName, w.duration(t.Sub(s.Start)), w.duration(c.Times[i+1].Sub(s.Start)))
		}
		wait(-1, s.Start)
		w.writeNew(w.stateName)
	} else {
		w.writeStart()
	}

	for i, call := range s.Calls {
		w.writeTitle(call)
		wait(i, call.Time)
		if i == len(s.Calls)-1 && c.Field == "" {
			w.printf("%s = %s", result, w.resultsOfLast(w.stateName, call))
		} else {
			w.writeQuietCall(call)
		}
	}
	w.discardUnusedVariables()
	if c.Field != "" {
		w.printf("%s = %s", result, w.selectField(c.Field))
	}
}

// waiter returns a function that writes a wait until the time t, if the test runs in virtual time and t is later than
// the previous wait.
func (w *testWriter) waiter() func(call int, t time.Time) {
	now := w.scenario.Start
	return func(_ int, t time.Time) {
		if w.inBubble && t.After(now) {
			w.printf("%s(%s)", w.atName, w.duration(t.Sub(w.scenario.Start)))
			now = t
		}
	}
}

// callOn returns the expression for a call on the instance with the given name.
func (w *testWriter) callOn(instance string, c ScenarioCall) string {
	fn := w.method(c.Method)
	w.references, w.isCommand = c.References, c.Comment != ""
	return instance + "." + fn.Name() + "(" + w.arguments(fn, c.Arg, false) + ")"
}

// writeQuietCall is like writeCall, but logs only results that later calls need.
func (w *testWriter) writeQuietCall(c ScenarioCall) {
	if call := w.callOn(w.stateName, c); !w.writeCallWithVariables(c, w.method(c.Method), call) {
		w.repeat(c, call)
	}
	if w.inBubble {
		w.printf("%s", w.std("testing/synctest", "Wait()"))
	}
}

// resultsOfLast returns an expression for the results of a call. For a repeated call that is the last repetition, and
// resultsOfLast writes the earlier ones as statements.
func (w *testWriter) resultsOfLast(instance string, c ScenarioCall) string {
	call := w.callOn(instance, c)
	if c.Times > 1 {
		c.Times--
		w.repeat(c, call)
	}

	switch results := w.method(c.Method).Signature().Results(); results.Len() {
	case 0: // without results, the difference is a panic of one instance
		w.printf("%s", call)
		return "true"
	case 1:
		return call
	}
	return "func(results ...interface{}) interface{} { return results }(" + call + ")"
}

// selectField returns an expression for the field at a path in the state, up to the first index: s.jobs for
// "jobs[…].deadline". It notes an error if reflect.DeepEqual cannot compare that field.
func (w *testWriter) selectField(path string) string {
	expr, t := w.stateName, w.pkg.State
	path, _, _ = strings.Cut(path, "[")
	for name := range strings.SplitSeq(path, ".") {
		found, _, _ := types.LookupFieldOrMethod(t, true, w.pkg.Root.Types, name)
		field, isField := found.(*types.Var)
		if !isField {
			break
		}
		expr, t = expr+"."+name, field.Type()
	}

	if reason := w.incomparable(t, map[types.Type]bool{}); reason != "" {
		field := strings.TrimPrefix(expr, w.stateName+".")
		w.noteError(fmt.Errorf("reflect.DeepEqual cannot compare %s, which holds %s", field, reason))
	}
	return expr
}

// incomparable describes a part of t for which reflect.DeepEqual would tell even correct instances apart, such as "a
// function". It returns "" if there is none.
func (w *testWriter) incomparable(t types.Type, seen map[types.Type]bool) string {
	if seen[t] || gotypes.IsNamed(t, "time", "Time") {
		return ""
	}
	seen[t] = true

	switch u := t.Underlying().(type) {
	case *types.Signature:
		return "a function"
	case *types.Chan:
		return "a channel"
	case *types.Basic:
		if u.Kind() == types.UnsafePointer {
			return "an unsafe.Pointer"
		}
	case *types.Map:
		if gotypes.IsPointer(u.Key()) {
			return "a map with pointers as keys"
		}
		return w.incomparable(u.Elem(), seen)
	case interface{ Elem() types.Type }:
		return w.incomparable(u.Elem(), seen)
	case *types.Struct:
		for f := range u.Fields() {
			namesField := func(l metadata.Field) bool { return l.Name == f.Name() && l.Package == f.Pkg().Path() }
			if slices.ContainsFunc(w.pkg.Local, namesField) {
				return "the local field " + f.Name()
			}
			if reason := w.incomparable(f.Type(), seen); reason != "" {
				return reason
			}
		}
	}
	return ""
}

// writeRestore writes the calls on two instances. The instance named other misses the calls from Comparison.Lag up to
// Comparison.Save, and then restores a snapshot of the first instance.
func (w *testWriter) writeRestore(other string) {
	s, c := w.scenario, w.scenario.Comparison
	if w.pkg.Snapshot == nil {
		w.noteError(errors.New("the package has changed: it lacks Snapshot or Restore"))
		return
	}
	w.writeStart()
	w.writeNew(other)

	wait := w.waiter()
	for i, call := range s.Calls {
		if i == c.Save {
			w.writeTransfer(other, wait)
		}
		w.writeTitle(call)
		wait(i, call.Time)

		if i >= c.Save && i == len(s.Calls)-1 && s.Property == "" {
			want := w.resultsOfLast(w.stateName, call)
			w.printf("want, got := %s, %s", want, w.resultsOfLast(other, call))
			w.printf("if !%s(got, want) {\n%s.Fatalf(%q, want, got)\n}", w.std("reflect", "DeepEqual"), w.testName,
				differenceMark+"%+v in the original, %+v after Restore")
			continue
		}
		if i < c.Lag || i >= c.Save {
			w.repeat(call, w.callOn(other, call))
		}
		w.writeQuietCall(call)
	}

	if c.Save == len(s.Calls) {
		w.writeTransfer(other, wait)
	}
	w.discardUnusedVariables()

	if s.Property != "" {
		fn := w.method(s.Property)
		condition := "!" + other + "." + fn.Name() + "(" + w.arguments(fn, nil, false) + ")"
		if _, fails := gotypes.Results(fn); fails {
			condition = condition[1:] + " != nil"
		}
		w.printf("\nif %s {\n%s.Fatal(%q)\n}", condition, w.testName, differenceMark+fn.Name()+" fails after Restore")
	}
}

// writeTransfer writes the calls of Snapshot on the first instance, and of Restore on the instance named other.
func (w *testWriter) writeTransfer(other string, wait func(int, time.Time)) {
	c := w.scenario.Comparison
	saved := w.declare("saved")
	w.printf("\n// The other instance gets a snapshot.\nvar %s %s", saved, w.std("bytes", "Buffer"))
	wait(c.Save, c.SavedAt)

	// Snapshot returns bytes or a reader, or else it takes a writer.
	switch params := gotypes.Params(w.pkg.Snapshot); {
	case len(params) == 0:
		use := saved + ".Write(v)"
		if results, _ := gotypes.Results(w.pkg.Snapshot); !gotypes.IsByteSlice(results[0]) {
			use = w.fatalOnError("_, err := "+saved+".ReadFrom(v)", "Snapshot")
		}
		w.writeMethodCall(w.stateName, w.pkg.Snapshot, "", use)
	case gotypes.IsIOType(params[0].Type(), "WriteCloser"):
		w.writeMethodCall(w.stateName, w.pkg.Snapshot, fmt.Sprintf("struct {\n%s\n%s\n}{&%s, %s(nil)}",
			w.std("io", "Writer"), w.std("io", "Closer"), saved, w.std("io", "NopCloser")), "")
	default:
		w.writeMethodCall(w.stateName, w.pkg.Snapshot, "&"+saved, "")
	}

	wait(c.Save, c.RestoredAt)
	arg, t := "&"+saved, gotypes.Params(w.pkg.Restore)[0].Type()
	if c.ShortReads {
		arg = w.std("testing/iotest", "OneByteReader") + "(" + arg + ")"
	}
	if gotypes.IsIOType(t, "ReadCloser") {
		arg = w.std("io", "NopCloser") + "(" + arg + ")"
	} else if gotypes.IsByteSlice(t) {
		arg = saved + ".Bytes()"
	}
	w.writeMethodCall(other, w.pkg.Restore, arg, "")
}

// writeMethodCall writes a call of fn, which is Snapshot or Restore. use, unless it is "", is a statement that consumes
// the result, under the name v.
func (w *testWriter) writeMethodCall(instance string, fn *types.Func, arg, use string) {
	args := []string{arg}
	if len(gotypes.Params(fn)) < fn.Signature().Params().Len() {
		args = []string{w.std("context", "Background()"), arg}
	}
	call := instance + "." + fn.Name() + "(" + strings.TrimSuffix(strings.Join(args, ", "), ", ") + ")"

	switch results, fails := gotypes.Results(fn); {
	case use != "" && fails:
		w.printf("%s else {\n%s\n}", w.fatalOnError("v, err := "+call, fn.Name()), use)
	case use != "":
		w.printf("v := %s\n%s", call, use)
	case fails:
		w.printf("%s", w.fatalOnError(strings.Repeat("_, ", len(results))+"err := "+call, fn.Name()))
	default:
		w.printf("%s", call)
	}
}

// fatalOnError returns an if statement that runs an assignment to err, and fails the test if err is not nil.
func (w *testWriter) fatalOnError(assignment, method string) string {
	return fmt.Sprintf("if %s; err != nil {\n%s.Fatalf(%q, err)\n}", assignment, w.testName,
		differenceMark+method+": %v")
}
