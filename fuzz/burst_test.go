package fuzz

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

// The arguments of New in testdata/bursts.
const (
	modeCorrect = iota
	modeDeep
	modeImpure
	modeUnsettled
)

// burstProgram is the module of testdata/bursts.
type burstProgram struct{ workload.Module }

func succeeds(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// target returns the program in a mode. Users call only the given methods, or all if there are none.
func (p burstProgram) target(t *testing.T, mode int, cfg testConfig, methods ...string) testTarget {
	var err error
	p.Arg, err = candid.Encode(fmt.Sprintf("(%d)", mode), p.Interface.Init)
	succeeds(t, err)
	for _, name := range methods {
		message := workload.Message{Canister: p.Name, Method: name}
		cfg.Calls = append(cfg.Calls, workload.Call{Message: message, Weight: 1})
	}
	cfg.Off = sequence.Set[sequence.Fault]{sequence.FaultUpgrades}
	return newTestTarget(t, cfg, runner.Canister{Module: p.Module})
}

// worker returns a worker that has run nothing.
func (p burstProgram) worker(t *testing.T, mode int, methods ...string) *worker {
	target := p.target(t, mode, testConfig{Steps: 1 << 30}, methods...)
	s := newSearch(target.Target, target.options, Listener{})
	var err error
	s.engine, err = target.NewEngine(true)
	succeeds(t, err)
	t.Cleanup(func() { succeeds(t, s.close()) })
	succeeds(t, s.startWorkers())

	s.workers[0].workDeadline = 1 << 62
	return s.workers[0]
}

// callStep returns a call with an argument in Candid's text form.
func callStep(t *testing.T, w *worker, method, arg string) sequence.Step {
	m := w.Apps[0].Last.ByName[method]
	encoded, err := candid.Encode(arg, m.Types)
	succeeds(t, err)
	return sequence.Step{Action: sequence.Call, Caller: w.Owner(), Canister: m.Canister, Method: method, Arg: encoded}
}

// inBurst runs one burst whose steps come from next, until that returns the zero step. It returns the calls that have
// succeeded.
func inBurst(t *testing.T, w *worker, next func(i int) sequence.Step) *value.Call {
	b := w.bursts
	ok, err := b.Begin(w.Apps[0])
	if succeeds(t, err); !ok {
		t.Fatal("the module has no bursts")
	}

	for i := 0; b.Stop == ""; i++ {
		s := next(i)
		if s.Action == 0 {
			break
		}
		if s.Action == sequence.Wait {
			succeeds(t, b.Wait(s))
		} else {
			succeeds(t, b.Call(w.Apps[0].Last.ByName[s.Method], s))
		}
	}

	calls := w.Calls
	succeeds(t, b.End(b))
	return calls
}

func listed(steps ...sequence.Step) func(int) sequence.Step {
	return func(i int) sequence.Step { return append(steps, sequence.Step{})[i] }
}

func replies(calls *value.Call) (list []string) {
	for ; calls != nil; calls = calls.Older {
		list = append(list, fmt.Sprintf("step %d: %q", calls.Label, calls.Reply))
	}
	slices.Reverse(list)
	return list
}

func TestBursts(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	built, err := gobuild.Build(t.Context(), "testdata/bursts", gobuild.Options{Cache: testcache.Builds()})
	succeeds(t, err)
	m, err := workload.ParseModule("app", built.Wasm)
	succeeds(t, err)

	p := burstProgram{m}
	t.Run("agree with the ordinary path", p.testAgreement)
	t.Run("stop at an update that misbehaves", p.testStops)
	t.Run("refer to the IDs that they were issued", p.testReferences)
	t.Run("find violations", p.testViolations)
	t.Run("never accuse", p.testNoAccusation)
	t.Run("repeat with the seed, on top of the steps", p.testRepetition)
}

func (p burstProgram) testAgreement(t *testing.T) {
	w := p.worker(t, modeCorrect, "push", "pop", "nothing", "echo", "sum", "untyped", "signal", "stamp")
	g := &stepGenerator{valueGenerator: newValueGenerator(w.Runner, rand.New(rand.NewPCG(1, 2))),
		allCallers: w.generator.allCallers}
	methods := w.Apps[0].Last.Methods

	// Each burst starts where the last replay has ended.
	for range 6 {
		g.newProfile(0)
		fast := inBurst(t, w, func(i int) sequence.Step {
			m := generate.Pick(g, methods)
			s := sequence.Step{Action: sequence.Call, Caller: w.Owner(), Canister: m.Canister, Method: m.Name}
			switch {
			case i == 150:
				return sequence.Step{}
			case i%10 == 9:
				return g.wait()
			case i%10 == 5: // another type table, which is mostly invalid
				m = generate.Pick(g, methods)
			}
			s.Arg = g.Argument(&m.Signature)
			return s
		})
		if w.bursts.Stop != "" {
			t.Fatalf("the burst stopped: %s", w.bursts.Stop)
		}

		succeeds(t, w.steps(w.bursts.Steps()))
		got, want := replies(fast), replies(w.Calls)
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				t.Fatalf("in the burst, %s\non the ordinary path, %s", got[i], want[i])
			}
		}
	}

	for _, m := range methods {
		calls, succeeded, want := w.bursts.Calls[m.Center], w.bursts.Succeeded[m.Center], w.Stats.Centers[m.Center]
		if calls != want.Calls || succeeded != want.Succeeded || succeeded == 0 {
			t.Errorf("%s: %d of %d calls succeeded in bursts, and %d of %d on the ordinary path", m.Name, succeeded,
				calls, want.Succeeded, want.Calls)
		}
	}
}

