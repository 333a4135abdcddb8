package sequence

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The canisters and methods of testCodec. Their names are valid, but could be taken for other parts of a line.
var (
	canisterNames = []string{"app", "my.app", "calls", "hex", "7", "user1"}
	methodNames   = []string{"ping", "put", "pay", "hex", "a b.c", `"(#`, "größe"}
)

// testCodec returns the Codec of canisters that all have the same methods. An upgrade changes the type of put.
func testCodec(t *testing.T) *Codec {
	t.Helper()
	module := func(amount string) *workload.Module {
		d, err := candid.Parse(`service : { ping : () -> ();
			put : (` + amount + `) -> (variant { Ok : record { id : text } });
			pay : (record { to : principal; note : text }) -> () }`)
		check(t, err)
		return &workload.Module{Updates: methodNames, Interface: d}
	}

	var canisters []Signatures
	for i, name := range canisterNames {
		canisters = append(canisters, Signatures{Name: name, Principal: principalOf(uint64(i + 1)),
			First: module("nat8"), Last: module("nat64")})
	}
	return NewCodec(canisters, NewUsers(nil))
}

func principalOf(id uint64) string { return canister.PrincipalText(canister.Principal(id)) }

func equalSteps(a, b []Step) bool {
	return slices.EqualFunc(a, b, func(a, b Step) bool { return a.Equal(&b) })
}

// formatted has a file for each version, as a release has written it. Together they have every kind of line.
var formatted = []string{`lockstep-fuzz 1
option self-calls
option fail-on fuel,traps
1 user1 calls app.ping ()
2 run my.app.put of 1 number 2 seed 5
3 return my.app.put of 1 trap queue-full 2
4 owner calls app."a b.c" hex 00ff
5 drop app.ping of 4
6 reject app.ping of 4 trap
7 timeout app.ping of 4
8 anonymous calls app.put times 3 (255)
9 wait 1h30m0s
10 timer app
11 heartbeat app queue-full 1
12 stop app
13 start app
14 upgrade app
15 user2 calls app.put (256)
16 user3 calls app.pay (record { to = principal "${user2}"; note = "ü" })
17 rest
`, `lockstep-fuzz 2
1 outsider calls app.ping cycles 1000 ()
2 run aaaaa-aa.http_request of 1 answer 3
3 user1 calls rkp4c-7iaaa-aaaaa-aaaca-cai.put (5 : nat64)
`, `lockstep-fuzz 3
option fail-on nondeterminism
1 user1 calls app.put (1)
2 user1 calls app.put with "job-1" from 1 at 0.Ok.id with -7 from 1 at json.0.2 (1)
`}

// inNewestVersion returns a file with the first line that Format writes.
func inNewestVersion(text string) string {
	_, lines, _ := strings.Cut(text, "\n")
	return "lockstep-fuzz 3\n" + lines
}

