package real_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
)

// Signed calls reach the replicas, and both sides record them under the same ID, so that their replies are compared.
func TestSignedCallsAreJudged(t *testing.T) {
	load := &workload.Load{Name: "signed", Text: []byte(`
{"generate":"uniform","canister":"relay","method":"note","via":"relay","signer":["p256","delegated"],"count":5}
{"generate":"manage","canister":"relay","method":"http_request","via":"relay","signer":"anonymous","count":1}
{"generate":"manage","canister":"relay","method":"fetch_canister_logs","query":true,"signer":"anonymous","count":1}
{"generate":"manage","canister":"relay","method":"ledger.withdraw","signer":"ed25519","count":1}
{"generate":"uniform","canister":"relay","method":"note","signer":"page","count":1}
{"generate":"limits","text":"Calls=1000","count":1}`)}
	text := strings.Replace(shortPlan, "run=2.6s", "run=1.5s", 1)
	result, _ := runWith(t, real.Options{Load: load}, text, func(p *plan.Plan, o real.Options) (real.Result, error) {
		return real.RunStepped(t, p, o, func(s real.Stepper) {
			s.AwaitEvents("a signed call has the reply that the replicas reported", hasCertifiedReply)
		})
	})
	if result.Verdict.Judgement != verdict.Agreed {
		t.Fatal(result.Verdict.Sentence)
	}
	for _, c := range result.Verdict.Calls {
		if c.Ended == "refused" {
			t.Errorf("%s was refused: %s", c.Title(), c.Reason)
		}
	}
}

// hasCertifiedReply reports whether a client and a replica have recorded the same reply to a signed call.
func hasCertifiedReply(events []history.Event) bool {
	sessions, replies := map[uint64]uint64{}, map[uint64]history.Digest{}
	for _, e := range events {
		if e.Kind == history.Invoked && history.IsRequest(e.Session) {
			sessions[e.Op] = e.Session
		} else if e.Kind == history.Executed && e.Text == "replied" {
			replies[e.Session] = e.Digest
		}
	}
	return slices.ContainsFunc(events, func(e history.Event) bool {
		return e.Kind == history.Returned && sessions[e.Op] != 0 && e.Digest != 0 && e.Digest == replies[sessions[e.Op]]
	})
}
