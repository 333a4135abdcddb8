package twin

import (
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// wantReplay checks that calls show a violation whose text has the part want, or none if that is "".
func wantReplay(t *testing.T, c *Checker, problem sequence.Problem, calls, want string) {
	t.Helper()
	v, err := c.replay(traceOf(t, c, calls).Steps(), problem)
	must(t, err)
	if want == "" && v != nil {
		t.Errorf("%s: want no violation, got:\n%s", calls, textOf(v))
	}
	wantAll(t, textOf(v), want)
}

func TestTwinsCompareWholeReplies(t *testing.T) {
	c := mixedChecker(t, "")
	for calls, want := range map[string]string{
		`respond ("exported error")`: `reply.Err: error("`,
		`respond ("no JSON")`:        "reply[[0]]: ",
		`respond ("number")`:         "reply.n: ",
		`fill (2); respond ("text")`: "depends on map order (replies.go:",
		"decline":                    `reply.err: error("`,

		`respond ("trace")`:     "",
		`respond ("nil error")`: "",
		`respond ("local")`:     "",
	} {
		wantReplay(t, c, sequence.ProblemNondeterminism, calls, want)
	}
}

func TestWholeReplyOfAQueryAfterRestore(t *testing.T) {
	wantReplay(t, mixedChecker(t, "counter"), sequence.ProblemSnapshots, "fill (1); overview",
		"reply.n: 1 in the original, 0 after Restore")

	// Its list follows map order, and it points to a state that has lost a field.
	wantReplay(t, mixedChecker(t, ""), sequence.ProblemSnapshots, `put ("b"); put ("a"); remember (5); overview`, "")
}

func TestCacheInAReturnedObjectStaysAWarning(t *testing.T) {
	c := mixedChecker(t, "")
	wantReplay(t, c, sequence.ProblemSnapshots, "fill (1); warm; stored", "")
	wantAll(t, verdictOf(c, snapshots).Summary, "left 1 field different (item.cached)")
}

func TestPrivateFieldOfAReplyIsAWarning(t *testing.T) {
	for call, want := range map[string][]string{
		"timed": {"has a reply with a private field that depends on the clock (replies.go:", "reply.took: 0s on one"},
		"issue": {"depends on random numbers", "reply[1].Secret: "},
	} {
		c := mixedChecker(t, "")
		findings, err := c.Nondeterminism(traceOf(t, c, call))
		must(t, err)
		if len(findings) != 1 || !findings[0].Warning {
			t.Fatalf("%s: findings: %v", call, findings)
		}
		w, err := c.Warning(t.Context(), findings[0].Counterexample)
		must(t, err)
		wantAll(t, textOf(w), want...)
	}

	c := mixedChecker(t, "counter")
	wantReplay(t, c, sequence.ProblemSnapshots, "fill (1); timed", "")
	wantAll(t, verdictOf(c, snapshots).Summary, "private fields in replies of Timed differed after Restore")
}

func TestFieldThatAMethodMayEncodeIsNotPrivate(t *testing.T) {
	c := mixedChecker(t, "")
	for part, want := range map[string]string{
		"promoted":       "Token.serial: ",
		"shared":         "reply.List[0].serial: ",
		"pointer method": "reply.Sealed.Receipt.serial: ",

		"logged": "",
		"kept":   "",
		"trace":  "",
	} {
		wantReplay(t, c, sequence.ProblemNondeterminism, `seal ("`+part+`")`, want)
	}
}

func TestPrivateFieldOfAMachinesReplyIsAViolation(t *testing.T) {
	wantReplay(t, machineChecker(t, ""), sequence.ProblemNondeterminism, entries("T"), "reply.at: ")
}

func TestReplyThatEmbedsANilErrorIsASuccess(t *testing.T) {
	c := machineChecker(t, "")
	r, err := c.record(traceOf(t, c, entries("Ea E")).Steps())
	must(t, err)
	for i, want := range []string{"{}", "error: no key"} {
		wantAll(t, c.resultText(r.calls[i], &r.calls[i].result), want)
	}

	wantReplay(t, c, sequence.ProblemNondeterminism, entries("Ra"), "reply.count: ")
}
