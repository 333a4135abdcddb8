package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A raft.FSM has only one update, Apply, so its success says little. The verdict counts the kinds of command that have
// succeeded instead. The kinds are the forms that the build has inferred, or else the branches of Apply that entries.go
// has observed.

// namedKinds limits the kinds that one clause of a verdict names. The report has all.
const namedKinds = 12

// useBranches replaces the kinds of command in n, the counts of m, by the branches of Apply if the forms do not
// represent those branches. The build has up to two guesses at the branches. The second, Dispatch.Widest, is used only
// if the search passes with it, and not with the first.
func (a *App) useBranches(m *Method, n *NamedCounts, total *Stats, needsAllKinds bool) {
	d := m.dispatch
	if d == nil || !n.branchesRecorded {
		return
	}

	var all []NamedCounts
	for i, b := range d.all {
		kind := NamedCounts{Name: b.Name, Counts: total.Centers[d.centers[i]]}
		a.describeErrors(m, &kind)
		all = append(all, kind)
	}

	byWidest := *n
	a.chooseKinds(m, n, NamedCounts{Commands: all[:len(d.Branches)]})
	a.chooseKinds(m, &byWidest, NamedCounts{Commands: all[len(d.Branches):]})

	tooFew := func(n *NamedCounts) bool { return n.missesMostKinds() || needsAllKinds && len(n.failingCommands()) > 0 }
	if d.Widest != nil && tooFew(n) && !tooFew(&byWidest) {
		*n = byWidest
	}
}

// missesMostKinds reports whether more than half of the kinds of command never succeeded.
func (n *NamedCounts) missesMostKinds() bool {
	missed, _ := n.missedKinds()
	return 2*missed > len(n.Commands) && n.countsKinds()
}

// chooseKinds is useBranches for one guess at the branches, whose counts are branches.Commands.
func (a *App) chooseKinds(m *Method, n *NamedCounts, branches NamedCounts) {
	if len(branches.Commands) == 0 {
		return
	}

	// The branches are used if the forms are incomplete, or in two more cases. A form seems to succeed if Apply returns
	// nil before its dispatch, as for an unknown session, so more branches than forms may be missed. And entries from
	// recordings or from the user may succeed in a branch where no form does.
	onlyWithoutForm := func(branch NamedCounts) bool { return branch.Succeeded > 0 && !branch.formSucceeded }
	missedForms, _ := n.missedKinds()
	missedBranches, _ := branches.missedKinds()
	complete := len(n.Commands) >= len(branches.Commands) && a.Last.Commands[m.Name].Unknown == ""
	if !complete || missedBranches > missedForms || slices.ContainsFunc(branches.Commands, onlyWithoutForm) {
		n.Commands = branches.Commands
		n.byBranch = true
	}
}

// applyCounts returns the counts of Apply, or nil unless c is a raft.FSM that the search has called.
func (c *CanisterResult) applyCounts() *NamedCounts {
	i := slices.IndexFunc(c.Methods, func(m NamedCounts) bool { return m.Name == metadata.ApplyExport })
	if c.FSM == nil || i < 0 {
		return nil
	}
	return &c.Methods[i]
}

func (c *CanisterResult) applyTitle() wording.Text {
	return wording.Method(sequence.MethodText(c.Name, metadata.ApplyExport))
}

// missedKinds counts the kinds of command that never succeeded, and names them.
func (n *NamedCounts) missedKinds() (count int, names string) {
	var failed, unreached []string
	for _, kind := range n.Commands {
		switch {
		case kind.Succeeded > 0:
		case kind.Calls == 0:
			unreached = append(unreached, kind.Name)
		default:
			failed = append(failed, kind.Name)
		}
	}

	var clauses []string
	if len(failed) > 0 {
		clauses = append(clauses, "every entry failed for "+listKinds(failed))
	}
	if len(unreached) > 0 {
		clauses = append(clauses, "no entry reached "+listKinds(unreached))
	}
	return len(failed) + len(unreached), display.OneLine(strings.Join(clauses, "; "))
}

