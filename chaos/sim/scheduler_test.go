package sim

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// aimedPlan brings every moment about, but for the last fault's.
const aimedPlan = `lockstep-plan 1
seed 1
time run=12s quiet=10s window=1s
cluster election=300ms
workload name=trivial clients=2 rate=30
replica 1 checkpoint=10 trailing=4
replica 2 checkpoint=10 trailing=4
replica 3 checkpoint=10 trailing=4
at 0s for 2s clock nodes=subject skew=1s when=checkpoint lasts=1ms
at 2s for 1s clock nodes=subject skew=1s when=transfer lasts=1ms
at 2s for 1s clock nodes=subject skew=1s when=vote lasts=1ms
at 2s for 1s slow-disk nodes=subject delay=100ms when=first-write lasts=1ms
at 2s for 1s kill nodes=leader when=elected lag=20ms lasts=200ms
at 2s for 1s clock nodes=subject skew=1s when=start lasts=1ms
at 2s for 1s clock nodes=subject skew=1s when=ready lasts=1ms
at 2s transfer to=follower
at 2s for 3s clock nodes=all skew=1s ends=elected
at 5s for 2s clock nodes=subject skew=1s when=install lasts=1ms
at 5s for 100ms wipe nodes=follower mode=careful
at 8s for 3s transfer to=follower when=members lag=1s
at 8s for 2s members nodes=follower mode=demote
at 11.5s for 100ms kill nodes=subject when=install
`

func TestFaultsWaitForTheirMoments(t *testing.T) {
	path := filepath.Join(t.TempDir(), "history.jsonl")
	o := testPool(t).Run(t.Context(), Job{Plan: parse(t, aimedPlan), History: path})
	agree(t, o)
	faults := o.Result.Verdict.Faults
	if len(faults) != len(o.Plan.Faults) {
		t.Fatalf("%d of %d faults were recorded", len(faults), len(o.Plan.Faults))
	}
	for _, f := range faults {
		if missed := int(f.Fault) == len(faults); !f.Over || missed != (f.Struck == 0) {
			t.Errorf("%+v", f)
		}
	}
	events := readEvents(t, path)
	first := func(kind history.Kind, fault uint32) int {
		return slices.IndexFunc(events, func(e history.Event) bool { return e.Kind == kind && e.Fault == fault })
	}
	slow, kill := first(history.FaultBegin, 4), first(history.FaultBegin, 5)
	write := slow + slices.IndexFunc(events[slow:], func(e history.Event) bool { return e.Kind == history.Appended })
	if took := events[write].At - events[slow].At; took < 100*time.Millisecond {
		t.Errorf("the new leader's first write took %v", took)
	}
	if lag := events[kill].At - events[write].At; lag != 20*time.Millisecond {
		t.Errorf("the kill came %v after that write", lag)
	}
	if late := events[first(history.FaultEnd, 9)].At - events[write].At; late != 0 {
		t.Errorf("the fault that ends at the election ended %v after it", late)
	}
	if killed := events[first(history.Crashed, 5)].Node; killed != events[write].Node {
		t.Errorf("node %d was killed, and node %d elected", killed, events[write].Node)
	}
	if ready := first(history.FaultBegin, 7); !slices.ContainsFunc(events[kill:ready], func(e history.Event) bool {
		return e.Kind == history.Started && e.Node == events[write].Node
	}) {
		t.Error("the fault that waits for a ready replica began before the killed one had started")
	}
	if lasted := events[first(history.FaultEnd, 5)].At - events[kill].At; lasted != 200*time.Millisecond {
		t.Errorf("the kill lasted %v", lasted)
	}
}

// No checkpoint falls due in this plan, and no leader commits rounds while the clock fault waits.
const provokingPlan = `lockstep-plan 1
seed 1
time run=6s quiet=10s window=1s
cluster election=300ms checkpoint-delay=20ms
workload name=trivial clients=2 rate=10
replica 1 checkpoint=5000 trailing=1
replica 2 checkpoint=5000 trailing=1
replica 3 checkpoint=5000 trailing=1
at 450ms for 300ms partition nodes=leader
at 500ms for 200ms clock nodes=subject skew=1s when=checkpoint lag=50ms
at 2s for 500ms crash-in nodes=1 mode=publish after=1
at 3.5s for 500ms crash-in nodes=2 mode=compact
at 5s for 500ms disk-error nodes=3 op=checkpoint
`

func TestFaultsGetTheCheckpointsThatTheyWaitFor(t *testing.T) {
	for order := range uint64(3) {
		o := testPool(t).Run(t.Context(), Job{Plan: parse(t, provokingPlan), Order: order})
		agree(t, o)
		if int(o.Result.Struck) != len(o.Plan.Faults) {
			t.Errorf("order %d: not every fault had an effect: %+v", order, o.Result.Verdict.Faults)
		}
	}
}

func readEvents(t *testing.T, path string) []history.Event {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	log, err := history.Read(file, path, 0)
	if err != nil {
		t.Fatal(err)
	}
	return log.Events
}