func (p burstProgram) testStops(t *testing.T) {
	w := p.worker(t, modeCorrect)
	sum := callStep(t, w, "sum", "(1, vec {})")
	want := replies(inBurst(t, w, listed(sum)))

	for how, text := range map[string]string{"panic": "panic: asked to", "grow": "panic: grown", "loop": "fuel",
		"tick": "fuel", "block": "deadlock", "sleep": "slept"} {
		inBurst(t, w, listed(sum, callStep(t, w, "misbehave", fmt.Sprintf("(%q)", how)), sum))
		if stop, steps := w.bursts.Stop, len(w.bursts.Steps()); !strings.Contains(stop, text) || steps != 2 {
			t.Errorf("%s: the burst stopped after %d steps with %q, want 2 and %q", how, steps, stop, text)
		}
		if got := replies(inBurst(t, w, listed(sum))); !slices.Equal(got, want) {
			t.Fatalf("after %s, a burst replies %s, want %s", how, got, want)
		}
	}

	succeeds(t, w.step(sum))
	if got := replies(w.Calls); !slices.Equal(got, want) {
		t.Errorf("after the bursts, the ordinary path replies %s, want %s", got, want)
	}
}

func (p burstProgram) testReferences(t *testing.T) {
	w := p.worker(t, modeCorrect)
	issue := callStep(t, w, "issue", "()")
	fast := inBurst(t, w, func(i int) sequence.Step {
		switch {
		case i < 2:
			return issue
		case i == 2:
			reply := string(w.Calls.Reply)
			return callStep(t, w, "redeem", fmt.Sprintf("(%q)", reply[strings.Index(reply, "ticket-"):]))
		}
		return sequence.Step{}
	})

	succeeds(t, w.steps(w.bursts.Steps()))
	got, want := replies(w.Calls), replies(fast)
	if len(got) != 3 || len(want) != 3 || got[1] == want[1] {
		t.Errorf("the replay has %s, and the burst %s; want three successes each, with different IDs", got, want)
	}
}

// runBursts runs only bursts and their replays, with the given work.
func runBursts(t *testing.T, w *worker, work int64) {
	w.bursts.credit = work
	succeeds(t, w.bursts.afterSequence(0))
}

