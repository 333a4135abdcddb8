package check

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

const (
	// FirstLogs is the number of initial logs that get the costly checks. Later logs get them only now and then.
	FirstLogs = 3
	// ManyDrops is the number of snapshots that a run releases in a row without Persist. It is above the size of a
	// usual pool of buffers, and below a session's limit of snapshots in a row.
	ManyDrops = 20
	// defaultBatch is raft's default for MaxAppendEntries.
	defaultBatch = 64
	// maxBatch is the greatest MaxAppendEntries that raft allows.
	maxBatch = 1024

	// lateWrites is the Name of the check for goroutines that write to the state after Apply has returned.
	lateWrites = "late writes"
)

// All lists the checks. Within a stage, they run in this order. The stage Determinism is followed by a Twin for each
// source that the machine has read while it applied the log.
var All = slices.Concat(entryChecks, snapshotChecks, emptySnapshotChecks, rareChecks, hazardChecks)

// entryChecks vary how a log's entries reach the machine. They restore no snapshot.
var entryChecks = []*Check{
	Plain,
	{
		// In a large state, calling the invariants after each entry would take quadratic time.
		Name: Plain.Name, Stage: Determinism, AlsoOn: LargeStates,
		When: func(c Context) bool { return hasProperties(c) && c.Kind == LargeStates },
		Base: &Run{Ops: Uninterrupted.Ops, Properties: AtCaptures},
	},
	{
		Name: lateWrites, Accept: accept.LateWrite, Stage: Determinism,
		When: func(c Context) bool { return !c.AfterModule }, // late writes depend on no term or batch
		Base: Settled(3 * time.Millisecond), Other: capturedAtOnce, SharesHistory: true,
		Headline: "the machine changes after Apply has returned",
		Sides:    [2]string{"a little later", "when Apply returns"},
		Advice: "A goroutine that Apply started writes to the state. " +
			"Apply must wait for it, or leave it to another command.",
	},
	Later,
	Again,
	NewProcess,
	{
		// The leader's machine gets AppendedAt as time.Now returned it. A follower's gets a decoded copy.
		Name: "AppendedAt", Accept: accept.AppendedAt, Stage: Delivery, AlsoOn: ModuleLogs,
		Base:     Uninterrupted.In(session.Environment{View: protocol.OfFollower}),
		Other:    Uninterrupted.In(session.Environment{View: protocol.OfLeader}),
		Headline: "the leader and a follower differ by AppendedAt",
		Sides:    [2]string{"on a follower", "on the leader"},
		Advice: "Only on the leader, AppendedAt has a monotonic reading, which Sub, == and String use. " +
			"Call UTC or Round(0) on it first.",
	},
	{
		Name: "AppendedAt", Accept: accept.TimeZone, Stage: Delivery, AlsoOn: ModuleLogs,
		When: func(c Context) bool { return c.IsSampled },
		Base: Uninterrupted, Other: Uninterrupted.In(session.Environment{View: protocol.OfLeaderInEast}),
		Traits:   []policy.Fact{policy.Advisory, policy.VariesZone}, // raft's default encoding keeps the offset
		Headline: "Apply depends on the zone of AppendedAt",
		Sides:    [2]string{"on a follower", "on the leader"},
		Advice: "With MsgpackUseNewTimeFormat, a follower gets AppendedAt in UTC, and the leader in its own zone. " +
			"Call UTC on it first.", AdvisesFailures: true,
	},
	batchCheck(0, ModuleLogs, func(int) int { return defaultBatch }),
	batchCheck(0, ModuleLogs, func(at int) int { return 1 + at*7%defaultBatch }),
	batchCheck(0, ModuleLogs, func(int) int { return 2 }),
	batchCheck(defaultBatch, ModuleLogs|LargeStates, func(int) int { return maxBatch }),
	{
		Name: "Apply and ApplyBatch", Accept: accept.Batches, Stage: Delivery, AlsoOn: ModuleLogs,
		When: func(c Context) bool { return c.IsBatching },
		Base: Uninterrupted,
		Other: deliveredBy(func(s Script, from, to int) Ops {
			return s.deliver(from, to, session.Delivery{Unbatched: true})
		}),
		Traits:      []policy.Fact{policy.Advisory}, // most servers never call RecoverCluster
		ExplainedBy: twinNames(session.InApply),
		Headline:    "Apply and ApplyBatch do different things",
		Sides:       [2]string{"through ApplyBatch", "through Apply"},
		Advice:      "raft.RecoverCluster calls Apply even where a machine has an ApplyBatch.", AdvisesFailures: true,
		CaveatIfStuck: "Apply hangs or ends the process, so raft.RecoverCluster would too",
	},
	{
		Name: "live state", Stage: Delivery, AlsoOn: ModuleLogs,
		When: func(c Context) bool { return c.InJob <= 8 || c.HasNewKind },
		Base: withGetters,
		// Only a getter's result that a later entry changes counts. Any other failure may follow from a getter's panic.
		Reports: func(f *session.Failure) bool { return f.Is(session.ChangedResult) },
		Traits:  []policy.Fact{policy.Advisory}, // the callers may hold a lock, or run on raft's goroutine
		Advice: "A caller reads it without the machine's lock while raft applies entries. Return a copy, also of the " +
			"maps, slices and pointers in it.", AdvisesFailures: true,
		CaveatIfStuck: "the results of getters were not watched, since one has hung or crashed",
	},
}

