package raftguard

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// ReopenError stops a replica that has lost no data. Open it again on the same stores, with this error as Config.After.
type ReopenError struct {
	// Why describes the cause.
	Why string
	// Index is the first log entry that conflicts with a leader's snapshot, and Term is the snapshot's term there.
	// Entries from Index on were never committed and are truncated. If Index is 0, nothing is truncated.
	Index, Term uint64
}

func (e *ReopenError) Error() string { return e.Why }

// newConflictError returns the error for a log entry whose term differs from that of a leader's snapshot at the same
// index.
func newConflictError(index, term uint64) *ReopenError {
	return &ReopenError{Why: fmt.Sprintf("log entry %d is not of term %d as the leader's checkpoint says", index, term), Index: index, Term: term}
}

// truncateConflict deletes the log entries that conflict with a leader's snapshot. It acts only if reason is a
// *ReopenError with an Index, and the entry at that index still has a term other than the error's Term. It then deletes
// that entry and all later ones.
func truncateConflict(reason error, log raft.LogStore) error {
	var e *ReopenError
	if !errors.As(reason, &e) || e.Index == 0 {
		return nil
	}
	last, err := log.LastIndex()
	if err != nil || last < e.Index {
		return err
	}
	var entry raft.Log
	if err := log.GetLog(e.Index, &entry); err != nil {
		return fmt.Errorf("read log entry %d: %w", e.Index, err)
	}
	if entry.Term == e.Term {
		return nil
	}
	return log.DeleteRange(e.Index, last)
}

// gapError reports that log entries are missing between the newest readable snapshot and the log, so the state that the
// replica has acknowledged cannot be rebuilt.
type gapError struct {
	first uint64 // first index of the log, 0 if it is empty
	at    uint64 // index of the newest readable snapshot, 0 for none
	// acknowledged is set if the replica told a leader that it had installed a snapshot, but its log and snapshots now
	// end earlier. It is the index of that snapshot, and 0 otherwise.
	acknowledged uint64
}

func (e *gapError) Error() string {
	if e.acknowledged > 0 {
		return fmt.Sprintf("the checkpoint at index %d, which a leader was told is here, cannot be restored, and log and older checkpoints end before it", e.acknowledged)
	}
	if e.at == 0 {
		return fmt.Sprintf("the log begins at index %d, and there is no readable checkpoint: the entries before are lost", e.first)
	}
	return fmt.Sprintf("the log begins at index %d, after the newest readable checkpoint at index %d: the entries between are lost", e.first, e.at)
}

// IsLoss reports whether err means that acknowledged data is corrupt or missing. The replica must then restart with
// empty stores and a strict Marker (JoinStrictly), and receives the state from the leader.
func IsLoss(err error) bool {
	var gap *gapError
	var entry *EntryError
	var value *StableError
	var outdated *OutdatedLogError
	return errors.As(err, &gap) || errors.As(err, &entry) || errors.As(err, &value) || errors.As(err, &outdated)
}
