package fsmcheck

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/policy"
)

// ServerLine is a line outside of tests that configures or calls raft. It is zero if the user's modules have none.
type ServerLine struct {
	// At is "dir/file.go:LINE".
	At string
	// Doubt is "" if the line counts as a fact about the machine's server.
	Doubt Doubt
}

// Doubt is the reason for which a ServerLine only warns, as a clause.
type Doubt string

const (
	Elsewhere    Doubt = "that line is outside of the machine's package, its importers and their imports"
	OtherMachine Doubt = "that line's Raft seems to get another machine, or none"
	NotConstant  Doubt = "the option is not constant"
)

// Counts reports whether the machine's server is taken to do what the line says.
func (l ServerLine) Counts() bool { return l.At != "" && l.Doubt == "" }

// IsOwn reports whether the line belongs to the machine's server, which may still decide at each start.
func (l ServerLine) IsOwn() bool { return l.Counts() || l.Doubt == NotConstant }

const setsSkipOption = "sets NoSnapshotRestoreOnStart"

// advice names the line in a finding, or returns nil. The finding onlyWarns if the doubt has limited its severity.
func (l ServerLine) advice(action string, onlyWarns bool) []string {
	if l.At == "" {
		return nil
	}
	text := fmt.Sprintf("Your code %s at %s.", action, l.At)
	if onlyWarns && l.Doubt != "" {
		text += fmt.Sprintf(" This only warns, since %s.", l.Doubt)
	}
	return []string{text}
}

// untriedCaveat returns the caveat for a machine that starts empty, although its server sets NoSnapshotRestoreOnStart.
// That is no finding, since a server may load a snapshot itself.
func (l ServerLine) untriedCaveat(hasFolder bool) string {
	cause := "the machine is in memory"
	if hasFolder {
		cause = "the machine seems to start empty on its own disk"
	}
	return fmt.Sprintf("%s, so NoSnapshotRestoreOnStart was not tried: with %s, a restart loses the snapshot's state "+
		"unless your server restores it", cause, l.At)
}

// skipsRestore returns check.Context.SkipsRestore. Like triesBothStarts, it is false before keepsState.
func (rn *runner) skipsRestore() bool {
	return rn.hasKeptState && rn.program.SkipsRestoreOnStart.IsOwn()
}

// triesBothStarts returns check.Context.TriesBothStarts.
func (rn *runner) triesBothStarts() bool {
	return rn.hasKeptState && rn.program.SkipsRestoreOnStart.Doubt != ""
}

// doubtsStart is policy.DoubtfulStart, for a start from a snapshot that has failed. Another program's line is no excuse
// for a start with Restore. Nor is any choice of the server's if both starts fail.
func (rn *runner) doubtsStart(skipsRestore bool, otherFails func() bool) bool {
	switch {
	case !rn.triesBothStarts():
		return false
	case rn.program.SkipsRestoreOnStart.IsOwn():
		return !otherFails()
	}
	return skipsRestore
}

// dependsOnSkipOption reports whether a run of a check has a start that NoSnapshotRestoreOnStart changes.
func dependsOnSkipOption(c *check.Check, run *result) bool {
	if c.Plan != nil {
		return c.Plan.In != check.InInstall && run.hasFault() && run.Interruptions[0].HasSnapshot
	}
	return c.OtherStart() != nil
}

// hasDoubtfulStart is policy.DoubtfulStart.
func (c *comparison) hasDoubtfulStart() bool {
	if c.isDoubtful == nil {
		depends := dependsOnSkipOption(c.check, c.other)
		c.isDoubtful = new(depends && c.doubtsStart(c.check.SkipsRestore(), c.otherStartFails))
	}
	return *c.isDoubtful
}

// otherStartFails reports whether the script also fails with the opposite value of NoSnapshotRestoreOnStart.
func (c *comparison) otherStartFails() bool {
	opposite := c.check.OtherStart()
	if opposite.Plan != nil {
		return c.runInstead(opposite.Other).isBroken
	}
	if !opposite.Fits(c.script) {
		return false
	}

	instead := &comparison{judge: c.judge, check: opposite, script: c.script, isDoubtful: new(false)}
	instead.base, instead.other = c.runsOf(opposite, c.script, nil)
	return slices.ContainsFunc(instead.collect(), func(f *finding) bool { return isViolation(f) || isRowOfData(f) })
}

// serverAdvice names the line of the server on which a finding depends, or returns nil.
func (nr narrator) serverAdvice(f *finding) []string {
	p, warns := nr.program, f.severity == policy.Warning
	switch {
	case f.check.Has(policy.NeedsRaftRestore):
		return p.CallsRestore.advice("calls Raft.Restore", warns)
	case f.check.Has(policy.NeedsBarrier) && !nr.facts.TakesConfigurations():
		return p.CallsBarrier.advice("calls Raft.Barrier", warns)
	case dependsOnSkipOption(f.check, f.other) && (f.check.SkipsRestore() || nr.skipsRestore()):
		return p.SkipsRestoreOnStart.advice(setsSkipOption, warns)
	}
	return nil
}
