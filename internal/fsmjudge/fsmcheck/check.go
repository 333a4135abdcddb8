package fsmcheck

import (
	"time"

	"github.com/hashicorp/raft"
)

// check is one property that Run tests. It holds two variants, base and other, which are ways of delivering a list of
// log entries to a state machine. Both must give the same results. It also holds the texts for reporting a violation.
type check struct {
	name          string
	base          variant // the baseline against which the variant other is compared
	other         variant
	headline      string
	sides         [2]string // labels for the two values of a difference
	reason        string
	alwaysExplain bool // print reason also if the finding is an error or a panic
	// memoryOnlyIsNote marks a check in which a difference that shows only in memory, and not in responses or
	// snapshots, is reported as a note instead of a failure. Such a difference may be a harmless local timestamp or
	// counter.
	memoryOnlyIsNote bool
	note             bool // a violation is only a note, never a failure
	snapshots        bool // the check takes a snapshot at script.cut
	restores         bool // also compare later snapshots, for state outside memory (unseen.go)
	// noiseVariants lists the variants that are each run twice to find the paths that differ even between identical
	// runs (see noise). nil means base and other.
	noiseVariants []variant
	appliesTo     func(raft.FSM) bool
	try           func(script) *finding // if set, replaces the comparison of base and other
}

// delayed is the variant that waits before it inspects the machine, so that goroutines started by Apply can finish.
var delayed = variant{settle: 3 * time.Millisecond}

var lateWriteCheck = &check{
	name:             "late writes",
	other:            delayed,
	noiseVariants:    []variant{delayed},
	headline:         "the machine changes after Apply has returned",
	sides:            [2]string{"at once", "a little later"},
	reason:           "A goroutine that Apply started writes to the state. Apply must wait for it, or leave it to another command.",
	memoryOnlyIsNote: true,
}

var repeatCheck = &check{
	name:             "again",
	noiseVariants:    []variant{},
	headline:         "two machines that applied the same commands differ",
	sides:            [2]string{"in one", "in the other"},
	reason:           "Something besides the commands decides: a clock, the order of a map, a random number, an address, or a goroutine.",
	memoryOnlyIsNote: true,
}

var restoreCheck = &check{
	name:      "restore",
	other:     variant{atCut: restored},
	headline:  "after Restore, the machine differs from the one that was saved",
	sides:     [2]string{"before", "after"},
	reason:    "Snapshot does not write this field, or Restore does not rebuild it as it was.",
	restores:  true,
	snapshots: true,
}

var overwriteCheck = &check{
	name:      "overwrite",
	base:      variant{atCut: restored},
	other:     variant{atCut: overwritten},
	headline:  "Restore leaves something of what the machine held before",
	sides:     [2]string{"restored into a new machine", "into one that held something else"},
	reason:    "Restore must discard everything that the machine held.",
	restores:  true,
	snapshots: true,
}

var smallReadsCheck = &check{
	name:          "small reads",
	base:          variant{atCut: restored},
	other:         variant{atCut: restored, smallReads: true},
	headline:      "Restore depends on how many bytes a Read returns",
	sides:         [2]string{"read at once", "one byte at a time"},
	reason:        "Read may return less than it is asked for: read with io.ReadFull, io.ReadAll or a decoder.",
	alwaysExplain: true,
	snapshots:     true,
}

var meanwhileCheck = &check{
	name:      "meanwhile",
	base:      variant{atCut: restored},
	other:     variant{atCut: restoredConcurrently},
	headline:  "a snapshot is not of one moment: it holds what was applied after Snapshot had returned",
	sides:     [2]string{"written at once", "written while commands were applied"},
	reason:    "Persist runs concurrently with Apply. Snapshot must copy whatever later commands change.",
	restores:  true,
	snapshots: true,
}

var failedSnapshotCheck = &check{
	name:      "failed snapshot",
	other:     variant{atCut: afterFailedSnapshots},
	headline:  "taking a snapshot changes the machine",
	sides:     [2]string{"without snapshots", "after some that failed or were given up"},
	reason:    "Snapshot, Persist and Release must leave the machine as it is, whether a snapshot succeeds or not.",
	snapshots: true,
}

var batchCheck = &check{
	name:          "batches",
	other:         variant{batch: 64},
	headline:      "the machine depends on how ApplyBatch gets its entries",
	sides:         [2]string{"one at a time", "in batches"},
	reason:        "Where batches end differs between replicas. Use each entry's own Index and Type: indexes have gaps, and not all entries are commands.",
	alwaysExplain: true,
	appliesTo:     isBatching,
}

var recoveryCheck = &check{
	name:      "Apply and ApplyBatch",
	other:     variant{single: true},
	headline:  "Apply and ApplyBatch do different things",
	sides:     [2]string{"through ApplyBatch", "through Apply"},
	reason:    "raft.RecoverCluster calls Apply even where a machine has an ApplyBatch.",
	appliesTo: isBatching,
}

func isBatching(m raft.FSM) bool {
	_, ok := m.(raft.BatchingFSM)
	return ok
}
