package plan

import (
	"slices"
	"time"
)

// Kind names a kind of fault. It is the word in a plan's text.
type Kind string

// The kinds of faults. Each kind's Spec describes it.
const (
	Delay            Kind = "delay"
	Loss             Kind = "loss"
	Duplicate        Kind = "duplicate"
	Reorder          Kind = "reorder"
	SlowLink         Kind = "slow-link"
	CorruptLink      Kind = "corrupt-link"
	Cut              Kind = "cut"
	Partition        Kind = "partition"
	Ring             Kind = "ring"
	Bridge           Kind = "bridge"
	Swizzle          Kind = "swizzle"
	StaleInstall     Kind = "stale-install"
	DuplicateInstall Kind = "duplicate-install"
	TruncatedInstall Kind = "truncated-install"
	SlowInstall      Kind = "slow-install"
	Crash            Kind = "crash"
	CrashIn          Kind = "crash-in"
	Kill             Kind = "kill"
	Restart          Kind = "restart"
	Rolling          Kind = "rolling"
	Pause            Kind = "pause"
	Starve           Kind = "starve"
	Clock            Kind = "clock"
	DiskError        Kind = "disk-error"
	FsyncError       Kind = "fsync-error"
	SlowDisk         Kind = "slow-disk"
	HungDisk         Kind = "hung-disk"
	FullDisk         Kind = "full-disk"
	LyingDisk        Kind = "lying-disk"
	CorruptCkpt      Kind = "corrupt-checkpoint"
	CorruptPage      Kind = "corrupt-page"
	CorruptLog       Kind = "corrupt-log"
	Wipe             Kind = "wipe"
	Members          Kind = "members"
	Transfer         Kind = "transfer"
	DeleteLog        Kind = "delete-log"
	Backup           Kind = "backup"
	Restore          Kind = "restore"
)

// Mode is a variant of a kind of fault.
type Mode string

// The modes. Each kind's Spec lists the modes that it accepts.
const (
	Drop      Mode = "drop"      // messages are silently dropped
	Reset     Mode = "reset"     // connections are refused and closed
	HalfOpen  Mode = "half-open" // connections stay open, but carry no data
	Both      Mode = "both"      // both directions
	In        Mode = "in"        // only what is sent to the nodes is lost
	Out       Mode = "out"       // only what the nodes send is lost
	Once      Mode = "once"      // the operation fails once
	Always    Mode = "always"    // it fails until the fault ends
	Dropped   Mode = "dropped"   // it fails once, and the unsynced data is lost
	Flip      Mode = "flip"      // one bit is flipped
	Truncate  Mode = "truncate"  // the end is missing
	Zero      Mode = "zero"      // a block is zeros
	Swap      Mode = "swap"      // two blocks are swapped
	Extend    Mode = "extend"    // bytes are appended
	Stale     Mode = "stale"     // a block holds the contents of another one
	Careful   Mode = "careful"   // wipe a replica only once the others can do without its data
	Abrupt    Mode = "abrupt"    // wipe a replica at once, whatever the state of the others
	Stores    Mode = "stores"    // as Careful, but delete only the log and the checkpoints
	Jump      Mode = "jump"      // the clock is off by the whole skew at once
	Drift     Mode = "drift"     // the clock's error grows over the fault's duration
	Remove    Mode = "remove"    // a voter leaves, and is added again at the end
	Demote    Mode = "demote"    // a voter becomes a non-voter, and a voter again at the end
	Replace   Mode = "replace"   // a voter leaves, loses its data and is added again at the end
	InAppend  Mode = "append"    // between writing a log entry and acknowledging it
	InVote    Mode = "vote"      // between writing a vote and replying
	InPublish Mode = "publish"   // right after a checkpoint becomes visible
	InInstall Mode = "install"   // after a received checkpoint becomes visible, before it is restored
	InRestore Mode = "restore"   // right after a received checkpoint is restored
	InCompact Mode = "compact"   // right after the log is truncated
)

// Power says what happens to unsynced writes in a crash.
type Power string

