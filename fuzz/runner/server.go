package runner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A package's New may return the server around a raft.FSM, and a search then calls that server in place of the machine.
// In a module, the server lacks its Raft and its disk. So a search without properties has judged nothing that the user
// has meant. This file recognizes that case, which makes the verdict undecided.

// serverSign is one test for such a server. It returns a clause with its evidence from the counts of a program, or "".
type serverSign func(*App, *CanisterResult) string

// mistakenServer returns the reason for an undecided verdict if one of the signs shows that a program is such a server.
// outline is then the advice for writing its lockstepFSM.
func (t *Target) mistakenServer(r *Result, signs ...serverSign) (reason wording.Text, outline string) {
	hasProperty := func(c CanisterResult) bool { return len(c.Properties) > 0 }
	if r.Replays != nil || slices.ContainsFunc(r.Canisters, hasProperty) {
		return nil, ""
	}

	for i := range r.Canisters {
		twins := t.Apps[i].twins()
		if len(twins.OtherFSMs) == 0 {
			continue
		}
		for _, sign := range signs {
			if clause := sign(t.Apps[i], &r.Canisters[i]); clause != "" {
				return wording.Format("the raft.FSM %s was not tested. The search called the result of New instead, "+
					"and %s. Create the machine in a test file, in func lockstepFSM(t testing.TB) raft.FSM",
					display.OneLine(twins.OtherFSMs[0]), clause), twins.Outline
			}
		}
	}
	return nil, ""
}

// updatesPanic is the serverSign that more than half of the updates never succeed, and mostly panic on nil. It errs
// towards a pass: a program that merely refuses most calls may be the one that the user has meant.
func updatesPanic(_ *App, c *CanisterResult) string {
	updates, unusable := 0, 0
	for _, m := range c.Methods {
		if m.Query {
			continue
		}
		updates++
		if m.Passed() == 0 && m.mostlyPanicsOnNil() {
			unusable++
		}
	}

	if 2*unusable <= updates {
		return ""
	}
	return fmt.Sprintf("%d of its %d updates panic on nil", unusable, updates)
}

// mostlyPanicsOnNil reports whether at least nine in ten calls have dereferenced nil. A smaller share may be just the
// calls that got nil as an argument.
func (c *Counts) mostlyPanicsOnNil() bool {
	var panics uint64
	for _, e := range c.errors {
		if strings.Contains(e.kind, "nil pointer dereference") {
			panics += e.calls
		}
	}
	return panics > 0 && 10*panics >= 9*c.Calls
}

// proposalsFail is the serverSign that none of the methods that propose to Raft has succeeded. It does not apply if the
// user has named calls, checks or an upgrade, since that user has meant this program.
func (t *Target) proposalsFail(a *App, c *CanisterResult) string {
	isUpgraded := func(k Canister) bool { return k.Old != nil && !k.Restored }
	if len(t.Config.Calls)+len(t.Config.FailOn) > 0 || slices.ContainsFunc(t.Config.Canisters, isUpgraded) {
		return ""
	}

	proposers := a.twins().Proposers
	hasProposed := func(m NamedCounts) bool { return slices.Contains(proposers, m.Name) && m.Succeeded+m.Served > 0 }
	if len(proposers) == 0 || slices.ContainsFunc(c.Methods, hasProposed) {
		return ""
	}
	return "no update that proposes to Raft succeeded"
}
