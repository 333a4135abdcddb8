package node

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
)

const (
	// holdLease is how long a replica keeps its log for an archive's writer after that writer's last request.
	holdLease = 5 * time.Minute
	// maxHeldBytes and maxHeldEntries bound the log that is kept for writers, up to the newest checkpoint.
	maxHeldBytes   = 1 << 30
	maxHeldEntries = 1 << 20
	// maxHolders bounds the writers that a replica remembers.
	maxHolders = 16
	// heldSpareBytes is the free space that a hold leaves on the disk, in addition to two checkpoints.
	heldSpareBytes = 256 << 20
	// releaseStep is the most intervals between checkpoints that one compaction releases. It holds up the log's writes.
	releaseStep = 3
	// seedEntries is the most entries between two marks of a log from before the start, unless checkpoints are rarer.
	seedEntries = 1 << 14
)

// logHold keeps the log entries that the writers of archives have not fetched yet. It is in memory only: a writer
// repeats its request every second.
type logHold struct {
	// mu guards holders.
	mu sync.Mutex
	// holders has the last request of each writer, by its ID.
	holders map[uint64]holder

	// The checkpointer's goroutine owns the fields below. marks are the positions of recent checkpoints, oldest first.
	// The log after the first is kept.
	marks []logMark
	// givenUp is the index up to which a limit has released the log. A writer before it has a gap.
	givenUp uint64
}

// seed sets the marks of the log from before the first checkpoint of this replica, which may have been held until a
// restart. Otherwise the limits would not count it, and one compaction would remove all of it. step is the most
// entries between two marks, and trailing is Config.TrailingLogs.
func (h *logHold) seed(log raft.LogStore, now logMark, step, trailing uint64) {
	first, err := log.FirstIndex()
	isLong := first+trailing+releaseStep*step < now.index
	if err != nil || first == 0 || (!isLong && h.wanted() >= now.index) {
		return
	}

	// Only differences of bytes count, so they may wrap around.
	at, marked := now, now
	mark := func() {
		h.marks = append(h.marks, at)
		marked = at
	}
	for at.index >= first && !at.isTooFarBefore(now) {
		var entry raft.Log
		if log.GetLog(at.index, &entry) != nil { // an installed checkpoint leaves a hole, which no writer can cross
			break
		}
		at = logMark{index: at.index - 1, bytes: at.bytes - uint64(len(entry.Data))}
		if marked.index-at.index >= step || marked.bytes-at.bytes >= minLogSizeLimit {
			mark()
		}
	}
	if at != marked {
		mark()
	}

	slices.Reverse(h.marks)
	h.givenUp = at.index
}

func (m logMark) isTooFarBefore(now logMark) bool {
	return now.bytes-m.bytes > maxHeldBytes || now.index-m.index > maxHeldEntries
}

// checkpoint records a checkpoint at the given position, and returns the highest index that its compaction may remove.
func (h *logHold) checkpoint(now logMark, isDiskTight bool) (upTo uint64) {
	h.marks = append(h.marks, now)
	for len(h.marks) > 1 && h.marks[0].isTooFarBefore(now) {
		h.marks = h.marks[1:]
		h.givenUp = max(h.givenUp, h.marks[0].index)
	}
	if isDiskTight {
		h.givenUp = now.index
	}

	wanted := h.wanted()
	for range releaseStep {
		if len(h.marks) > 1 && h.marks[1].index <= wanted {
			h.marks = h.marks[1:]
		}
	}
	return min(wanted, h.marks[0].index)
}

// heldAfter passes a checkpoint to the logHold, and returns the index after which the log must stay.
func (c *checkpointer) heldAfter(now logMark) uint64 {
	if c.hold.marks == nil {
		c.hold.seed(c.log, now, max(seedEntries, c.every), c.budget.trailing)
	}
	return c.hold.checkpoint(now, !c.diskRoom().fitsHeldLog())
}

// isDiskTight reports whether the disk has no room for an extra backup's checkpoint.
func (c *checkpointer) isDiskTight() bool { return !c.diskRoom().fitsExtraCheckpoint() }

// diskRoom describes a replica's disk, in bytes.
type diskRoom struct {
	// free is the free space of the file system.
	free float64
	// reusable is the free space within the log's file, which keeps its size once a held log is released.
	reusable float64
	// checkpoint is the size of the newest checkpoint.
	checkpoint float64
}

func (c *checkpointer) diskRoom() diskRoom {
	free, _, isKnown := datadir.DiskSpace(c.dataDir)
	if !isKnown {
		free = math.Inf(1)
	}
	return diskRoom{free: free, reusable: float64(c.disk.ReusableBytes()), checkpoint: float64(c.status().Bytes)}
}

func (r diskRoom) fitsHeldLog() bool { return r.free+r.reusable >= heldSpareBytes+2*r.checkpoint }

// fitsExtraCheckpoint also needs room for the next regular checkpoint. Neither can use the log's file.
func (r diskRoom) fitsExtraCheckpoint() bool { return r.fitsHeldLog() && r.free >= 2*r.checkpoint }

// snapshotHoldingLog is like raft's own snapshot with the given TrailingLogs, but removes no entry after upTo. Raft
// counts those entries from the log's end, which moves during the checkpoint.
func (c *checkpointer) snapshotHoldingLog(trailing, upTo uint64) error {
	if err := c.snapshotKeepingLog(); err != nil {
		return err
	}
	first, err := c.guardedLog.FirstIndex()
	last := c.raft.LastIndex()
	upTo = min(upTo, last-min(last, trailing))
	if err != nil || first == 0 || first > upTo {
		return err
	}
	return c.guardedLog.DeleteRange(first, upTo)
}