func TestTextSurvivesParsing(t *testing.T) {
	c := testCodec(t)
	for _, text := range formatted {
		s, err := c.Parse("f", []byte(text))
		check(t, err)
		if got, want := string(c.Format(s, nil)), inNewestVersion(text); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

// generator makes valid steps that a version of the format can express.
type generator struct {
	*rand.Rand
	t       *testing.T
	version int
}

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

func (g generator) step(label int) Step {
	s := Step{Label: label, Action: Call + Action(g.IntN(int(Rest)))}
	if label == 1 { // there is no call to deliver yet
		s.Action = Call
	}

	switch s.Action {
	case Rest:
		return s
	case Wait:
		s.Number = pick(g, 0, 1, g.Int64(), math.MaxInt64)
		return s
	}
	s.Canister = pick(g, canisterNames...)
	if s.Action <= Heartbeat {
		s.Full = pick(g, 0, 0, 1, maxLabel)
	}

	switch {
	case s.Action == Call:
		g.call(&s)
	case s.Action.Delivers():
		g.delivery(&s)
	}
	return s
}

func (g generator) call(s *Step) {
	s.Caller = pick(g, pick(g, NewUsers(nil)...).Principal, []byte{1, 2, 3})
	s.Method = pick(g, methodNames...)
	s.Times = pick(g, 0, 0, 1, maxTimes)

	// An argument need not have the method's types, nor be Candid.
	arg, err := candid.Encode(pick(g, "()", "(5 : nat8)", "(5 : nat64)", "(1.5 : float32, -3 : int)", `("${user2}")`,
		`("a : nat8\n\"#", blob "\00\ff")`, `(record { to = principal "`+principalOf(1)+`"; note = "" })`), nil)
	check(g.t, err)
	s.Arg = pick(g, arg, arg, arg, arg[:g.IntN(len(arg))], []byte(`["JSON"]`))

	if g.version >= 2 && g.IntN(3) == 0 {
		s.Caller = pick(g, Outsider, canister.Principal(99))
		s.Cycles = pick[uint64](g, 0, 1, math.MaxUint64)
		s.Canister = pick(g, s.Canister, principalOf(50))
	}
	for g.version >= 3 && s.Label > 1 && g.IntN(2) == 0 {
		s.References = append(s.References, value.Reference{
			Value: pick(g, value.Scalar{Text: "job-1"}, value.Scalar{Text: "\xff\" (#\n"}, value.Scalar{Text: "12"},
				value.Scalar{Text: "-123456789012345678901234567890", IsInteger: true}),
			Of: 1 + g.IntN(s.Label-1),
			Path: pick(g, value.Path{0}, value.Path{0, candid.Hash("Ok"), candid.Hash("id")},
				value.Path{candid.Hash(value.InJSONName), math.MaxUint32}),
		})
	}
}

func (g generator) delivery(s *Step) {
	s.Method = pick(g, methodNames...)
	s.Of = 1 + g.IntN(s.Label-1)
	s.Nth = g.IntN(3)
	s.Trap = s.Action != Run && s.Action != Drop && g.IntN(2) == 0
	if s.Action != Run {
		return
	}

	s.Number = pick[int64](g, 0, 1, maxLabel)
	if g.version >= 2 && g.IntN(2) == 0 {
		s.Canister, s.Method = fsm.ManagementCanister, "http_request"
		s.Answer = g.IntN(3)
	}
}

func TestStepsSurviveFormatting(t *testing.T) {
	c := testCodec(t)
	actions := map[Action]bool{}
	for seed := range uint64(300) {
		g := generator{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, version: 1 + int(seed)%formatVersion}
		want := Sequence{SelfCalls: g.IntN(2) == 0, FailOn: pick(g, nil, Set[Problem]{ProblemFuel, ProblemTrap})}
		for i := range 20 {
			want.Steps = append(want.Steps, g.step(i+1))
			actions[want.Steps[i].Action] = true
		}

		text := c.Format(&want, []string{"a comment cannot add a step:\nrest", ""})
		got, err := c.Parse("f", text)
		if err != nil || !equalSteps(got.Steps, want.Steps) || got.SelfCalls != want.SelfCalls ||
			!slices.Equal(got.FailOn, want.FailOn) {
			t.Fatalf("seed %d: this is not read as it was written: %v\n%s", seed, err, text)
		}
	}

	if len(actions) != int(Rest) {
		t.Errorf("only these were generated: %v", actions)
	}
}

func TestRenumberedStepsKeepTheirMeaning(t *testing.T) {
	c := testCodec(t)
	s, err := c.Parse("f", []byte(`lockstep-fuzz 3
		10 user1 calls app.ping
		20 user2 calls app.ping
		run app.put of 20
		user3 calls app.ping with 5 from 10 at 0 with 6 from 20 at 1`))
	check(t, err)

	// A reference to a step that is gone is dropped.
	want := []string{"1 user2 calls app.ping ()", "2 run app.put of 1", "3 user3 calls app.ping with 6 from 1 at 1 ()"}
	if got := c.Lines(Renumbered(s.Steps[1:])); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if s.Steps[1].Label != 20 || s.Steps[3].References[1].Of != 20 {
		t.Errorf("the original steps have changed: %q", c.Lines(s.Steps))
	}
}

func TestRenumberedStepsFollowTheGivenLabel(t *testing.T) {
	got := RenumberedAfter([]Step{{Label: 10}, {Label: 20, Of: 10}}, 4)
	if want := []Step{{Label: 5}, {Label: 6, Of: 5}}; !equalSteps(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// The shrinker skips a candidate that equals the best sequence, and the round trips above rely on Equal too.
func TestStepsWithDifferentTextsAreNotEqual(t *testing.T) {
	steps := []Step{{}, {Label: 1}, {Action: Call}, {Caller: []byte{1}}, {Canister: "app"}, {Method: "put"},
		{Arg: []byte{1}}, {References: []value.Reference{{Of: 1}}}, {Of: 1}, {Nth: 1}, {Times: 1}, {Number: 1},
		{Cycles: 1}, {Answer: 1}, {Trap: true}, {Full: 1}}
	for i, s := range steps {
		if !s.Equal(&steps[i]) || i > 0 && s.Equal(&steps[0]) {
			t.Errorf("%+v must equal itself, and not the zero step", s)
		}
	}
}

func TestTracesShareTheirPrefix(t *testing.T) {
	var empty *Trace
	prefix := empty.Then(Step{Label: 1})
	left, right := prefix.Then(Step{Label: 2, Times: 5}), prefix.Then(Step{Label: 3})

	if !equalSteps(left.Steps(), []Step{{Label: 1}, {Label: 2, Times: 5}}) ||
		!equalSteps(right.Since(1), []Step{{Label: 3}}) {
		t.Errorf("the traces are %v and %v", left.Steps(), right.Steps())
	}
	if empty.Len() != 0 || left.Len() != 2 || left.Size() != 6 {
		t.Errorf("got lengths %d and %d, and size %d; want 0, 2 and 6", empty.Len(), left.Len(), left.Size())
	}
}
