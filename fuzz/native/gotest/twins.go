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

// Comparison makes the test of a Scenario compare two instances. The scenario then has no Property, or with Restore one
// that must hold on the restored side.
type Comparison struct {
	// Field is the path of a field that differs, such as jobs[…].deadline, or "" if the last call's results do.
	Field string
	// Times has the other instance's time for New, and then for each call. It is nil if they are the scenario's.
	Times []time.Time
	// Zone, unless it is 0, is the offset of the other instance's local time.
	Zone time.Duration

	// Restore makes the other instance get a snapshot. It is taken after Save calls, and the other instance has
	// received the first Lag of them.
	Restore             bool
	Save, Lag           int
	ShortReads          bool
	SavedAt, RestoredAt time.Time
}

// differenceMark begins the message with which a comparison fails.
const differenceMark = "replicas would differ: "

// comparedRuns is how often a test makes the calls. Two entries of a map change places in one run of eight.
const comparedRuns = 200

// writeComparison writes the body of a test that runs the calls twice, many times.
func (w *testWriter) writeComparison() {
	c := w.scenario.Comparison
	play, other, result := w.declare("play"), w.declare("other"), w.declare("result")
	if c.Restore {
		w.writeRestore(other)
	} else {
		w.writePlay(other, result)
	}
	body := w.bubbled(w.body.String())
	w.body.Reset()

	loop := fmt.Sprintf("for run := 0; run < %d; run++ {", comparedRuns)
	if c.Restore {
		w.printf("%s := func() {\n%s}\n\n// The order of maps differs between runs.\n%s\n%[1]s()\n}", play, body, loop)
		return
	}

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

// writePlay writes the calls on one instance. The variable other says which, and result receives what is compared.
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
		w.printf("%s := func(d, otherD %s) {\nif %s {\nd = otherD\n}\n%s(%s(%s.Add(d)))\n}", w.at,
			w.std("time", "Duration"), other, w.std("time", "Sleep"), w.std("time", "Until"), w.time(s.Start))
		wait = func(i int, t time.Time) {
			w.printf("%s(%s, %s)", w.at, w.duration(t.Sub(s.Start)), w.duration(c.Times[i+1].Sub(s.Start)))
		}
		wait(-1, s.Start)
		w.writeNew(w.state)
	} else {
		w.writeStart()
	}

	for i, call := range s.Calls {
		w.writeTitle(call)
		wait(i, call.Time)
		if i == len(s.Calls)-1 && c.Field == "" {
			w.printf("%s = %s", result, w.resultsOfLast(w.state, call))
		} else {
			w.writeQuietCall(call)
		}
	}
	w.useKept()
	if c.Field != "" {
		w.printf("%s = %s", result, w.selectField(c.Field))
	}
}

