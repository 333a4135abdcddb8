package shrink

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

const service = `service : {
	open : () -> (); close : () -> (); noise : () -> ();
	put : (nat64) -> (); get : (nat8) -> (); move : (int32) -> (); given : (nat64, principal) -> ();
	name : (text) -> (); lock : (text, text) -> (); list : (vec nat8, vec nat16) -> ();
	set : (bool, opt nat8) -> (); grant : (principal) -> () }`

// newTarget describes two canisters with the methods of service: app, and the Go package pkg. Neither has any code. The
// argument of app.given is prescribed.
func newTarget(t *testing.T) *runner.Target {
	t.Helper()
	d, err := candid.Parse(service)
	check(t, err)
	given, err := candid.Encode(`(77 : nat64, principal "2vxsx-fae")`, nil)
	check(t, err)

	app := workload.Module{Name: "app", Interface: d}
	pkg, err := workload.InstalledGoPackage("pkg", service)
	check(t, err)
	for name := range d.Methods {
		app.Updates = append(app.Updates, name)
	}
	slices.Sort(app.Updates)
	pkg.Updates = app.Updates

	prescribed := workload.Message{Canister: "app", Method: "given", Arg: given}
	target, err := runner.NewTarget(runner.Config{
		Canisters: []runner.Canister{{Module: app, ID: 1}, {Module: pkg, ID: 2}},
		Calls:     []workload.Call{{Message: prescribed, Weight: 1}},
	})
	check(t, err)
	return target
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// bug reports whether an application fails at the last of the steps.
type bug func(steps []sequence.Step) bool

// model is a predicate without an engine. Each candidate costs one unit of work.
type model struct {
	bug bug
	// tried has the candidates so far.
	tried [][]sequence.Step
	// err, unless it is nil, is the answer to each candidate from the errAt-th on.
	err   error
	errAt int
	// reply, unless it is nil, returns the reply to the last of the steps. calls has those of the latest failure.
	reply func(steps []sequence.Step) []byte
	calls *value.Call
}

func (m *model) work() uint64 { return uint64(len(m.tried)) }

func (m *model) lastLabel() (last int) {
	for _, s := range m.tried[len(m.tried)-1] {
		last = max(last, s.Label)
	}
	return last
}

func (m *model) failingCalls() *value.Call { return m.calls }

func (m *model) fails(candidate []sequence.Step) (*runner.Counterexample, error) {
	return m.failsEdited(candidate, nil)
}

func (m *model) failsEdited(candidate []sequence.Step, edit editor) (*runner.Counterexample, error) {
	m.tried = append(m.tried, slices.Clone(candidate))
	if m.err != nil && len(m.tried) >= m.errAt {
		return nil, m.err
	}

	// Like a runner, the model skips the delivery of a call that was not made, and ends at the first failure.
	var applied []sequence.Step
	var calls *value.Call
	for i, s := range candidate {
		if s.Action.Delivers() && labeled(applied, s.Of) == nil {
			continue
		}
		if edit != nil {
			s.Arg = edit(i, calls)
		}
		applied = append(applied, s)
		if m.reply != nil {
			calls = calls.Then(value.Call{Label: s.Label, Reply: m.reply(applied)})
		}
		if m.bug(applied) {
			m.calls = calls
			return failureOf(applied), nil
		}
	}
	return nil, nil
}

func (m *model) failsExpanded(candidate []sequence.Step) (*runner.Counterexample, error) {
	label := 0
	for _, s := range candidate {
		label = max(label, s.Label)
	}

	var parts []sequence.Step
	for _, s := range candidate {
		if s.Times == 0 {
			parts = append(parts, s)
		}
		for range s.Times {
			label++
			part := s
			part.Label, part.Times = label, 0
			parts = append(parts, part)
		}
	}
	return m.fails(parts)
}

func failureOf(steps []sequence.Step) *runner.Counterexample {
	f := new(runner.Counterexample)
	for _, s := range steps {
		f.Trace = f.Trace.Then(s)
	}
	return f
}

var unlimited = budget{work: 1 << 40, stop: func() bool { return false }}

// parse returns the steps of a sequence without its first line.
func parse(t *testing.T, target *runner.Target, text string) []sequence.Step {
	t.Helper()
	s, err := target.Parse("the test's steps", []byte("lockstep-fuzz 3\n"+text))
	check(t, err)
	return sequence.Renumbered(s.Steps)
}

// textOf returns the lines of steps, with the labels 1, 2, 3 and so on.
func textOf(target *runner.Target, steps []sequence.Step) string {
	return strings.Join(target.Codec.Lines(sequence.Renumbered(steps)), "\n")
}

// shrinkCase is a failing sequence, and what shrinking must make of it.
type shrinkCase struct {
	name        string
	bug         bug
	given, want string
}

func runCases(t *testing.T, cases []shrinkCase) {
	target := newTarget(t)
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			given := parse(t, target, c.given)
			if !c.bug(given) {
				t.Fatal("the given steps do not fail")
			}

			f, complete, err := newShrinker(&model{bug: c.bug}, target, failureOf(given), unlimited).minimize()
			check(t, err)
			got, want := textOf(target, f.Trace.Steps()), textOf(target, parse(t, target, c.want))
			if got != want || !complete {
				t.Errorf("complete: %t, shrunk to\n%s\nwant\n%s", complete, got, want)
			}
		})
	}
}

// The functions below are the vocabulary of the bugs.

// calls returns the calls of a method, with an element for each repetition.
func calls(steps []sequence.Step, method string) (found []sequence.Step) {
	for _, s := range steps {
		if s.Action == sequence.Call && s.Method == method {
			found = append(found, slices.Repeat([]sequence.Step{s}, max(s.Times, 1))...)
		}
	}
	return found
}

func labeled(steps []sequence.Step, label int) *sequence.Step {
	if i := slices.IndexFunc(steps, func(s sequence.Step) bool { return s.Label == label }); i >= 0 {
		return &steps[i]
	}
	return nil
}

// atCall returns the bug of a call of the method for which fails is true. before are the earlier steps.
func atCall(method string, fails func(call sequence.Step, before []sequence.Step) bool) bug {
	return func(steps []sequence.Step) bool {
		last := len(steps) - 1
		return len(calls(steps[last:], method)) > 0 && fails(steps[last], steps[:last])
	}
}

// inOrder returns the bug that needs calls of the methods in this order, with any steps between them.
func inOrder(methods ...string) bug {
	return func(steps []sequence.Step) bool {
		missing := methods
		for _, s := range steps {
			for n := 0; n < max(s.Times, 1) && len(missing) > 0 && s.Method == missing[0]; n++ {
				missing = missing[1:]
			}
		}
		return len(missing) == 0
	}
}

// integers returns those in a call's argument, other than the bytes of blobs.
func integers(call sequence.Step) (found []int64) {
	parts, _ := candid.Parts(nil, call.Arg)
	for _, p := range parts {
		if value.ClassOf(p.Type) == value.Integer {
			n := candid.Integer(p.Type.Kind, call.Arg[p.Start:p.End])
			found = append(found, n.Int64())
		}
	}
	return found
}

func texts(call sequence.Step) (found []string) {
	for _, text := range textsOf(call.Arg) {
		found = append(found, string(text))
	}
	return found
}
