package playback

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
)

const derivation = 2_500_000_000

func slowStep(method, arg string) Step {
	s := step(method, arg, "", 0)
	s.Fuel = derivation
	return s
}

func login() Sequence {
	return Sequence{slowStep("register", `["ann"]`), slowStep("login", `["ann"]`), step("credit", `["ann"]`, "", 0)}
}

// serveLogins returns the successes of each method, and the fuel of all calls. Only known users cost a derivation.
func serveLogins(t *testing.T, script Script, seed uint64) (successes map[string]int, fuel uint64) {
	t.Helper()
	successes = map[string]int{}
	users := map[string]bool{}
	playScript(t, script, seed, &fakeClock{now: rehearsed}, func(m workload.Message) fsm.Result {
		if users[string(m.Arg)] == (m.Method == "register") {
			return fsm.Result{Status: fsm.StatusRejected, Fuel: 1000}
		}
		users[string(m.Arg)] = true
		successes[m.Method]++

		r := fsm.Result{Status: fsm.StatusReplied, Fuel: 1000}
		if m.Method != "credit" {
			r.Fuel = derivation
		}
		fuel += r.Fuel
		return r
	})
	return successes, fuel
}

func TestSlowCallsAreRationed(t *testing.T) {
	const budget = FirstFuel + repeatFuel + 1500*fuelPerCall
	for seed := range uint64(10) {
		successes, fuel := serveLogins(t, Script{testOf(login()...)}, seed)
		if fuel > budget || successes["login"] == 0 || successes["credit"] < 100 {
			t.Errorf("seed %d: %d units of fuel have bought the successes %v", seed, fuel, successes)
		}
	}
}

func TestACallThatIsSlowOnlyOnTheClusterIsRationed(t *testing.T) {
	unknown := step("login", `["ann"]`, "", 0)
	unknown.Succeeded = false
	if successes, _ := serveLogins(t, Script{testOf(login()[0]), testOf(unknown)}, 1); successes["login"] > 4 {
		t.Errorf("the successes are %v", successes)
	}
}

func TestSlowCallsThatAreAllPlayed(t *testing.T) {
	saved := testOf(login()...)
	saved.LiftLimits()
	for name, script := range map[string]Script{
		"of a search":                  {login()},
		"beside a quick test":          {login(), testOf(step("credit", `["ann"]`, "", 0))},
		"of an earlier release's test": {saved},
	} {
		if successes, _ := serveLogins(t, script, 1); successes["login"] < 100 || script.RationsCalls() {
			t.Errorf("%s: the successes are %v", name, successes)
		}
	}
}

func TestShorteningRationsSlowCalls(t *testing.T) {
	var fuel int64
	_, err := Script{testOf(login()...)}.WithShortRecipes(func(calls Sequence) (Sequence, error) {
		fuel += calls.slowFuel(Script{testOf(login()...)}.slowMethods())
		return calls, nil
	})
	if err != nil || fuel > repeatFuel {
		t.Errorf("it has used %d units of fuel: %v", fuel, err)
	}
}
