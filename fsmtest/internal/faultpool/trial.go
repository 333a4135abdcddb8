package faultpool

import (
	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// These are the numbers of entries that a trial may apply after its fault. Trials use both, since many entries may
// overwrite the corrupt data, and few may never read it.
const fewEntries, manyEntries = 3, 48

// Trial is one fault to inject, with the entries before and after it.
type Trial struct {
	Log *Log
	// Script is a prefix of the log. The fault follows its first Script.DelayedAt entries, or interrupts the last of
	// them. A snapshot follows its first Script.SnapshotAt entries, if those have a command.
	Script check.Script
	check.Fault
}

// kind returns the label of the entry whose Apply is interrupted, or "" if the fault is in another call.
func (t Trial) kind() string {
	switch {
	case t.In != check.InApply:
		return ""
	case t.Batch > 0:
		return "a batch"
	}
	return t.Log.Kinds[t.Script.DelayedAt-1]
}

func (t Trial) mayFailWrite() bool { return t.In == check.InApply || t.In == check.InInstall }

// complete makes a runnable trial of a point: it chooses how much of a write is stored, the snapshot before the fault,
// and the entries after it. The tries of a group alternate between two endings. One compares the state right after the
// recovery, and the other first applies further entries.
func (g *group) complete(t Trial) Trial {
	// bbolt does not survive a torn first write, which no user can change.
	mayTear := t.At.Verb == sandbox.Write && !t.FailsWrite && t.In != check.InStart
	if t.PageEnd > 0 {
		t.PageEnd = 1 + g.random.IntN(t.PageEnd)
	} else {
		t.Tears = mayTear && g.random.IntN(2) == 0
	}

	// Restore repairs most corruption, so only every third try has a snapshot before the fault.
	before := t.Script.DelayedAt - max(1, t.Batch)
	if t.In == check.InApply && g.tries%3 == 2 && before > 0 {
		t.Script.SnapshotAt = 1 + g.random.IntN(before)
	}

	// A trial needs a command. So a fault before the first command is always followed by entries.
	goesOn := (g.tries+g.tieBreak)%2 == 1
	further := 0
	switch {
	case t.Script.UpTo(t.Script.DelayedAt).Commands() == 0, goesOn && g.tries%4 >= 2:
		further = manyEntries
	case goesOn:
		further = fewEntries
	}
	t.RestartsLater = goesOn && (further == fewEntries || g.random.IntN(3) == 0) // a restart may repair the files

	// Only a start reads the part that a short write has stored.
	t.RestartsLater = t.RestartsLater || g.faultType == shortWrite
	t.Script = t.Script.UpTo(min(t.Script.DelayedAt+further, len(t.Script.Entries)))
	return t
}
