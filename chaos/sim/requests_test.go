package sim

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// runLine runs one line of a workload without faults, and sends every update twice. The run must agree.
func runLine(t *testing.T, line string) *check.Verdict {
	t.Helper()
	longtest.Require(t, "compiles a module and simulates a run")
	o := testPool(t).Run(t.Context(), Job{Load: &workload.Load{Name: "line", Text: []byte(line)},
		Plan: parse(t, "lockstep-plan 1\nseed 1\ntime run=2s quiet=10s\n"+
			"workload name=line seed=1 clients=3 rate=40 duplicates=1\nreplica 1\nreplica 2\nreplica 3\n")})
	agree(t, o)
	return &o.Result.Verdict
}

// A session keeps no long reply, so a retry gets a text instead. That is not a second, different reply.
func TestRetryOfALongReplyAgrees(t *testing.T) {
	v := runLine(t, `{"generate":"uniform","canister":"relay","method":"echo","text":"$value","value_bytes":20000}`)
	if !slices.ContainsFunc(v.Calls, func(c check.CallCount) bool { return strings.Contains(c.Reason, "too long") }) {
		t.Errorf("no reply was dropped: %v", v.Calls)
	}
}

// Signed calls have no session, but exactly-once judges them. Their outcalls get the workload's own answers.
func TestSignedOutcalls(t *testing.T) {
	v := runLine(t, `{"generate":"manage","canister":"relay","method":"http_request","via":"relay","signer":"p256"}`)
	if !slices.ContainsFunc(v.Findings, func(f check.Finding) bool { return f.Checker == "exactly-once" && f.Checked > 0 }) {
		t.Errorf("no signed call was checked: %v", v.Findings)
	}
	if !slices.ContainsFunc(v.Calls, func(c check.CallCount) bool { return c.Ended == "replied" }) {
		t.Errorf("no outcall got a response: %v", v.Calls)
	}
}
