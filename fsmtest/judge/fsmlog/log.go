package fsmlog

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
)

// Entry is a log entry that reaches a machine.
type Entry struct {
	// Index and Term may be 0 in a recorded log, since tests often leave them so.
	Index, Term      uint64
	Data, Extensions []byte
	// IsConfiguration is set for a change of members. Data then is an encoded raft.Configuration.
	IsConfiguration bool
	// AppendedAt is zero if the entry has the time of the log's clock.
	AppendedAt time.Time
	// IsGenerated is set for a command that neither a test nor the user has given.
	IsGenerated bool
}

// Log is the entries of one machine.
type Log struct {
	// Name says where the log comes from: a test or a file.
	Name string
	// Clock is the time at which the log was recorded. The machine's clock begins there, so that the deadlines in
	// entries keep their meaning.
	Clock   time.Time
	Entries []Entry
	// Problem is that of a saved violation, and otherwise "".
	Problem Problem
	// Places is set in the log of a violation. Without it, the judge chooses.
	Places *Places
	// Fault is set, with Places, if that violation needs a kill or a failing write.
	Fault *check.Fault
	// IsStale is set if an earlier version of the tests has applied the entries. They count as generated.
	IsStale bool
}

// Places are the positions in a log at which the checks of snapshots act, as numbers of entries.
type Places struct {
	// Snapshot is called after so many entries, and Persist after so many if it is delayed. An instance that lags has
	// applied Lagging entries before it restores the snapshot.
	Snapshot, Persist, Lagging int
}

// LacksCommands reports whether the log has only changes of members, or nothing.
func (log Log) LacksCommands() bool {
	return !slices.ContainsFunc(log.Entries, func(e Entry) bool { return !e.IsConfiguration })
}

// CheckConfigurations returns an error if a change of members in a log, as in an edited file, cannot be decoded.
func CheckConfigurations(log Log) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%s has an invalid change of members: %v", log.Name, p)
		}
	}()
	for _, e := range log.Entries {
		if e.IsConfiguration {
			raft.DecodeConfiguration(e.Data) // it panics
		}
	}
	return nil
}
