package fsmcheck

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
)

// The judge never runs the user's server, the program around the raft.FSM. But some checks depend on how the server
// uses raft, and the build looks for those lines in its source. This file applies them, above all the option
// NoSnapshotRestoreOnStart, with which a restart skips Restore.
//
// A line may be in doubt, as when the option is not constant or may belong to another program. Restarts are then tried
// both with and without Restore, and a finding that needs only one of the two may be just a warning.

const setsSkipOption = "sets NoSnapshotRestoreOnStart"

// lineAdvice returns the sentence of a report that names a line of the server, or nil if there is no such line.
// onlyWarns is set if the finding is a warning, which a doubt about the line then explains.
func lineAdvice(l fsmprogram.ServerLine, action string, onlyWarns bool) []string {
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
func untriedCaveat(l fsmprogram.ServerLine, hasFolder bool) string {
	cause := "the machine is in memory"
	if hasFolder {
		cause = "the machine seems to start empty on its own disk"
	}
	return fmt.Sprintf("%s, so NoSnapshotRestoreOnStart was not tried: with %s, a restart loses the snapshot's state "+
		"unless your server restores it", cause, l.At)
}

// skipsRestore reports whether restarts skip Restore: the server may set the option, and the machine keeps data on its
// disk. Like triesBothStarts, it is false until learnKeptState has seen such data.
func (rn *runner) skipsRestore() bool {
	return rn.hasKeptState && rn.program.SkipsRestoreOnStart.MayApply()
}

// triesBothStarts reports whether restarts are tried both with and without Restore, since the option's line is in
// doubt.
func (rn *runner) triesBothStarts() bool {
	return rn.hasKeptState && rn.program.SkipsRestoreOnStart.Doubt != ""
}

// doubtsStart reports whether a start that has failed, with a snapshot in raft's store, is one that the server may
// never make. skipsRestore describes that start, and otherFails tries the opposite.
func (rn *runner) doubtsStart(skipsRestore bool, otherFails func() bool) bool {
	switch {
	case !rn.triesBothStarts():
		return false
	case rn.program.SkipsRestoreOnStart.MayApply(): // if both starts fail, the server's choice does not matter
		return !otherFails()
	}

	// The line seems to belong to another program, which is no excuse for a start with Restore.
	return skipsRestore
}

// dependsOnSkipOption reports whether a run of a check has a start that NoSnapshotRestoreOnStart changes.
func dependsOnSkipOption(c *check.Check, run *runResult) bool {
	if c.Plan != nil {
		return c.Plan.In != check.InInstall && run.hasFault() && run.Interruptions[0].HasSnapshot
	}
	return c.OtherStart() != nil
}

// hasDoubtfulStart reports whether the comparison's findings need a start that the server may never make.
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
		return c.runInstead(opposite.Other).fails
	}
	if !opposite.Fits(c.script) {
		return false
	}

	instead := &comparison{judge: c.judge, check: opposite, script: c.script, isDoubtful: new(false)}
	instead.base, instead.other = c.runsOf(opposite, c.script, nil)
	return slices.ContainsFunc(instead.collect(), func(f *finding) bool { return isViolation(f) || isDataFieldDiff(f) })
}

// serverAdvice names the line of the server on which a finding depends, or returns nil.
func (nr narrator) serverAdvice(f *finding) []string {
	p, warns := nr.program, f.severity == policy.Warning
	switch {
	case f.check.Has(policy.NeedsRaftRestore):
		return lineAdvice(p.CallsRestore, "calls Raft.Restore", warns)
	case f.check.Has(policy.NeedsBarrier) && !nr.machine.TakesConfigurations():
		return lineAdvice(p.CallsBarrier, "calls Raft.Barrier", warns)
	case dependsOnSkipOption(f.check, f.other) && (f.check.SkipsRestore() || nr.skipsRestore()):
		return lineAdvice(p.SkipsRestoreOnStart, setsSkipOption, warns)
	}
	return nil
}
