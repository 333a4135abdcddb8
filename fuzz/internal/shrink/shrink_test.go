package shrink

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

const noise = "user2 calls app.noise\n"

func TestIrrelevantStepsAreRemoved(t *testing.T) {
	runCases(t, []shrinkCase{{
		name:  "before, between and among other actions",
		bug:   inOrder("open", "close"),
		given: noise + "user1 calls app.open\n wait 1h\n" + noise + "upgrade app\n user1 calls app.close",
		want:  "user1 calls app.open\n user1 calls app.close",
	}, {
		name: "from a long sequence",
		bug:  inOrder("open", "close"),
		given: strings.Repeat(noise, 300) + "user1 calls app.open\n" + strings.Repeat(noise, 300) +
			"user1 calls app.close",
		want: "user1 calls app.open\n user1 calls app.close",
	}, {
		name: "in pairs, if neither can go alone",
		bug: atCall("put", func(_ sequence.Step, before []sequence.Step) bool {
			return len(calls(before, "open")) == len(calls(before, "close")) && len(calls(before, "noise")) > 0
		}),
		given: "user1 calls app.open\n" + noise + "user1 calls app.close\n user1 calls app.put (0)",
		want:  "user1 calls app.noise\n user1 calls app.put (0)",
	}, {
		name: "with the counter that they advance",
		bug: atCall("put", func(put sequence.Step, before []sequence.Step) bool {
			opened := len(calls(before, "open"))
			return opened > 0 && integers(put)[0] == int64(opened)
		}),
		given: strings.Repeat("user1 calls app.open\n", 5) + "user1 calls app.put (5)",
		want:  "user1 calls app.open\n user1 calls app.put (1)",
	}})
}

func TestRepetitions(t *testing.T) {
	opens := func(n int) bug {
		return func(steps []sequence.Step) bool { return len(calls(steps, "open")) >= n }
	}
	runCases(t, []shrinkCase{{
		name:  "are lowered to the least that fails",
		bug:   opens(37),
		given: "user1 calls app.open times 1000",
		want:  "user1 calls app.open times 37",
	}, {
		name:  "are written out if they are few",
		bug:   opens(3),
		given: "user1 calls app.open times 9",
		want:  strings.Repeat("user1 calls app.open\n", 3),
	}, {
		name:  "replace more than three equal calls",
		bug:   opens(4),
		given: strings.Repeat(noise+"user1 calls app.open\n", 4),
		want:  "user1 calls app.open times 4",
	}})
}

func TestStepsAreSimplified(t *testing.T) {
	callbackRuns := func(steps []sequence.Step) bool { return steps[len(steps)-1].Action == sequence.Return }
	runCases(t, []shrinkCase{{
		name:  "needless faults go",
		bug:   callbackRuns,
		given: "1 user1 calls app.open queue-full 2\n return app.noise of 1 trap",
		want:  "1 user1 calls app.open\n return app.noise of 1",
	}, {
		name:  "a needed fault stays",
		bug:   func(steps []sequence.Step) bool { return steps[len(steps)-1].Trap },
		given: "1 user1 calls app.open\n return app.noise of 1 trap",
		want:  "1 user1 calls app.open\n return app.noise of 1 trap",
	}, {
		name: "waits become one round wait",
		bug: func(steps []sequence.Step) bool {
			var waited int64
			for _, s := range steps {
				waited += s.Number
			}
			return time.Duration(waited) > 50*time.Minute
		},
		given: "wait 47m\n wait 43m",
		want:  "wait 1h",
	}, {
		name: "the first users take over, in arguments too",
		bug: atCall("close", func(call sequence.Step, before []sequence.Step) bool {
			return slices.ContainsFunc(calls(before, "grant"), func(grant sequence.Step) bool {
				return !bytes.Equal(grant.Caller, call.Caller) && bytes.HasSuffix(grant.Arg, call.Caller)
			})
		}),
		given: `user3 calls app.grant (principal "${owner}")` + "\n owner calls app.close",
		want:  `user1 calls app.grant (principal "${user2}")` + "\n user2 calls app.close",
	}, {
		name: "cycles are lowered",
		bug: func(steps []sequence.Step) bool {
			return steps[0].Cycles > 1000 && sequence.IsCanister(steps[0].Caller)
		},
		given: "outsider calls app.open cycles 123456789",
		want:  "outsider calls app.open cycles 1001",
	}})
}

