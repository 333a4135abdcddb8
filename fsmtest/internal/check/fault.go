package check

import "github.com/lockstep-raft/lockstep/fsmtest/judge/session"

// Call is the part of a node's work that a Fault interrupts. Saved logs store it.
type Call string

const (
	// InStart is the first start, on an empty folder. Script.Late is 0.
	InStart Call = "start"
	// InApply delivers the last entries before Script.Late.
	InApply Call = "apply"
	// InSnapshot is the snapshot at Script.Cut. Unless Script.Lag is 0, another precedes it, whose files it may replace.
	InSnapshot Call = "snapshot"
	// InRestart is a start at Script.Late, with its Restore.
	InRestart Call = "restart"
	// InInstall is the Restore of the leader's snapshot at Script.Lag.
	InInstall Call = "install"
	// InShutdown is the old version's stop before an upgrade. It has no point: the kill replaces the cleanups.
	InShutdown Call = "shutdown"
)

// Calls has all of them.
var Calls = []Call{InStart, InApply, InSnapshot, InRestart, InInstall, InShutdown}

// Fault is a kill or a failing write, at a place of a Script.
type Fault struct {
	In Call
	At session.Point
	// Batch, unless it is 0, is the number of entries that InApply delivers together.
	Batch int
	// FailsWrite fails the change in place of the kill. Tears lets a part of it happen before the kill.
	FailsWrite, Tears bool
	// PageEnd is as in session.Interrupt. Unlike Tears, it applies to any write that crosses the end of a page.
	PageEnd int
	// Again, unless it is zero, is the point of a second kill during the recovery.
	Again session.Point
	// RestartsLater adds a clean restart at the end, which reads what was appended to a torn file.
	RestartsLater bool
}
