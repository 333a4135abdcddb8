package check

import "github.com/lockstep-raft/lockstep/fsmtest/judge/session"

// Call is the part of a node's work that a Fault interrupts. Saved logs store it.
type Call string

const (
	// InStart is the first start, on an empty folder. Script.DelayedAt must be 0.
	InStart Call = "start"
	// InApply is the delivery of the last entry or batch before Script.DelayedAt.
	InApply Call = "apply"
	// InSnapshot is the snapshot at Script.SnapshotAt. Unless Script.LaggingAt is 0, a complete snapshot precedes it,
	// whose files the interrupted snapshot may replace.
	InSnapshot Call = "snapshot"
	// InRestart is a restart at Script.DelayedAt, with its Restore.
	InRestart Call = "restart"
	// InInstall is the Restore of the leader's snapshot into a machine that has applied Script.LaggingAt entries.
	InInstall Call = "install"
	// InShutdown is the old version's stop before an upgrade. Fault.At is not used: the kill replaces the cleanups.
	InShutdown Call = "shutdown"
)

// Calls lists all values of Call.
var Calls = []Call{InStart, InApply, InSnapshot, InRestart, InInstall, InShutdown}

// Fault is a kill of the machine's process or a failing write, at a position of a Script.
type Fault struct {
	// In is the call that the fault interrupts.
	In Call
	// At is the change of a file, within that call, that the fault prevents.
	At session.Point
	// Batch, unless it is 0, is the number of entries that InApply delivers together.
	Batch int
	// FailsWrite makes the change fail with ENOSPC, and the process is not killed.
	FailsWrite bool
	// Tears lets a part of a large write happen before the kill.
	Tears bool
	// PageEnd, unless it is 0, selects the page boundary at which the write is cut short, as in session.Interrupt.
	// Unlike Tears, it applies to any write that crosses the end of a page.
	PageEnd int
	// SecondKill, unless it is zero, is the point of a second kill, during the recovery from the first.
	SecondKill session.Point
	// RestartsLater adds a clean restart at the end of the log, which reads what was appended to a torn file.
	RestartsLater bool
}
