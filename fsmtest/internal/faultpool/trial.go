package faultpool

import (
	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// These limit the entries after a fault. Many may overwrite the damage, and few may not read it.
const fewEntries, manyEntries = 3, 48

// Trial is a fault in a part of a log.
type Trial struct {
	Log    *Log
	Script check.Script
	check.Fault
}

func (t Trial) kind() string {
	switch {
	case t.In != check.InApply:
		return ""
	case t.Batch > 0:
		return "a batch"
	}
	return t.Log.Kinds[t.Script.Late-1]
}

func (t Trial) mayFailWrite() bool { return t.In == check.InApply || t.In == check.InInstall }

// complete completes the trial of a point in a group. The tries of a group alternate between two endings: one compares
// at once, and the other goes on.
func (g *group) complete(t Trial) Trial {
	// bbolt does not survive a torn first write, which no user can change.
	mayTear := t.At.Verb == sandbox.Write && !t.FailsWrite && t.In != check.InStart
	if t.PageEnd > 0 {
		t.PageEnd = 1 + g.random.IntN(t.PageEnd)
	} else {
		t.Tears = mayTear && g.random.IntN(2) == 0
	}

	// Restore repairs most damage, so most entries have no snapshot before them.
	before := t.Script.Late - max(1, t.Batch)
	if t.In == check.InApply && g.tries%3 == 2 && before > 0 {
		t.Script.Cut = 1 + g.random.IntN(before)
	}

	goesOn := (g.tries+g.tieBreak)%2 == 1
	further := 0
	switch {
	case t.Script.UpTo(t.Script.Late).Commands() == 0, goesOn && g.tries%4 >= 2:
		further = manyEntries
	case goesOn:
		further = fewEntries
	}
	t.RestartsLater = goesOn && (further == fewEntries || g.random.IntN(3) == 0) // a restart may repair too

	// Only a start reads the part that a short write has stored.
	t.RestartsLater = t.RestartsLater || g.faultType == shortWrite
	t.Script = t.Script.UpTo(min(t.Script.Late+further, len(t.Script.Entries)))
	return t
}