// The outcomes for unsynced writes. The zero value means Kept: the process dies but the machine keeps running.
const (
	Kept Power = "kept"
	Lost Power = "lost"
	Torn Power = "torn" // each write is kept, lost or kept in part
)

// Op is a disk operation.
type Op string

// The disk operations that can fail.
const (
	OpAppend     Op = "append"
	OpTruncate   Op = "truncate"
	OpVote       Op = "vote"
	OpRead       Op = "read"
	OpCheckpoint Op = "checkpoint"
	OpReplace    Op = "replace" // the first append after the log's tail was truncated
	OpOpen       Op = "open"    // of any file or connection: the process is out of descriptors
)

// Until is a condition that ends a fault early.
type Until string

// The conditions that end a partition early.
const (
	// Compacted holds once the other side has compacted its log past the nodes' last entries, so that they need a
	// checkpoint.
	Compacted Until = "compacted"
	// Diverged holds once another replica is leader and has compacted its log past the point where a partitioned node's
	// log diverges from it, but not past that node's last entry. The node then needs a checkpoint that conflicts with
	// its own entries. Such a partition resets connections instead of dropping messages, because a leader that waits
	// for a lost response would retry only after the condition has passed.
	Diverged Until = "diverged"
)

// Layer says where a plan runs: in a simulation or on real processes.
type Layer uint8

// The layers. A plan may hold faults that only one of them can inject; the other rejects the plan before it starts.
const (
	Sim Layer = 1 << iota
	Real
)

// Key names a field of a fault in the text.
type Key string

// Lasting says whether a kind of fault has a duration.
type Lasting uint8

// The values of Lasting.
const (
	// Momentary faults happen at one instant, and have no duration (Fault.For).
	Momentary Lasting = iota
	// Lasts faults are active for a time, and require a duration (Fault.For).
	Lasts
)

// Spec describes a kind of fault. The parser, printer, generator, budget and help all derive from it.
type Spec struct {
	Kind    Kind
	Lasting Lasting
	Layers  Layer
	// Needs lists the required fields, May the optional ones.
	Needs, May []Key
	// Modes lists the valid values of mode=; the first is the default.
	Modes []Mode
	// Least and Most bound For; zero means no bound.
	Least, Most time.Duration
	// Doc describes the fault in one sentence.
	Doc string

	traits trait
}

// trait is a set of properties of a kind of fault, for the budget, the generator and the layers.
type trait uint16

const (
	background    trait = 1 << iota // only slows a cluster down, so it does not count towards episodes
	exclusive                       // stops a process or needs it running, so two such faults can mask each other
	restarts                        // its replicas start again when it ends
	leavesBehind                    // its replicas miss rounds, and may then need a checkpoint
	needsInstall                    // a link fault that needs a checkpoint transfer
	hitsInstall                     // can hit a checkpoint transfer or its receiver
	needsMoment                     // has an effect only if it waits for a Moment, so mild episodes leave it out
	blocksRestore                   // changes a replica's folder or the membership, or takes a backup
)

// has reports whether the kind's Spec has the trait.
func (k Kind) has(t trait) bool {
	for i := range specs {
		if specs[i].Kind == k {
			return specs[i].traits&t != 0
		}
	}
	return false
}

// BlocksRestore reports whether a Restore must wait until the earlier faults of this kind have ended.
func (k Kind) BlocksRestore() bool { return k.has(blocksRestore) }

// Specs lists all kinds in documentation order. The caller must not modify the result.
func Specs() []Spec { return specs }

// SpecOf returns a kind's Spec, or false.
func SpecOf(k Kind) (Spec, bool) {
	i := slices.IndexFunc(specs, func(s Spec) bool { return s.Kind == k })
	if i < 0 {
		return Spec{}, false
	}
	return specs[i], true
}

// Kinds lists the kinds that a layer can inject.
func Kinds(l Layer) []Kind {
	var kinds []Kind
	for _, s := range specs {
		if s.Layers&l != 0 {
			kinds = append(kinds, s.Kind)
		}
	}
	return kinds
}
