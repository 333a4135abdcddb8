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
	// FirstLogs is the number of logs that get the costly checks, which later ones get only now and then.
	FirstLogs = 3
	// ManyDrops is above the size of a usual pool of buffers, and below a session's limit of snapshots in a row.
	ManyDrops = 20
	// defaultBatch is raft's default for MaxAppendEntries, and maxBatch the most that it allows.
	defaultBatch, maxBatch = 64, 1024

	lateWrites = "late writes"
)

// All has the checks, in the order in which a log meets those of a stage. A Twin follows the stage Determinism for each
// source that the log reads.
var All = slices.Concat(ofEntries, ofSnapshots, emptySnapshots, rare, hazards)

var ofEntries = []*Check{
	Plain,
	{
		// After each entry, the time of the invariants would grow with the square.
		Name: Plain.Name, Stage: Determinism, AlsoOn: LargeStates,
		When: func(c Context) bool { return hasProperties(c) && c.Kind == LargeStates },
		Base: &Run{Ops: Uninterrupted.Ops, Properties: AtCaptures},
	},
	{
		Name: lateWrites, Accept: accept.LateWrite, Stage: Determinism,
		When: func(c Context) bool { return !c.AfterModule }, // they depend on no term or batch
		Base: Settled(3 * time.Millisecond), Other: unsettled, SharesHistory: true,
		Headline: "the machine changes after Apply has returned",
		Sides:    [2]string{"a little later", "when Apply returns"},
		Advice: "A goroutine that Apply started writes to the state. " +
			"Apply must wait for it, or leave it to another command.",
	},
	Later,
	Again,
	NewProcess,
	{
		// The leader's machine gets AppendedAt as time.Now has made it, and not decoded.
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
	batches(0, ModuleLogs, func(int) int { return defaultBatch }),
	batches(0, ModuleLogs, func(at int) int { return 1 + at*7%defaultBatch }),
	batches(0, ModuleLogs, func(int) int { return 2 }),
	batches(defaultBatch, ModuleLogs|LargeStates, func(int) int { return maxBatch }),
	{
		Name: "Apply and ApplyBatch", Accept: accept.Batches, Stage: Delivery, AlsoOn: ModuleLogs,
		When: func(c Context) bool { return c.IsBatching },
		Base: Uninterrupted,
		Other: delivered(func(s Script, from, to int) Ops {
			return s.deliver(from, to, session.Delivery{Unbatched: true})
		}),
		Traits:      []policy.Fact{policy.Advisory}, // most servers never call RecoverCluster
		ExplainedBy: twinNames(session.InApply),
		Headline:    "Apply and ApplyBatch do different things",
		Sides:       [2]string{"through ApplyBatch", "through Apply"},
		Advice:      "raft.RecoverCluster calls Apply even where a machine has an ApplyBatch.", AdvisesFailures: true,
		IfStuck: "Apply hangs or ends the process, so raft.RecoverCluster would too",
	},
	{
		Name: "live state", Stage: Delivery, AlsoOn: ModuleLogs,
		When: func(c Context) bool { return c.InJob <= 8 || c.HasNewKind },
		Base: withGetters,
		// Any other failure may follow from a getter's panic.
		Reports: func(f *session.Failure) bool { return f.Is(session.ChangedResult) },
		Traits:  []policy.Fact{policy.Advisory}, // the callers may hold a lock, or run on raft's goroutine
		Advice: "A caller reads it without the machine's lock while raft applies entries. Return a copy, also of the " +
			"maps, slices and pointers in it.", AdvisesFailures: true,
		IfStuck: "the results of getters were not watched, since one has hung or crashed",
	},
}

// Plain applies a log, judges the properties, and saves the result. It also has the failures of a log's first run.
var Plain = &Check{
	Name: "plain", Stage: Determinism, When: hasProperties, IsBasic: true,
	Base: &Run{Ops: Uninterrupted.Ops, Properties: AfterEachCall},
}

// Again finds the nondeterminism that no Twin controls.
var Again = &Check{
	Name: "again", Accept: accept.Repetition, Stage: Determinism,
	Base: Uninterrupted, Other: Uninterrupted, SharesHistory: true, Retries: 3,
	Headline: "two machines that applied the same entries differ",
	Sides:    [2]string{"in one", "in the other"},
	Advice: "The clock, random numbers and map order of Go were the same for both. Something else decides: " +
		"a goroutine, a select, an address, the process, or a function of SQL or C.",
}

// Later finds a clock that a store reads, which no variation reaches. Such a clock often counts whole seconds.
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

// NewProcess finds what all machines of one process share. Their memory may differ, as in a map that a seed shards.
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
	IfStuck: "no process with other seeds could be tried",
}

// batches returns the check for some sizes of batches, in logs with more than so many entries.
func batches(entries int, alsoOn Logs, size func(at int) int) *Check {
	return &Check{
		Name: "batches", Accept: accept.Batches, Stage: Delivery, AlsoOn: alsoOn,
		When: func(c Context) bool { return c.IsBatching && (c.Entries > entries || c.Kind == LargeStates) },
		Base: Uninterrupted, Other: inBatches(size),
		ExplainedBy: twinNames(session.InApply), // a batch has one clock, and one stream of random numbers
		Headline:    "the machine depends on how ApplyBatch gets its entries",
		Sides:       [2]string{"one at a time", "in batches"},
		Advice: "Where batches end differs between replicas. Use each entry's own Index and Type: " +
			"indexes have gaps, and not all entries are commands.", AdvisesFailures: true,
	}
}