func listKinds(names []string) string {
	if more := len(names) - namedKinds; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:namedKinds], ", "), more)
	}
	return strings.Join(names, ", ")
}

// missedKindsClause names the kinds that never succeeded in any raft.FSM, in parentheses after a space, or returns "".
func (r *Result) missedKindsClause() (text string) {
	for _, c := range r.Canisters {
		if apply := c.applyCounts(); apply != nil && len(apply.failingCommands()) > 0 {
			_, names := apply.missedKinds()
			text += " (" + names + ")"
		}
	}
	return text
}

// tooFewKinds returns the reason for an undecided verdict if too few kinds of command have succeeded in a raft.FSM, and
// otherwise nil.
func (r *Result) tooFewKinds() Summary {
	for _, c := range r.Canisters {
		apply := c.applyCounts()
		if apply == nil || r.Replays != nil {
			continue
		}

		all, steps := len(apply.Commands), display.Count(r.Steps, "step")
		missed, names := apply.missedKinds()
		switch {
		case apply.missesMostKinds():
			return Say("only %d of %d kinds of command succeeded in %s, in %s: %s", all-missed, all,
				c.applyTitle(), steps, names).Then("%s", c.recordingAdvice())
		case apply.Succeeded == 0 || apply.Passed() == apply.invalidPassed:
			return Say("no command succeeded in %s, in %s", c.applyTitle(), steps).Then("%s", c.recordingAdvice())
		}
	}
	return nil
}

// countsKinds reports whether n.Commands accounts for the successful calls. It may not if the user's own commands have
// succeeded, since they may have none of the forms.
func (n *NamedCounts) countsKinds() bool { return n.byBranch || !n.decoded }

// recordingAdvice returns the advice to record valid entries. The text does not end in the command line, since a period
// may follow.
func (c *CanisterResult) recordingAdvice() string {
	unset := ""
	if apply := c.applyCounts(); apply != nil && apply.unsetField != "" {
		unset = display.OneLine(metadata.UnsetAdvice(apply.unsetField)) + " "
	}
	return unset + "Run `cluster fuzz --module " + cmp.Or(c.moduleFlags, "DIR") +
		" --corpus corpus -- go test ./...` to record valid entries"
}

// addEntryNotes adds caveats and notes to r about the entries that the counts of c, a raft.FSM, leave out.
func (a *App) addEntryNotes(r *Result, c *CanisterResult) {
	apply := c.applyCounts()
	if apply == nil || len(r.Violations) > 0 {
		return
	}

	m := a.Last.ByName[metadata.ApplyExport]
	title := c.applyTitle()
	switch {
	case m.recorded:
		r.fsmGaps = r.fsmGaps.But("%s got only recorded entries, since the type of its commands was not found", title)
	case a.Last.Commands[m.Name] == nil && len(m.Args) == 0: // addUnknownCommands names those with a known reason
		r.fsmGaps = r.fsmGaps.But("%s got random bytes, since the type of its commands was not found", title)
	}

	allInferred := m.kinds != nil && a.Last.Commands[m.Name].Unknown == "" && !apply.decoded
	if !allInferred && !apply.byBranch {
		r.fsmGaps = r.fsmGaps.But("the kinds of command of %s could not be counted", title)
	}
	if apply.reportedPanics > 0 {
		r.fsmGaps = r.fsmGaps.But("%s panicked or blocked in %s, which would stop your replicas",
			title, display.Count(apply.reportedPanics, "call"))
	}
	if apply.unsetField != "" {
		r.fsmGaps = r.fsmGaps.But("%s", metadata.UnsetCaveat(apply.unsetField))
	}
	if apply.excusedPanics > 0 {
		r.addNote(wording.Format("%s panicked in %s whose entries were probably invalid.",
			title, display.Count(apply.excusedPanics, "call")))
	}
}