// Steps refer to each other by label, so a reference must survive the removal of the steps around it.
func TestReferencesAreKept(t *testing.T) {
	closesOpened := atCall("close", func(call sequence.Step, before []sequence.Step) bool {
		return len(call.References) == 1 && labeled(calls(before, "open"), call.References[0].Of) != nil
	})
	runCases(t, []shrinkCase{{
		name:  "from a delivery to its call",
		bug:   func(steps []sequence.Step) bool { return steps[len(steps)-1].Action == sequence.TimeOut },
		given: noise + "5 user1 calls app.open\n 6 user1 calls app.close\n timeout app.noise of 5",
		want:  "1 user1 calls app.open\n timeout app.noise of 1",
	}, {
		name: "from an argument to a reply",
		bug:  closesOpened,
		given: "1 user1 calls pkg.open\n 2 user1 calls pkg.open\n" + noise +
			`user1 calls pkg.close with "id-7" from 2 at 0`,
		want: "1 user1 calls pkg.open\n" + `user1 calls pkg.close with "id-7" from 1 at 0`,
	}, {
		name: "so equal calls are not merged if one of their replies is used",
		bug:  func(steps []sequence.Step) bool { return closesOpened(steps) && len(calls(steps, "open")) == 4 },
		given: "1 user1 calls pkg.open\n" + strings.Repeat("user1 calls pkg.open\n", 3) +
			`user1 calls pkg.close with "id-7" from 1 at 0`,
		want: "1 user1 calls pkg.open\n" + strings.Repeat("user1 calls pkg.open\n", 3) +
			`user1 calls pkg.close with "id-7" from 1 at 0`,
	}})
}

// generatedFailure returns a bug that needs a few calls in order and a large sum, and up to 150 steps that have it.
func generatedFailure(t *testing.T, seed uint64) (bug, []sequence.Step) {
	random := rand.New(rand.NewPCG(seed, 0))
	methods := []string{"open", "close", "noise"}
	var needed []string
	for range 1 + random.IntN(4) {
		needed = append(needed, methods[random.IntN(len(methods))])
	}
	least := random.Int64N(2000)
	b := func(steps []sequence.Step) bool {
		var sum int64
		for _, put := range calls(steps, "put") {
			sum += integers(put)[0]
		}
		return sum >= least && inOrder(needed...)(steps)
	}

	var text strings.Builder
	for range random.IntN(150) {
		fmt.Fprintf(&text, "user%d calls app.%s\n", 1+random.IntN(3), methods[random.IntN(len(methods))])
	}
	for _, method := range needed {
		fmt.Fprintf(&text, "user2 calls app.put (%d)\n wait 1s\n user3 calls app.%s\n", random.Int64N(least+1), method)
	}
	fmt.Fprintf(&text, "owner calls app.put (%d)\n", least)

	f, _ := (&model{bug: b}).fails(parse(t, newTarget(t), text.String()))
	return b, f.Trace.Steps()
}

func TestResultFailsAndIsMinimal(t *testing.T) {
	target := newTarget(t)
	for seed := range uint64(30) {
		b, given := generatedFailure(t, seed)
		f, complete, err := newShrinker(&model{bug: b}, target, failureOf(given), unlimited).minimize()
		check(t, err)

		steps := f.Trace.Steps()
		if !b(steps) || !complete {
			t.Errorf("seed %d: fails: %t, complete: %t\n%s", seed, b(steps), complete, textOf(target, steps))
		}
		for i := range steps {
			if b(slices.Concat(steps[:i], steps[i+1:])) {
				t.Errorf("seed %d: step %d is needless in\n%s", seed, i+1, textOf(target, steps))
			}
		}
	}
}

// The outputs of seeded searches depend on the order of the candidates.
func TestCandidatesRepeat(t *testing.T) {
	target := newTarget(t)
	for seed := range uint64(5) {
		b, given := generatedFailure(t, seed)
		first, second := &model{bug: b}, &model{bug: b}
		for _, m := range []*model{first, second} {
			_, _, err := newShrinker(m, target, failureOf(given), unlimited).minimize()
			check(t, err)
		}
		if !reflect.DeepEqual(first.tried, second.tried) {
			t.Errorf("seed %d: two runs tried other candidates", seed)
		}
	}
}

