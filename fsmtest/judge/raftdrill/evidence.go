package raftdrill

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// evidence shows whether the machine is the one that has written the data. Another machine, or one that lacks a
// collaborator, may fail at everything, or ignore everything and so agree with anything.
type evidence struct {
	// commands and refused are those of the longest replay.
	commands, refused uint64
	// fatal has the indexes of the entries at which the machine has failed.
	fatal []uint64
	// hasChanged is set once a state was unlike that of a new machine.
	hasChanged bool
	// isConfirmed is set once a replay has changed a state into that of a real snapshot.
	isConfirmed bool
	// lacksWrite is set if Restore or an entry could not write a file. Both sides of a comparison then lack its data.
	lacksWrite bool
	// These are clauses, or "".
	shrinks, denied string
}

func (e *evidence) addReplay(r replay) {
	if r.commands > e.commands {
		e.commands, e.refused = r.commands, r.refused
	}
}

// noteDenial keeps the first denial that has lost data, or else the last.
func (d *drill) noteDenial(op protocol.Op, denial sandbox.Denial) {
	if !d.evidence.lacksWrite {
		d.evidence.denied = fmt.Sprintf("the sandbox denied an action of %s%s", op, d.private(denial.Action))
		d.evidence.lacksWrite = denial.IsWrite && (op == protocol.Restore || session.PhaseOf(op) == session.InApply)
	}
}

// doubt returns a reason to think that the machine is not the server's, or "".
func (d *drill) doubt() string {
	e := d.evidence
	restoresNone := len(d.restored) == 0 && d.cluster.Snapshots() != nil
	takesNone := e.commands == e.refused && (e.commands > 0 || e.fatal != nil)
	wasRead := d.tooLarge == "" && e.fatal == nil && d.ctx.Err() == nil

	switch {
	case restoresNone && (takesNone || wasRead && e.commands > 0 && !e.hasChanged):
		return "the machine restores no snapshot, and accepts no entry"
	case restoresNone:
		return ""
	case 2*e.refused > e.commands && !e.isConfirmed:
		return fmt.Sprintf("the machine refuses %d of %s", e.refused, display.Count(e.commands, "command"))
	case e.shrinks != "":
		return e.shrinks
	case takesNone && !e.hasChanged && d.tooLarge == "":
		return "the machine accepts no entry"
	case wasRead && !e.hasChanged && (e.commands > 0 || len(d.restored) > 0):
		return "the data changes nothing that can be read in the machine"
	}
	return ""
}

// weighEvidence makes the result undecided if the machine is in doubt, and turns its violations into warnings.
func (d *drill) weighEvidence() {
	isOfMachine := func(f *Finding) bool { return f.Problem != Corruption }
	denied := d.evidence.denied
	if denied != "" {
		d.caveat("%s", denied)
	}

	reason := ""
	switch doubt := d.doubt(); {
	case d.evidence.lacksWrite, denied != "" && (doubt != "" || slices.ContainsFunc(d.Violations, isOfMachine)):
		reason = denied + ". In lockstepFSM, keep files in t.TempDir(), and replace other hosts and programs"
	case doubt != "":
		reason = doubt + ". This may be the wrong module: name the server's package, or complete the machine in " +
			"lockstepFSM"
	case len(d.restored) == 0 && d.cluster.Snapshots() != nil && d.ctx.Err() == nil:
		d.undecided("no snapshot restores, as with the wrong module or another format of snapshots")
	case len(d.restored) == 0 && d.evidence.commands == 0 && d.Undecided == nil:
		d.undecided("the folders have no snapshot and no command")
	}
	if reason == "" {
		return
	}

	d.Undecided = slices.Insert(d.Undecided, 0, reason)
	d.Agreed = nil
	for _, f := range d.Violations {
		if isOfMachine(f) {
			d.Warnings = append(d.Warnings, f)
		}
	}
	d.Violations = slices.DeleteFunc(d.Violations, isOfMachine)
}
