package fsmtest

import (
	"flag"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// Options describes the state machine under test and its commands. Command is required, and so is New or Open.
type Options struct {
	// New returns an empty state machine. Use t.Cleanup to stop its goroutines and close its databases, and t.TempDir
	// for its files.
	New func(t testing.TB) raft.FSM

	// Open is used instead of New for a machine that keeps its state on disk. It returns the machine stored in dir,
	// which is empty at first. The test also restarts machines: it runs the clean-ups of t, and calls Open again with
	// the same dir.
	Open func(t testing.TB, dir string) raft.FSM

	// Command generates the Data of one log entry. It must use no other source of randomness, so that a seed repeats a
	// run. Prefer few keys and values, so that commands interact.
	Command func(r *rand.Rand) []byte

	// Commands is the length of the longest generated list; 0 means 1300. Every fourth seed, from seed 3 on, has this
	// length, and the others have shorter lists.
	Commands int
	// Seeds is the number of command lists to generate, one for each seed. 0 means 12, or fewer if they take more than
	// 3 s.
	Seeds    int
	Describe func(data []byte) string // formats a command for reports; nil prints its text, quoted if necessary

	// Ignore names fields that replicas need not agree on, as reports name them: "stats.applied", "sessions[*].conn",
	// `tables["stats"][*]`. Paths into Apply's result begin with "answer": "answer.took".
	Ignore []string

	// State returns the value that replicas must agree on, such as a hash or a database dump. If nil, all memory
	// reachable from the state machine is compared.
	State func(machine raft.FSM) any

	// Client adds concurrent clients to the simulated clusters and checks their responses against a model. If nil, only
	// commands are checked.
	Client *Client

	// SameBytes makes the test fail if machines with equal states write snapshots whose bytes differ. By default that
	// is only a note.
	SameBytes bool
}

var (
	seedFlag  = flag.Uint64("fsmtest.seed", 0, "make fsmtest.Run test only this seed, to repeat a failure")
	seedsFlag = flag.Int("fsmtest.seeds", 0, "make fsmtest.Run test this many seeds, overriding Options.Seeds")
)

const (
	defaultCommands    = 1300
	defaultSeeds       = 12
	defaultTime        = 3 * time.Second
	shrinkTime         = 2 * time.Second
	clockTime          = 4 * time.Second // time limit for the test with pauses between commands
	clusterTime        = 3 * time.Second // after this time no new cluster is started
	scenarioShrinkTime = 6 * time.Second
	// childGrace is the extra time for a child process to start, finish its last seed and shrink a failure.
	childGrace = time.Minute
)

// Run checks that the state machine described by o keeps the contract of [raft.FSM], and fails t if it does not. It
// also checks [raft.BatchingFSM] and [raft.ConfigurationStore] if the machine implements them.
func Run(t testing.TB, o Options) {
	t.Helper()
	rn, began := newRunner(t, o), time.Now()
	call := rn.identify()
	if job, ok := ownJob(); ok {
		if job.Run == call {
			rn.child(job)
		}
		return
	}
	if call.Number == 2 && rn.hasVirtualTime() {
		rn.logOrFail("only their order tells this test's calls of Run apart. If it can change, as in a range over a map, give each call its own t.Run.", true)
	}
	first, last, until := uint64(1), uint64(defaultSeeds), began.Add(defaultTime)
	if o.Seeds > 0 {
		last, until = uint64(o.Seeds), time.Time{}
	}
	if *seedsFlag > 0 {
		last, until = uint64(*seedsFlag), time.Time{}
	}
	if *seedFlag != 0 {
		first, last = *seedFlag, *seedFlag
	}
	paused := make(chan verdict, 1)
	pausing := childJob{Run: call, Part: clockPart, First: first, Last: min(last, first+3)}
	go func() { paused <- rn.inVirtualTime(pausing) }()
	lists := rn.checkLists(first, last, until)
	v := <-paused
	// Skip the child's finding if it would repeat a report of late writes, of nondeterminism or of the same error.
	if !rn.reported[lateWriteCheck] && !rn.reported[repeatCheck] && !rn.hasReported(v) {
		rn.relayPauses(v, pausing)
	}
	rn.unconfirmed.merge(v.unconfirmed)
	rn.reportUnconfirmed(rn.unconfirmed)
	rn.checkVariation(v)
	rn.checkCoverage()
	t.Log(rn.summary(lists, int(last-first+1), time.Since(began).Seconds()))
	if !rn.failed && testing.Short() {
		t.Log("skipped with -short: simulated clusters")
	}
	if rn.failed || v.setupFailed || testing.Short() || !rn.hasVirtualTime() {
		return
	}
	job := childJob{Run: call, Part: clusterPart, First: first, Last: last, Rounds: 1, Most: clusterTime}
	if until.IsZero() {
		job.Most = 0
	}
	if *seedFlag != 0 {
		job.Rounds = repeats
	}
	rn.testClusters(job)
}

// repeats is the maximum number of times that the clusters run when -fsmtest.seed selects one seed. One run may not
// reproduce a failure that was found by a different binary or in a nondeterministic run.
const repeats = 16

// testClusters runs the simulated clusters of a job, and reports their findings and whether the runs were
// deterministic.
func (rn *runner) testClusters(job childJob) {
	rn.t.Helper()
	began := time.Now()
	v, inexact := rn.clusters(job)
	if v.Clusters == 0 && v.Unfinished == "" {
		v.Unfinished = "no cluster came to rest"
	}
	rn.relay(v, "in simulated clusters")
	if v.Clusters > 0 {
		rn.t.Logf("tested %s in %.2f s; faults that struck: %s", plural.Of(v.Clusters, "simulated cluster"),
			time.Since(began).Seconds(), v.faults())
	}
	rn.reportUnconfirmed(v.unconfirmed)
	if !rn.failed && v.Late > 0 {
		rn.t.Logf("skipped: states and answers in %s that stalled or did not catch up after the faults",
			plural.Of(v.Late, "cluster"))
	}
	if !rn.failed {
		rn.reportAnswers(v.tally)
	}
	if inexact != nil {
		rn.t.Logf("the clusters' runs were not exact, so a seed may run differently next time: %v", inexact)
	} else {
		rn.t.Log("the clusters' runs were exact")
	}
}

// checkLists generates and checks one command list for each seed from first to last, until one fails, and returns how
// many it checked. until is a deadline, or zero for none. A list that would probably finish after it is skipped, unless
// it is the first.
func (rn *runner) checkLists(first, last uint64, until time.Time) (examined int) {
	rn.t.Helper()
	left := rn.findLeaks(func() {
		rn.t.Helper()
		var pace time.Duration // time per command in the previous list
		for seed := first; seed <= last && !rn.failed; seed++ {
			began := time.Now()
			if n := rn.length(seed); !until.IsZero() && seed > first && began.Add(pace*time.Duration(n)).After(until) {
				continue // too little time is left for this list, but a later, shorter one may fit
			}
			rn.seed, rn.reproCommand = seed, rn.commandFor(seed)
			rn.checkScript(rn.generate(seed))
			if *seedFlag != 0 {
				rn.repeat(seed, until)
			}
			examined++
			pace = time.Since(began) / time.Duration(rn.length(seed))
		}
	})
	if len(left) > 0 {
		rn.t.Logf("note: goroutines of %d machines are left over. End them in t.Cleanup, inside New:\n    %s", rn.machineCount, strings.Join(left, "\n    "))
	}
	return examined
}
