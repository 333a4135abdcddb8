package fsm

import (
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

const largestCall = 10<<20 - len("measure")

func sizesModule() []byte { return must(canister.ParseWAT(must(os.ReadFile("testdata/sizes.wat")))) }

// sized returns an update of the canister a, which has the module sizes.wat.
func sized(method string, size int) Message {
	return update("a", method, string(binary.LittleEndian.AppendUint32(nil, uint32(size))))
}

func (r *replica) querySized(method string, size int) Result {
	return must(r.Query(Query{Canister: "a", Method: method, Arg: sized(method, size).Arg})).Result
}

func wantTooLarge(t *testing.T, got Result, limit int) {
	t.Helper()
	wantStatus(t, got, StatusTrapped)
	wantParts(t, got.Text, fmt.Sprint("the limit is ", limit))
}

func TestSizes_OfANewCluster(t *testing.T) {
	r := underRules(t, Rules5, sizesModule(), "a")
	wantStatus(t, r.querySized("reply", 3<<20), StatusReplied)
	wantTooLarge(t, r.querySized("reply", 3<<20+1), 3<<20)
	wantTooLarge(t, r.one(sized("reply", 2<<20+1)), 2<<20)
	wantStatus(t, r.one(update("a", "measure", string(make([]byte, 2<<20+1)))), StatusRefused)
	wantTooLarge(t, r.one(sized("forward", largestCall+1)), largestCall)
	wantNumber(t, r.querySized("compose", largestCall), uint64(largestCall))

	// The sizes and a queued call survive a restart.
	wantStatus(t, r.one(sized("forward", largestCall)), StatusPending)
	restored := r.restored(Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
	for _, replica := range []*replica{r, restored} {
		wantNumber(t, replica.rest()[0].Result, uint64(largestCall))
		wantStatus(t, replica.querySized("reply", 3<<20), StatusReplied)
	}
	if r.Latest() != restored.Latest() {
		t.Errorf("roots %v and %v", r.Latest(), restored.Latest())
	}
}

func TestSizes_OfAnOlderClusterStay(t *testing.T) {
	r := underRules(t, Rules4, sizesModule(), "a")
	for _, next := range []Message{Charter{Cluster: testBootstrap.Cluster, Rules: Rules5}.Message(),
		{Kind: KindUpgrade, Canister: "a", Module: sizesModule()}, change(KindStart, "a")} {
		wantTooLarge(t, r.querySized("reply", 2<<20+1), 2<<20)
		wantTooLarge(t, r.one(sized("forward", 2<<20+1)), 2<<20)
		wantStatus(t, r.one(next), StatusReplied)
	}
}

func TestSizes_FollowTheLimits(t *testing.T) {
	r := underRules(t, Rules5, sizesModule(), "a")
	wantStatus(t, r.one(limits("a", "ReplyBytes=100")), StatusReplied)
	wantTooLarge(t, r.querySized("reply", 101), 100)
	wantTooLarge(t, r.one(sized("forward", 101)), 100)

	wantStatus(t, r.one(limits("a", "ReplyBytes=11000000")), StatusReplied)
	wantStatus(t, r.querySized("reply", 11_000_000), StatusReplied)
	wantRejected(t, r.ends(sized("forward", 11_000_000)), codeReject, "the cluster allows 10485760")
	wantStatus(t, r.one(limits("", "ArgBytes=11000000")), StatusReplied)
	wantNumber(t, r.ends(sized("forward", 11_000_000)), 11_000_000)

	wantStatus(t, r.one(limits("", "ArgBytes=100")), StatusReplied)
	wantRejected(t, r.ends(sized("forward", 101)), codeReject, "the cluster allows 100")
}

// A canister queues at most 128 MiB of large calls in a round.
func TestSizes_BoundTheCallsOfARound(t *testing.T) {
	r := underRules(t, Rules5, sizesModule(), "a")
	wantStatus(t, r.one(limits("", "CallBytes=1")), StatusReplied) // spares hashing the calls
	results := r.apply(&Round{Messages: slices.Repeat([]Message{sized("forward", largestCall)}, 13)}).Results
	wantStatus(t, results[11], StatusPending)
	wantStatus(t, results[12], StatusTrapped)
	wantStatus(t, r.one(sized("forward", largestCall)), StatusPending)
}
