package playback

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

const year = 365 * value.Day

// playScript lets three clients send 1500 messages, with up to three in flight. serve answers those of the script.
func playScript(t *testing.T, script Script, seed uint64, clock Clock, serve func(workload.Message) fsm.Result) {
	t.Helper()
	encoded, err := script.Encode(seed)
	if err != nil {
		t.Fatal(err)
	}
	p, err := NewPlayer(encoded, seed, clock, nil)
	if err != nil {
		t.Fatal(err)
	}

	generated := func() workload.Message {
		return workload.Message{Canister: "app", Method: script[0][0].Method, Caller: []byte("generated")}
	}
	clients := []*Client{p.Client(generated), p.Client(generated), p.Client(generated)}
	results := make([]fsm.Result, len(clients))
	for i := range 1500 {
		c, result := clients[i%len(clients)], &results[i%len(clients)]
		c.Answered(*result)
		if m := c.Next(); m.Caller == nil {
			*result = serve(m)
		}
	}
}

// waiter returns a sequence with the given number of equal waits, between calls of the methods begin and end.
func waiter(name string, waits int, each time.Duration) Sequence {
	s := Sequence{step("begin", name, "", 0)}
	for i := 1; i < waits; i++ {
		s = append(s, step("tick", name, "", time.Duration(i)*each))
	}
	return append(s, step("end", name, "", time.Duration(waits)*each))
}

func TestWaitsOfTestsAreLimited(t *testing.T) {
	for _, tc := range []struct {
		name   string
		script Script
		limit  time.Duration
	}{
		{name: "a month", script: Script{waiter("a", 1, 30*value.Day)}, limit: year},
		{name: "seven years", script: Script{waiter("a", 1, 7*year)}, limit: 7 * year * 3 / 2},
		{name: "twenty months", script: Script{waiter("a", 20, year/10)}, limit: 3 * year},
		{name: "several long tests", limit: 6 * year,
			script: Script{waiter("a", 1, 4*year), waiter("b", 2, 2*year), waiter("c", 3, year),
				waiter("d", 1, year/2)}},
	} {
		for _, s := range tc.script {
			s.MarkAsTest()
		}
		for seed := range uint64(10) {
			t.Run(fmt.Sprint(tc.name, "/", seed), func(t *testing.T) {
				// A bug may show only after the whole of a test's waits.
				clock := &fakeClock{now: rehearsed}
				began, oldest := map[string]time.Time{}, map[string]time.Duration{}
				playScript(t, tc.script, seed, clock, func(m workload.Message) fsm.Result {
					name := string(m.Arg)
					if _, known := began[name]; m.Method == "begin" && !known {
						began[name] = clock.now
					} else if m.Method == "end" && known {
						oldest[name] = clock.now.Sub(began[name])
					}
					return fsm.Result{Status: fsm.StatusReplied}
				})

				if total := clock.now.Sub(rehearsed); total > tc.limit {
					t.Errorf("the waits total %v, want at most %v", total, tc.limit)
				}
				for _, s := range tc.script {
					if got := oldest[string(s[0].Arg)]; got < s.length() {
						t.Errorf("the test %s has waited for %v, want %v", s[0].Arg, got, s.length())
					}
				}
			})
		}
	}
}

// A shorter test's last call removes all data. The longest test must still see data of its own age, and each test its
// own age in some runs.
func TestShorterTestsLeaveTheLongestItsData(t *testing.T) {
	script := Script{testOf(waiter("a", 1, year)...), testOf(waiter("b", 1, 2*year)...)}
	runsWithAge := map[time.Duration]int{}
	for seed := range uint64(24) {
		clock := &fakeClock{now: rehearsed}
		var oldest time.Time
		var greatest time.Duration
		playScript(t, script, seed, clock, func(m workload.Message) fsm.Result {
			switch {
			case m.Method == "begin" && oldest.IsZero():
				oldest = clock.now
			case m.Method == "end" && !oldest.IsZero() && clock.now.After(oldest):
				greatest = max(greatest, clock.now.Sub(oldest))
				oldest = time.Time{}
			}
			return fsm.Result{Status: fsm.StatusReplied}
		})
		runsWithAge[greatest/year]++
	}
	if runsWithAge[2] < 12 || runsWithAge[1] == 0 {
		t.Errorf("the runs by the greatest age in years are %d", runsWithAge)
	}
}

func TestShortWaitsGoOnAfterLongOnes(t *testing.T) {
	script := Script{testOf(waiter("long", 1, 7*year)...), testOf(waiter("short", 1, time.Hour)...)}
	clock := &fakeClock{now: rehearsed}
	var times []time.Time
	playScript(t, script, 1, clock, func(workload.Message) fsm.Result {
		times = append(times, clock.now)
		return fsm.Result{Status: fsm.StatusReplied}
	})
	if late := clock.now.Sub(times[len(times)-200]); late < time.Hour {
		t.Errorf("%v have passed during the last 200 calls", late)
	}
}

// The tests share a setup that succeeds once, and that tracks therefore learn to skip.
func TestLongTestsWithARefusedSetupWaitTogether(t *testing.T) {
	setup := step("setup", "", "", 0)
	script := Script{testOf(setup, step("a", "", "", 7*year)), testOf(setup, step("b", "", "", 7*year)),
		testOf(setup, step("c", "", "", 0))}
	for range 20 { // they make the setup hopeless before the long tests begin
		script = append(script, script[2])
	}

	for seed := range uint64(20) {
		clock, isSetUp := &fakeClock{now: rehearsed}, false
		playScript(t, script, seed, clock, func(m workload.Message) fsm.Result {
			if m.Method == "setup" && isSetUp {
				return fsm.Result{Status: fsm.StatusRejected}
			}
			isSetUp = isSetUp || m.Method == "setup"
			return fsm.Result{Status: fsm.StatusReplied}
		})
		if total := clock.now.Sub(rehearsed); total > 7*year*3/2 {
			t.Errorf("seed %d: the waits total %v", seed, total)
		}
	}
}

func TestWaitsOfSavedCorporaAddUp(t *testing.T) {
	saved := testOf(waiter("a", 1, year)...)
	saved.LiftLimits()
	for name, s := range map[string]Sequence{"a search": waiter("a", 1, year), "an earlier release's test": saved} {
		clock := &fakeClock{now: rehearsed}
		playScript(t, Script{s}, 1, clock, func(workload.Message) fsm.Result {
			return fsm.Result{Status: fsm.StatusReplied}
		})
		if total := clock.now.Sub(rehearsed); total < 50*year || total > maxSkipped {
			t.Errorf("%s: the waits total %v", name, total)
		}
	}
}
