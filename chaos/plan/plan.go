package plan

import (
	"cmp"
	"time"
)

// Plan is the complete description of a run. Runs of equal plans get the same faults, options and messages; only the
// decisions of the operating system and Go's scheduler may differ.
type Plan struct {
	// Seed is the seed that the plan was generated from. A runner also uses it for its own choices, such as which
	// messages a lossy link drops and which pages a torn write keeps.
	Seed uint64
	// Drawn records the random choices that Generate made. It does not affect a run.
	Drawn Drawn
	// Time holds the run's durations.
	Time Time
	// Cluster holds the settings that all replicas share.
	Cluster Cluster
	// Replicas are the options of replica 1, 2, …; 1 to MaxReplicas.
	Replicas []Options
	Workload Workload
	// Allow declares whether the faults may make even a correct cluster stall or lose data. Validate requires it to
	// match the result of Budget.
	Allow Allow
	// Faults are ordered by start time. A fault's number in a history is its position in this list, from 1.
	Faults []Fault
}

// Limits of a plan.
const (
	// MaxReplicas bounds the replicas, as a node's configuration does.
	MaxReplicas = 9
	// MaxFaults bounds the faults of one plan.
	MaxFaults = 10_000
	// MaxBytes bounds the text of one plan.
	MaxBytes = 4 << 20
	// MaxTime bounds every duration in a plan.
	MaxTime = 30 * 24 * time.Hour
)

// Drawn records the random choices from which a plan was generated: the intensity and the kinds of its faults.
type Drawn struct {
	// Wild is the intensity of the faults, from 0 (few and short) to 1 (many and long).
	Wild float64
	// Kinds lists the enabled kinds of faults in catalogue order. It is empty for a plan that was not generated.
	Kinds []Kind
}

// Time holds the durations of a run: a period of faults, then a quiet period.
type Time struct {
	// Run is how long clients send and faults happen. Every fault ends by then.
	Run time.Duration
	// Quiet is the final fault-free period, in which the cluster must converge. It ends as soon as the cluster has.
	// LeastQuiet returns its minimum.
	Quiet time.Duration
	// Window is the time that replicas are assumed to need to repair each other. Faults that are closer together count
	// as one episode in Budget. Generated plans leave this much time between episodes, with only background faults
	// active.
	Window time.Duration
}

// Cluster holds the settings that all replicas share.
type Cluster struct {
	// Election is the election timeout; 0 means the node's default, DefaultElection.
	Election time.Duration
	// TLS protects both ports of each replica with TLS, and requires tokens from clients. Only real runs have it.
	TLS bool
	// CheckpointDelay is the time between the capture of a state and its writing as a checkpoint, during which rounds
	// go on. Only simulated runs have it: their writes take no time.
	CheckpointDelay time.Duration
}

// Options configure one replica. They must not affect the replicated state, which is what a run verifies. The zero
// value of a field means the node's default.
type Options struct {
	// Tracker and Opt are the names of memstore's trackers and of canister's optimisation levels.
	Tracker, Opt string
	// Store is the log store of a process, "bolt" or "wal". Simulated replicas have a simulated log, and ignore it.
	Store string
	// Workers bounds the canisters that run concurrently. Procs is the GOMAXPROCS of the process; simulated replicas
	// share one process and ignore it.
	Workers, Procs int
	// Files is the limit on open files of a process. Simulated replicas ignore it.
	Files int
	// Checkpoint is the number of rounds between checkpoints, Kept the number of checkpoints retained, and Trailing the
	// number of log entries retained after compaction.
	Checkpoint, Kept, Trailing int
	// Messages and Bytes bound a round that this replica proposes as leader. Inflight bounds the rounds in flight.
	Messages, Bytes, Inflight int
	// Append bounds the log entries of one AppendEntries, and with it the batch that the state machine is given.
	Append int
	// Knobs sets internal caches and thresholds, as NAME:NUMBER pairs separated by commas, such as "overlays:3,batch:2".
	// The runner interprets them; docs/reference/plans.md lists the names.
	Knobs string
}

