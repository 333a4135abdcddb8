package node

import (
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// CheckedLog gives every entry of a log a checksum.
//
// Deprecated: use raftguard.CheckedLog.
func CheckedLog(under raft.LogStore) raft.LogStore { return raftguard.CheckedLog(under) }

// CheckedStable gives every value that raft keeps beside its log a checksum.
//
// Deprecated: use raftguard.CheckedStable.
func CheckedStable(under raft.StableStore) raft.StableStore { return raftguard.CheckedStable(under) }

// EntryError reports a log entry that is not what was written.
//
// Deprecated: use raftguard.EntryError.
type EntryError = raftguard.EntryError

// StableError reports a value beside the log that is not what was written.
//
// Deprecated: use raftguard.StableError.
type StableError = raftguard.StableError

// StorageError reports that the log on disk failed.
//
// Deprecated: use raftguard.StorageError.
type StorageError = raftguard.StorageError

// Marker remembers whether the replica is joining.
//
// Deprecated: use raftguard.Marker.
type Marker = raftguard.Marker

// ParseCaller is fsm.ParseCaller.
//
// Deprecated: use fsm.ParseCaller.
func ParseCaller(text string) ([]byte, error) { return fsm.ParseCaller(text) }