// Plain applies a log, judges the properties, and takes a snapshot of the result. A failure in a log's first run is
// also reported under this check.
var Plain = &Check{
	Name: "plain", Stage: Determinism, When: hasProperties, IsBasic: true,
	Base: &Run{Ops: Uninterrupted.Ops, Properties: AfterEachCall},
}

// Again applies a log twice in the same way. It finds the nondeterminism that no Twin controls.
var Again = &Check{
	Name: "again", Accept: accept.Repetition, Stage: Determinism,
	Base: Uninterrupted, Other: Uninterrupted, SharesHistory: true, Retries: 3,
	Headline: "two machines that applied the same entries differ",
	Sides:    [2]string{"in one", "in the other"},
	Advice: "The clock, random numbers and map order of Go were the same for both. Something else decides: " +
		"a goroutine, a select, an address, the process, or a function of SQL or C.",
}

// Later starts its second run over a second later. It finds a store that reads a clock of its own, which no Twin can
// vary. Such a clock often counts whole seconds.
var Later = &Check{
	Name: Again.Name, Accept: accept.Repetition, Stage: Determinism,
	When: func(c Context) bool { return c.HasOwnClock && (c.InSearch <= FirstLogs || c.HasNewKind) },
	Base: Uninterrupted, SharesHistory: true,
	Other: &Run{Ops: func(s Script) Ops {
		return append(Ops{session.Sleep(1100 * time.Millisecond)}, Uninterrupted.Ops(s)...)
	}},
	Headline: Again.Headline,
	Sides:    [2]string{"in one", "in one that started a second later"},
	Advice: "The store reads its own clock or random numbers, as for CURRENT_TIMESTAMP or a time to live. " +
		"Put such values into the entry.",
}

// NewProcess finds a dependence on values that all machines of one process share, such as seeds from package
// initialization. Memory may differ without harm, as in a map that is sharded by a seed.
var NewProcess = &Check{
	Name: "new process", Accept: accept.NewProcess, Stage: Processes,
	When: func(c Context) bool { return !c.AfterModule && isOccasional(c) }, // each twin of a module is initialized anew
	Base: Uninterrupted, Other: Uninterrupted.In(session.Environment{OtherInit: true}),
	Retries:     3, // math/rand and map order are not controlled there
	Traits:      []policy.Fact{policy.VariesInit},
	ExplainedBy: append(twinNames(session.InApply), Restore.Name),
	Headline:    "a machine in another process differs",
	Sides:       [2]string{"in one process", "in another"},
	Advice: "Each process has its own seeds and start time, and may find a sync.Pool empty. Keep values from " +
		"package initialization out of the state, and reset all of a pooled value.", AdvisesFailures: true,
	CaveatIfStuck: "no process with other seeds could be tried",
}

// batchCheck returns the check that compares single entries with batches. size returns the length of the batch that
// begins at a position. The check applies to large states, if alsoOn has them, and to logs with more than minEntries
// entries.
func batchCheck(minEntries int, alsoOn Logs, size func(at int) int) *Check {
	return &Check{
		Name: "batches", Accept: accept.Batches, Stage: Delivery, AlsoOn: alsoOn,
		When: func(c Context) bool { return c.IsBatching && (c.Entries > minEntries || c.Kind == LargeStates) },
		Base: Uninterrupted, Other: inBatches(size),
		ExplainedBy: twinNames(session.InApply), // a batch has one clock, and one stream of random numbers
		Headline:    "the machine depends on how ApplyBatch gets its entries",
		Sides:       [2]string{"one at a time", "in batches"},
		Advice: "Where batches end differs between replicas. Use each entry's own Index and Type: " +
			"indexes have gaps, and not all entries are commands.", AdvisesFailures: true,
	}
}
