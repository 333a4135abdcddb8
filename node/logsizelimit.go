package node

import "cmp"

// minLogSizeLimit is the lowest value of the log's size limit, in bytes, unless Config.LogBytes sets the limit.
const minLogSizeLimit = 32 << 20

// logSizeLimit keeps the size of the Raft log in proportion to the state. The limit is the size of the newest
// checkpoint, or minLogSizeLimit if that is larger. A checkpoint is due when the rounds since the last one reach the
// limit, so checkpoints write no more than the log does. Compaction also keeps only about that many bytes of trailing
// entries: a follower that lags further is cheaper to update with the checkpoint. Only the checkpointer's goroutine
// uses a logSizeLimit.
type logSizeLimit struct {
	// triggers enables checkpoints by log size; trims enables limiting the trailing log by size.
	triggers, trims bool
	// trailing is Config.TrailingLogs.
	trailing uint64
	// limit returns the current limit, which is never below least.
	limit func() uint64
	least uint64

	budget uint64
	// marks are the log positions at which the replica started and at which it recently attempted checkpoints, oldest
	// first. There is at least one.
	marks []logMark
}

// logMark is a position in the log: an index, and the total bytes of the rounds applied between the replica's start and
// that index.
type logMark struct{ index, bytes uint64 }

func newLogSizeLimit(cfg *Config, store Checkpoints) *logSizeLimit {
	newest := func() (index, size uint64) {
		metas, err := store.List()
		// An error is ignored here: the next checkpoint reports it.
		if err != nil || len(metas) == 0 {
			return 0, 0
		}
		return metas[0].Index, uint64(metas[0].Size)
	}
	start, _ := newest()
	least := cmp.Or(cfg.LogBytes, minLogSizeLimit)
	return &logSizeLimit{
		triggers: cfg.CheckpointByBytes,
		trims:    cfg.trailingUnset && cfg.TrailingLogs == defaultTrailing,
		trailing: cfg.TrailingLogs,
		least:    least,
		budget:   least,
		marks:    []logMark{{index: start}},
		limit: func() uint64 {
			_, size := newest()
			return cmp.Or(cfg.LogBytes, max(minLogSizeLimit, size))
		},
	}
}

// beginAt moves the first mark back to the newest regular checkpoint. It must be called before the other methods.
func (b *logSizeLimit) beginAt(index uint64) { b.marks[0].index = index }

// due reports whether the rounds applied since the last checkpoint attempt have reached the size limit. applied is the
// total size of the rounds applied since the replica started.
func (b *logSizeLimit) due(applied uint64) bool {
	since := applied - b.marks[len(b.marks)-1].bytes
	if !b.triggers || since < b.budget {
		return false
	}
	b.budget = b.limit()
	return since >= b.budget
}

// checkpoint records a checkpoint attempt at the given log position. It returns the value for raft's TrailingLogs: the
// number of entries before that position to keep in the log.
func (b *logSizeLimit) checkpoint(now logMark) uint64 {
	budget := b.limit()
	enough := func(m logMark) bool { return now.bytes-m.bytes >= budget || now.index >= m.index+b.trailing }
	// Reset the cached limit. The method due raises it again from the size of the new checkpoint.
	b.budget = b.least
	b.marks = append(b.marks, now)
	for len(b.marks) > 1 && enough(b.marks[1]) {
		b.marks = b.marks[1:]
	}
	if oldest := b.marks[0]; b.trims && enough(oldest) {
		return min(b.trailing, now.index-oldest.index)
	}
	return b.trailing
}