// Workload describes the messages that the clients send.
type Workload struct {
	// Name selects one of the runner's workloads, such as "demo".
	Name string
	// Seed chooses the messages.
	Seed uint64
	// Clients is the number of concurrent clients; each has one message in flight at a time.
	Clients int
	// Operations bounds the messages of all clients together; 0 means as many as the time allows.
	Operations int
	// Rate is the total number of messages per second; 0 means as fast as they are answered.
	Rate float64
	// Queries is the fraction of calls that are linearizable queries, and Stale the fraction that are stale queries.
	// Duplicates is the fraction of updates that are sent again, with the same sequence number, after they were
	// answered.
	Queries, Stale, Duplicates float64
	// Sessions is the share of updates after which a client opens a new session.
	Sessions float64
	// Streams is the share of clients that send their calls on streams. Only real runs have them.
	Streams float64
	// Library is the share of clients that call through the Go client, with its retries. Only real runs have it.
	Library float64
	// Inspections is the number of an operator's inspections per second. Only real runs have them.
	Inspections float64
	// Burst, if above 0, adds clients that query every replica that believes that it leads, around each change of
	// leader. They write through the new leader, and then send a deposed one this many overlapping queries. Operations
	// and Rate do not bound them. Only simulated runs have them.
	Burst int
	// Answers adds comparisons with known answers. With "recorded", a log that a release has recorded is replayed after
	// the run, with a replica's options. With "all", a client also manages a canister of its own during the faults, and
	// judges each reply. Only simulated runs of built-in workloads have them.
	Answers string
	// Upgrades lists the times at which a client upgrades the user's canisters, in ascending order and separated by
	// commas, such as "2s,7.5s".
	Upgrades string
}

// Allow lists the failures that a correct cluster may show under the plan's faults.
type Allow struct {
	// Stall allows the cluster to make no progress after all faults have ended.
	Stall bool
	// Loss allows the cluster to lose or change acknowledged data.
	Loss bool
}

// Fault is one fault of a plan. Its kind's Spec lists the fields that it uses; the others are zero.
type Fault struct {
	// At is the start time and For the duration, 0 for a momentary fault. For crashes and similar faults, For is the
	// time until the replica restarts.
	At, For time.Duration
	Kind    Kind
	// Nodes are the affected replicas. For link faults they are the senders, and To are the receivers.
	Nodes, To Target
	// Rate is the probability that a message or operation is affected.
	Rate float64
	// Delay is added to each message or operation, with up to Jitter more; Gap is the pause between the steps of a
	// fault that has steps.
	Delay, Jitter, Gap time.Duration
	// Skew is how far the clock is set forward, or back if negative.
	Skew time.Duration
	// Bytes is a size in bytes or a rate in bytes per second, depending on the kind. After is the number of operations
	// that still succeed before the fault takes effect.
	Bytes, After int
	// Mode chooses among the variants of the kind.
	Mode Mode
	// Power says what a crash leaves of writes that were not synced.
	Power Power
	// Op is the disk operation that is hit.
	Op Op
	// Part is the part of the files that is corrupted.
	Part Part
	// Until is a condition that ends the fault before For has elapsed.
	Until Until
	// Shift rotates the options in a rolling restart: replica i gets those of replica i+Shift.
	Shift int
	// When, if set, makes the fault wait for a Moment, starting at time At. The fault begins Lag after that moment. It
	// ends when it has been active for Lasts, if that is set, and at End at the latest. So For also limits the wait,
	// and even a momentary fault must set For.
	When       Moment
	Lag, Lasts time.Duration
	// Ends, if set, ends the fault early, at the first such moment after it has begun.
	Ends Moment
}

// DefaultElection is the election timeout of a node that is given none.
const DefaultElection = time.Second

// Bounds on the recovery time of a correct cluster.
const (
	// elections is the number of election timeouts to allow for electing a leader, including split votes and stale
	// candidates. retried is the number to allow for a returning replica to catch up, once the leader's backoff for it
	// has expired.
	elections = 8
	retried   = 4
	// maxRetry is hashicorp/raft's longest backoff for an unresponsive follower. The backoff grows with the absence, up
	// to 10 ms << 10.
	maxRetry = 10240 * time.Millisecond
)

// LeastQuiet returns the shortest fault-free period in which a correct cluster is sure to converge. That is the time to
// elect a leader or, if longer, the time until a leader retries a replica that was unreachable. The leader's backoff
// grows with the length of the outage.
func (p *Plan) LeastQuiet() time.Duration {
	longest := time.Duration(0)
	for i := range p.Faults {
		if f := &p.Faults[i]; !f.Kind.has(background) {
			longest = max(longest, f.For)
		}
	}
	election := cmp.Or(p.Cluster.Election, DefaultElection)
	return max(elections*election, min(longest, maxRetry)+retried*election)
}

// End returns the time at which the fault ends.
func (f *Fault) End() time.Duration { return f.At + f.For }

// Clone returns a deep copy of the plan.
func (p *Plan) Clone() *Plan {
	c := *p
	c.Drawn.Kinds = append([]Kind(nil), p.Drawn.Kinds...)
	c.Replicas = append([]Options(nil), p.Replicas...)
	c.Faults = append([]Fault(nil), p.Faults...)
	for i := range c.Faults {
		f := &c.Faults[i]
		f.Nodes.Nodes = append([]int(nil), f.Nodes.Nodes...)
		f.To.Nodes = append([]int(nil), f.To.Nodes...)
	}
	return &c
}