// waiter returns a function that lets the time of a call come, if the test has a clock.
func (w *testWriter) waiter() func(call int, t time.Time) {
	now := w.scenario.Start
	return func(_ int, t time.Time) {
		if w.inBubble && t.After(now) {
			w.printf("%s(%s)", w.at, w.duration(t.Sub(w.scenario.Start)))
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
	if call := w.callOn(w.state, c); !w.writeKeeping(c, w.method(c.Method), call) {
		w.repeat(c, call)
	}
	if w.inBubble {
		w.printf("%s", w.std("testing/synctest", "Wait()"))
	}
}

// resultsOfLast returns an expression for the results of a call's last repetition, and writes the others.
func (w *testWriter) resultsOfLast(instance string, c ScenarioCall) string {
	call := w.callOn(instance, c)
	if c.Times > 1 {
		c.Times--
		w.repeat(c, call)
	}

	switch results := w.method(c.Method).Signature().Results(); results.Len() {
	case 0: // it panics on one side
		w.printf("%s", call)
		return "true"
	case 1:
		return call
	}
	return "func(results ...interface{}) interface{} { return results }(" + call + ")"
}

// selectField returns an expression for as much of a path as Go can select without an index.
func (w *testWriter) selectField(path string) string {
	expr, t := w.state, w.pkg.State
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
		field := strings.TrimPrefix(expr, w.state+".")
		w.check(fmt.Errorf("reflect.DeepEqual cannot compare %s, which holds %s", field, reason))
	}
	return expr
}

// incomparable returns a part of t that differs between any two instances, or "".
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

// writeRestore writes the calls on the state and on the instance other, which gets the state's snapshot on the way.
func (w *testWriter) writeRestore(other string) {
	s, c := w.scenario, w.scenario.Comparison
	if w.pkg.Snapshot == nil {
		w.check(errors.New("the package has changed: it lacks Snapshot or Restore"))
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
			want := w.resultsOfLast(w.state, call)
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
	w.useKept()

	if s.Property != "" {
		fn := w.method(s.Property)
		condition := "!" + other + "." + fn.Name() + "(" + w.arguments(fn, nil, false) + ")"
		if _, fails := gotypes.Results(fn); fails {
			condition = condition[1:] + " != nil"
		}
		w.printf("\nif %s {\n%s.Fatal(%q)\n}", condition, w.testName, differenceMark+fn.Name()+" fails after Restore")
	}
}

// writeTransfer writes the calls of Snapshot on the state, and of Restore on the instance other.
func (w *testWriter) writeTransfer(other string, wait func(int, time.Time)) {
	c := w.scenario.Comparison
	saved := w.declare("saved")
	w.printf("\n// The other instance gets a snapshot.\nvar %s %s", saved, w.std("bytes", "Buffer"))
	wait(c.Save, c.SavedAt)

	switch params := gotypes.Params(w.pkg.Snapshot); {
	case len(params) == 0:
		use := saved + ".Write(v)"
		if results, _ := gotypes.Results(w.pkg.Snapshot); !gotypes.IsByteSlice(results[0]) {
			use = w.checked("_, err := "+saved+".ReadFrom(v)", "Snapshot")
		}
		w.writePairCall(w.state, w.pkg.Snapshot, "", use)
	case gotypes.IsStream(params[0].Type(), "WriteCloser"):
		w.writePairCall(w.state, w.pkg.Snapshot, fmt.Sprintf("struct {\n%s\n%s\n}{&%s, %s(nil)}", w.std("io", "Writer"),
			w.std("io", "Closer"), saved, w.std("io", "NopCloser")), "")
	default:
		w.writePairCall(w.state, w.pkg.Snapshot, "&"+saved, "")
	}

	wait(c.Save, c.RestoredAt)
	arg, t := "&"+saved, gotypes.Params(w.pkg.Restore)[0].Type()
	if c.ShortReads {
		arg = w.std("testing/iotest", "OneByteReader") + "(" + arg + ")"
	}
	if gotypes.IsStream(t, "ReadCloser") {
		arg = w.std("io", "NopCloser") + "(" + arg + ")"
	} else if gotypes.IsByteSlice(t) {
		arg = saved + ".Bytes()"
	}
	w.writePairCall(other, w.pkg.Restore, arg, "")
}

// writePairCall writes a call of Snapshot or Restore. use, unless it is "", is the statement that takes its result v.
func (w *testWriter) writePairCall(instance string, fn *types.Func, arg, use string) {
	args := []string{arg}
	if len(gotypes.Params(fn)) < fn.Signature().Params().Len() {
		args = []string{w.std("context", "Background()"), arg}
	}
	call := instance + "." + fn.Name() + "(" + strings.TrimSuffix(strings.Join(args, ", "), ", ") + ")"

	switch results, fails := gotypes.Results(fn); {
	case use != "" && fails:
		w.printf("%s else {\n%s\n}", w.checked("v, err := "+call, fn.Name()), use)
	case use != "":
		w.printf("v := %s\n%s", call, use)
	case fails:
		w.printf("%s", w.checked(strings.Repeat("_, ", len(results))+"err := "+call, fn.Name()))
	default:
		w.printf("%s", call)
	}
}

// checked returns a statement that fails the test if an assignment sets err.
func (w *testWriter) checked(assignment, method string) string {
	return fmt.Sprintf("if %s; err != nil {\n%s.Fatalf(%q, err)\n}", assignment, w.testName,
		differenceMark+method+": %v")
}