func (p burstProgram) testViolations(t *testing.T) {
	for mode, want := range map[int]string{modeDeep: "invariant_shallow", modeUnsettled: "at_rest_empty"} {
		w := p.worker(t, mode, "push", "pop")
		runBursts(t, w, 2e9)
		if len(w.found) != 1 || !strings.Contains(w.found[0].Error(), want) {
			t.Errorf("found %v, want a violation of %s", w.found, want)
		}
	}
}

func (p burstProgram) testNoAccusation(t *testing.T) {
	w := p.worker(t, modeImpure, "push")
	runBursts(t, w, 1e8)

	stopped := w.bursts.stops["app.push: canister trapped: bursts.State.InvariantPure fails"]
	if stopped < 50 || len(w.found) > 0 || len(w.warnings) > 0 {
		t.Fatalf("stops %v, violations %v and warnings %v; want only stops", w.bursts.stops, w.found, w.warnings)
	}
	if w.Executed == 0 || w.Executed > stopped {
		t.Errorf("%d bursts stopped, and %d steps were replayed; want a few replays", stopped, w.Executed)
	}
}

func (p burstProgram) testRepetition(t *testing.T) {
	const steps = 6000
	var results [2]string
	for i := range results {
		r, err := p.target(t, modeCorrect, testConfig{Steps: steps}, "push", "pop").Search(t.Context(), Listener{})
		succeeds(t, err)
		wantVerdict(t, r, verdict.Held, "6,000 steps")

		checks := r.Canisters[0].Properties[0].Succeeded
		if r.BurstSteps < 1000 || checks < r.BurstSteps+steps/2 {
			t.Fatalf("%d steps in bursts, and %d checks of an invariant", r.BurstSteps, checks)
		}

		text, err := json.Marshal([]any{r.BurstSteps, r.Corpus, r.Canisters})
		succeeds(t, err)
		results[i] = string(text)
	}
	if results[0] != results[1] {
		t.Errorf("two searches differ:\n%s\n%s", results[0], results[1])
	}
}

func TestShareOfBursts(t *testing.T) {
	type situation struct {
		work, sinceEdge      uint64
		succeeded, burstStep uint64 // of 1000 calls; the work of a step, where an ordinary one takes 100,000
		steps                uint64
	}
	for name, c := range map[string]struct {
		edit func(*situation)
		want uint64
	}{
		"useful":                   {edit: func(*situation) {}, want: maxBurstShare},
		"too early":                {edit: func(s *situation) { s.work = workBeforeBursts - 1 }, want: 0},
		"new edges":                {edit: func(s *situation) { s.sinceEdge = stallWork / 4 }, want: maxBurstShare / 4},
		"an update never succeeds": {edit: func(s *situation) { s.succeeded = 0 }, want: minBurstShare},
		"the program is slow":      {edit: func(s *situation) { s.burstStep = 99_000 }, want: minBurstShare},
		"the steps are counted":    {edit: func(s *situation) { s.steps = 1 << 30 }, want: maxShareWithSteps},
	} {
		s := situation{work: 10 * workBeforeBursts, sinceEdge: stallWork, succeeded: 500, burstStep: 10_000}
		c.edit(&s)

		w := &worker{Runner: &runner.Runner{Executed: s.work / 100_000}, workAtLastEdge: s.work - s.sinceEdge,
			search: &search{options: Options{Steps: s.steps}}}
		w.Work = s.work
		b := &bursts{w: w, updates: [][]*runner.Method{{{Center: 0}, {Center: 1}}},
			Burster: &runner.Burster{Work: 2000 * s.burstStep, Executed: 2000, Calls: []uint64{1000, 1000},
				Succeeded: []uint64{1000, s.succeeded}}}
		if got := b.share(); got != c.want {
			t.Errorf("%s: the share is %d, want %d", name, got, c.want)
		}
	}
}
