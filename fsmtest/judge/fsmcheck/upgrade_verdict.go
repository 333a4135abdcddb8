package fsmcheck

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file builds the Result of an Upgrade that has ended. Without a violation, the upgrade passes only if enough was
// judged, and is otherwise undecided. An old log is a list of entries that the old version applies before the upgrade.

// result returns the verdict. All workers have ended.
func (us *upgradeSearch) result() *Result {
	// A warning may have been reported before a violation with the same cause, which makes it redundant.
	l := us.ledger
	warnings := slices.DeleteFunc(l.warnings, func(w *Violation) bool { return l.violationOf(w.causes[0]) != nil })

	return &Result{Machine: us.newer.observed.machine.Type, Properties: us.newer.observed.properties(),
		Violations: l.violations, Warnings: warnings,
		Undecided: slices.Concat(l.undecidedReasons, us.newer.ledger.undecidedReasons,
			us.pendingWrites(), us.whyVacuous()),
		Caveats: us.allCaveats(), Notes: us.notes(),
		Kinds: us.tally.kinds, Stats: us.stats(), HasOnlyOldLogs: us.hasOnlyLogs()}
}

// notes returns the facts about the upgrade that the user should know, but that need no report.
func (us *upgradeSearch) notes() (notes []string) {
	if len(us.refusedByOld) > 0 {
		notes = append(notes, "the old version refuses or fails at some entries of the new one ("+
			listOf(us.refusedByOld)+"): propose them only once all nodes are upgraded")
	}
	if us.options.isReplay || len(us.ledger.violations) > 0 {
		return notes
	}

	if us.disks.judged > 0 {
		notes = append(notes, fmt.Sprintf("the new version had %s on the old one's disk, with %s",
			display.Count(uint64(us.disks.judged), "start"), display.Count(uint64(us.tally.stats.Kills), "kill")))
	}
	if n := us.frontier.UnreachedChanges(); n > 0 {
		notes = append(notes, "no old log reached "+display.Count(uint64(n), "statement")+
			" in or beside changed code: a longer search may")
	}
	return append(notes, us.paceNotes()...)
}

// whyVacuous returns the reason why a pass would say too little, so that the upgrade is undecided, or nil.
func (us *upgradeSearch) whyVacuous() []string {
	reason := ""
	switch stats := us.tally.stats; {
	case len(us.ledger.violations) > 0, len(us.ledger.undecidedReasons) > 0 && stats.Judged == 0:
		return nil
	case stats.Given == 0 && (us.options.isReplay || !us.program.CanGenerate()):
		reason = "the old version has no entries: its tests apply none, and the format of its commands is unknown. " +
			"Add such a test to a checkout of it, and give that directory to --upgrade-from"
	case stats.Lost > 0 && (stats.Lost >= stats.Judged || 2*us.given.lost > stats.GivenBegun):
		reason = fmt.Sprintf("%d of %s could not be judged: %s", stats.Lost,
			display.Count(uint64(stats.Lost+stats.Judged), "old log"), us.tally.firstLosses())
	case 2*stats.GivenBegun < stats.Given:
		reason = fmt.Sprintf("the search ended after %d of the old version's %s", stats.GivenBegun,
			display.Count(uint64(stats.Given), "recorded log"))
	case us.ledger.changedEffects != nil:
		reason = "old entries leave other values in " + listOf(us.ledger.changedEffects) +
			", and no old snapshot shows whether they mean the same"
	case us.hasOnlyLogs() && us.failOnRollback:
		reason = "the old version writes no snapshots, so --fail-on rollback judged nothing"
	case us.failOnDifferences && us.disks.judged == 0 && us.disks.whyUnjudged != "":
		reason = "no start on the old version's disk could be judged: " + us.disks.whyUnjudged
	case us.options.isReplay: // a saved log may change nothing once its defect is fixed or accepted
		return nil
	case len(us.validCommands) == 0:
		reason = "no entry succeeded on the old version"
	case stats.Succeeded == 0:
		reason = "no entry succeeded on both versions"
	case !us.tally.restored.Load() && !us.hasOnlyLogs():
		reason = "the new version restored no data from any old snapshot"
	case !us.tally.changed.Load():
		reason = "the entries changed nothing that can be read in the old version"
	default:
		return nil
	}
	return []string{reason}
}

// allCaveats returns the clauses of the verdict that say what was skipped or guessed.
func (us *upgradeSearch) allCaveats() []string {
	ofNewer := slices.Concat(us.newer.ledger.caveats, us.newer.observed.stateCaveats(us.newer.ledger))
	caveats := ordered.Add(slices.Clone(us.ledger.caveats), ofNewer...)
	add := func(applies bool, text string) {
		if applies {
			caveats = append(caveats, text)
		}
	}

	stats := us.tally.stats
	add(stats.Lost > 0 && stats.Lost < stats.Judged,
		display.Count(uint64(stats.Lost), "old log")+" could not be judged: "+us.tally.firstLosses())
	add(us.hasOnlyLogs(), "the old version writes no snapshots, so no rollback was tried")
	add(len(us.observed.survey.Pending) > 0,
		"the old version's database was not read while writes were pending in a "+listOf(us.observed.survey.Pending))
	add(us.droppedFields != nil, "dropped by a directive: "+listOf(us.droppedFields))
	add(us.noisyAreas != nil,
		"not always compared between the versions, since one differs from itself there: "+listOf(us.noisyAreas))
	caveats = append(caveats, us.diskCaveats()...)
	if why := cmp.Or(us.program.Uncontrolled, us.newer.program.Uncontrolled); why != "" {
		caveats = append(caveats, "the versions had different clocks and random numbers: "+why)
	}
	if us.options.isReplay || us.ledger.isDecided() || stats.Judged == 0 {
		return caveats
	}

	// The remaining caveats are about coverage, which only a search that has run to its end can speak of.
	var lacking, lackingLater []string
	for _, k := range us.tally.kindsWithoutSuccess() {
		lacking = append(lacking, k.Name)
	}
	for _, k := range us.newer.tally.kindsWithoutSuccess() {
		if !slices.Contains(lacking, k.Name) {
			lackingLater = append(lackingLater, k.Name)
		}
	}
	unused := stats.Given - stats.GivenBegun + len(us.newer.inputs.Given) - us.usedNewLogs
	mostWereJudged := stats.Lost < stats.Judged // successes in the other logs are not counted
	add(mostWereJudged && lacking != nil, "never succeeded before the upgrade: "+listOf(lacking))
	add(mostWereJudged && lackingLater != nil, "never succeeded after the upgrade: "+listOf(lackingLater))
	suspects := uint64(us.frontier.Suspects())
	add(suspects > 0, "the search ended before it had judged "+display.Count(suspects, "generated log")+
		" in which the versions seemed to differ, or read the clock or random numbers")
	add(stats.Given == 0, "all old entries were generated")
	add(unused > 0, fmt.Sprintf("%d of the recorded logs met no upgrade in time", unused))
	add(len(us.newer.inputs.Given) == 0 && !us.newer.program.CanGenerate(),
		"no entry of the new version followed the upgrade")
	return caveats
}
