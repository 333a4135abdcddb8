package fsmcheck

import (
	"path"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// baselineSummary merges what all workers have learned about the machine, such as the parts of its state that could not
// be read. The verdict turns that into caveats: clauses that say what a pass does not cover.
type baselineSummary struct {
	// machine is zero if no machine has started.
	machine protocol.Machine
	// survey says which parts of the state were read, and which were left out.
	survey image.Survey
	// noise names the places in which new machines differ.
	noise []string
	// hasKeptState is set if a machine has had data after a restart, before any entry.
	hasKeptState bool
}

// add merges the baseline of a worker that has ended.
func (o *baselineSummary) add(b *baseline) {
	if b.machine.Type != "" {
		o.machine = b.machine
	}
	mergeSurvey(&o.survey, b.survey)
	o.hasKeptState = o.hasKeptState || b.hasKeptState
	for _, path := range slices.Concat(b.noise.paths, b.noise.patterns) {
		o.noise = ordered.Add(o.noise, PathText(path))
	}
}

func (o *baselineSummary) properties() []string {
	return slices.Concat(o.machine.Invariants, o.machine.AtRest)
}

func (o *baselineSummary) isOnDisk() bool {
	return o.survey.Database || o.survey.Store || o.survey.Files
}

// stateCaveats returns the caveats about parts of the state that were not compared, or only by a guess. It marks the
// minor caveats in l.
func (o *baselineSummary) stateCaveats(l *ledger) (caveats []string) {
	// list adds a caveat that ends with names, unless there are none. It returns the text in either case.
	list := func(text string, names []string) string {
		text += listOf(slices.Sorted(slices.Values(names)))
		if len(names) > 0 {
			caveats = append(caveats, text)
		}
		return text
	}

	unread := o.survey.Skipped
	if o.survey.Files && !o.survey.Database {
		unread = append(slices.Clip(unread), "plain files")
	}
	list("some state was seen only through replies and snapshots: ", unread)
	if o.survey.Files && o.survey.Database {
		caveats = append(caveats,
			"files beside the database, if they hold state, were compared only for nondeterminism")
	}
	if hasOwnClock(&o.survey) {
		caveats = append(caveats, "the store's own clock was varied by only a second")
	}

	var marked []string
	for _, name := range o.survey.Marked {
		marked = append(marked, path.Base(name))
	}
	l.markMinor(list("local by a directive: ", marked))
	l.markMinor(list("compared without their layout: ", o.survey.Layouts))
	list("ignored in memory, since new machines differ there: ", o.noise)
	list("differences that did not recur: ", l.unstable)
	return append(caveats, o.uncommittedRows()...)
}

// pendingWrites returns a reason to be undecided if a database could not be read with all its writes.
func (o *baselineSummary) pendingWrites() []string {
	if len(o.survey.Pending) == 0 {
		return nil
	}
	return []string{"writes were pending in a " + listOf(o.survey.Pending) + ", so its database could not be read: " +
		"commit them before Apply returns, or name its field in //lockstep:local if they are never committed"}
}

// uncommittedRows returns a caveat if database rows were read through an open transaction, since the state does not
// show whether that transaction will commit.
func (o *baselineSummary) uncommittedRows() []string {
	if len(o.survey.Uncommitted) == 0 {
		return nil
	}
	return []string{"rows were read through an open " + listOf(o.survey.Uncommitted) +
		": if its writes are never committed, name its field in //lockstep:local"}
}

// restartCaveats returns the caveats about restarts that the machine's setup has ruled out.
func (o *baselineSummary) restartCaveats(p *fsmprogram.Program) (caveats []string) {
	isInMemory := o.machine.Type != "" && !o.machine.HasFolder && !o.isOnDisk()
	startsEmpty := isInMemory || (o.machine.HasFolder && !o.hasKeptState)
	if option := p.SkipsRestoreOnStart; option.MayApply() && startsEmpty {
		caveats = append(caveats, untriedCaveat(option, o.machine.HasFolder))
	}

	if o.isOnDisk() && p.Uncontrolled != "" {
		caveats = append(caveats, "no restart was tried with this version of Go")
	} else if o.isOnDisk() && !o.machine.HasFolder {
		caveats = append(caveats, "no restart was tried, since lockstepFSM does not call t.TempDir")
	}
	return caveats
}
