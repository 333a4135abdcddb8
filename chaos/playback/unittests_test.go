package playback

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
)

func testOf(steps ...Step) Sequence {
	Sequence(steps).MarkAsTest()
	return steps
}

// The setup succeeds once, under no other name, and its reply differs from the rehearsal's.
func TestTestsShareASetup(t *testing.T) {
	uses := func(s Sequence) (succeeded int) {
		created := false
		play(t, s, nil, func(method, arg string) string {
			switch {
			case method == "create" && arg == `["10.0.0.0/8"]` && !created:
				created = true
				return `["pool-9"]`
			case method == "use" && arg == `["pool-9"]`:
				succeeded++
				return "ok"
			}
			return ""
		})
		return succeeded
	}

	steps := func() Sequence {
		return Sequence{step("create", `["10.0.0.0/8"]`, `["pool-1"]`, 0), step("use", `["pool-1"]`, "ok", 0)}
	}
	if test, other := uses(testOf(steps()...)), uses(steps()); test < 500 || other != 1 {
		t.Errorf("of 1500 calls, %d use the pool in a test, and %d in another sequence", test, other)
	}
}

// Of the three values, only a new name helps.
func TestANewNameGoesWhereItHasHelped(t *testing.T) {
	share := func(s Sequence) float64 {
		taken := map[string]bool{}
		return play(t, s, nil, func(_, arg string) string {
			if taken[arg] || !strings.HasSuffix(arg, `,"a@b.c","10.0.0.0/8"]`) {
				return ""
			}
			taken[arg] = true
			return "ok"
		})["register"]
	}

	call := step("register", `["web","a@b.c","10.0.0.0/8"]`, "ok", 0)
	if test, other := share(testOf(call)), share(Sequence{call}); test < 0.5 || other > 0.3 {
		t.Errorf("the share of successes is %.2f in a test, and %.2f in another sequence", test, other)
	}
}

func playerOf(t *testing.T, script Script) *Player {
	t.Helper()
	encoded, err := script.Encode(1)
	if err != nil {
		t.Fatal(err)
	}
	p, err := NewPlayer(encoded, 1, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// sent returns how many of 800 messages call each method. Generated ones call two methods by turns.
func sent(t *testing.T, script Script) map[string]int {
	t.Helper()
	turn := 0
	c := playerOf(t, script).Client(func() workload.Message {
		turn++
		return workload.Message{Canister: "app", Method: []string{"tested", "untested"}[turn%2]}
	})
	counts := map[string]int{}
	for range 800 {
		counts[c.Next().Method]++
	}
	return counts
}

func TestMethodsWithoutTestsKeepTheirShare(t *testing.T) {
	refused := step("untested", "", "", 0)
	refused.Succeeded = false
	if got := sent(t, Script{testOf(step("tested", "", "", 0))}); got["untested"] != 400 {
		t.Errorf("with a test: %v", got)
	}
	if got := sent(t, Script{testOf(step("tested", "", "", 0), refused)}); got["untested"] < 400 {
		t.Errorf("with a test in which the method only fails: %v", got)
	}
	if got := sent(t, Script{{step("tested", "", "", 0)}}); got["untested"] > 80 {
		t.Errorf("with the corpus of a search: %v", got)
	}
}

func TestManyTestsLeaveTurnsToASearch(t *testing.T) {
	script := Script{{step("found", "", "", 0)}}
	for range 200 {
		script = append(script, testOf(step("tested", "", "", 0)))
	}

	p, found := playerOf(t, script), 0
	for range 100 {
		if p.chooseSequence()[0].Method == "found" {
			found++
		}
	}
	if found < 30 || found > 70 {
		t.Errorf("%d of 100 tracks play the search's sequence", found)
	}
}

func TestShortRecipesOfTestsAreTests(t *testing.T) {
	script := Script{testOf(step("noise", "", "", 0), step("open", "", "", 0))}
	all, err := script.WithShortRecipes(func(calls Sequence) (played Sequence, _ error) {
		for _, c := range calls {
			played = append(played, step(c.Method, "", "", 0))
		}
		return played, nil
	})
	if err != nil || len(all) != 2 || !all[1].isTest() {
		t.Errorf("got %v, %v", all, err)
	}
}