func TestBudgetEndsShrinkingWithAFailure(t *testing.T) {
	target := newTarget(t)
	b, given := generatedFailure(t, 1)
	for _, work := range []uint64{0, 1, 8, 16} {
		m := &model{bug: b}
		s := newShrinker(m, target, failureOf(given), budget{work: work, stop: unlimited.stop})
		f, complete, err := s.minimize()
		check(t, err)

		// The candidate that crosses the limit still runs, and merging and naming get another eighth.
		if m.work() <= work || m.work() > work+work/8+1 {
			t.Errorf("a budget of %d allowed %d candidates", work, m.work())
		}
		if complete || !b(f.Trace.Steps()) {
			t.Errorf("budget %d: complete: %t, fails: %t", work, complete, b(f.Trace.Steps()))
		}
	}
}

// Removing steps one by one would use up the budget of a long sequence, and gain little if it must fill something.
func TestManyCallsOfAMethodBecomeOneRepeatedCall(t *testing.T) {
	target := newTarget(t)
	m := &model{bug: func(steps []sequence.Step) bool { return len(calls(steps, "put")) >= 100 }}
	var text strings.Builder
	for n := range 100 {
		fmt.Fprintf(&text, "user2 calls app.put (%d)\n%s", n, noise)
	}
	given := parse(t, target, strings.TrimSuffix(text.String(), noise))

	f, complete, err := newShrinker(m, target, failureOf(given), budget{work: 50, stop: unlimited.stop}).minimize()
	check(t, err)
	if got, want := textOf(target, f.Trace.Steps()), "1 user1 calls app.put times 100 (0)"; got != want || !complete {
		t.Errorf("complete: %t, shrunk to\n%s\nwant\n%s", complete, got, want)
	}
}

func TestMergingHasItsOwnBudget(t *testing.T) {
	target := newTarget(t)
	m := &model{bug: func(steps []sequence.Step) bool { return len(calls(steps, "open")) == 30 }}
	given := parse(t, target, strings.Repeat("user1 calls app.open\n", 30))

	f, complete, err := newShrinker(m, target, failureOf(given), budget{work: 16, stop: unlimited.stop}).minimize()
	check(t, err)
	if got, want := textOf(target, f.Trace.Steps()), "1 user1 calls app.open times 30 ()"; got != want || complete {
		t.Errorf("complete: %t, shrunk to\n%s\nwant\n%s", complete, got, want)
	}
}

func TestStopOrHostErrorEndsShrinkingAtOnce(t *testing.T) {
	target := newTarget(t)
	b := inOrder("put", "open", "close")
	given := parse(t, target, "user2 calls app.put (9)\n"+noise+"user1 calls app.open times 3\n user1 calls app.close")
	whole := &model{bug: b}
	_, _, err := newShrinker(whole, target, failureOf(given), unlimited).minimize()
	check(t, err)

	// Each pass must notice the end, so it comes after each candidate in turn.
	for last := 1; last <= len(whole.tried); last++ {
		for _, hostErr := range []error{nil, errors.New("the host is out of memory")} {
			m := &model{bug: b, err: hostErr, errAt: last}
			stop := func() bool { return hostErr == nil && len(m.tried) >= last }

			s := newShrinker(m, target, failureOf(given), budget{work: unlimited.work, stop: stop})
			f, complete, err := s.minimize()
			if err != hostErr || complete || len(m.tried) != last || !b(f.Trace.Steps()) {
				t.Errorf("got error %v, want %v; complete: %t, %d candidates, want %d; fails: %t", err, hostErr,
					complete, len(m.tried), last, b(f.Trace.Steps()))
			}
		}
	}
}

func TestHeavyFailureIsShortenedByAGuess(t *testing.T) {
	target := newTarget(t)
	given := parse(t, target, "user1 calls app.open\n user1 calls app.put times 500 (1)\n"+noise+"upgrade app")
	for problem, want := range map[sequence.Problem]string{
		sequence.ProblemUpgrade: "1 user1 calls app.open ()\n2 user1 calls app.put times 500 (1)\n3 upgrade app",
		sequence.ProblemFuel:    "1 upgrade app",
	} {
		f := failureOf(given)
		f.Problem = problem
		if got := textOf(target, guessShorter(f).Trace.Steps()); got != want {
			t.Errorf("%s: guessed\n%s\nwant\n%s", problem, got, want)
		}
	}
}
