package fsmcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file builds the Result of a search that has ended. A search without a violation passes only if it has judged
// enough, and is otherwise undecided. Caveats are the clauses of the verdict that say what was skipped or guessed.

// shownNames limits a list of names in a sentence.
const shownNames = 8

func listOf(names []string) string { return firstOf(names, shownNames, ", ") }

// firstOf joins the first n items, and counts the others.
func firstOf(items []string, n int, separator string) string {
	if len(items) <= n {
		return strings.Join(items, separator)
	}
	return fmt.Sprintf("%s%sand %d more", strings.Join(items[:n], separator), separator, len(items)-n)
}

// result returns the verdict. All workers have ended.
func (s *search) result() *Result {
	l := s.ledger
	for _, r := range l.reports {
		r.finish()
	}
	caveats := slices.Concat(s.observed.stateCaveats(l), s.searchCaveats())

	// If the only violations are fields that differ in memory, the user may well accept them. So the result also says
	// what would then leave the search undecided.
	undecided := l.undecidedReasons
	if len(l.violations) == 0 {
		undecided = slices.Concat(undecided, s.observed.pendingWrites(), s.whyVacuous())
	}
	l.violations = append(l.violations, l.fieldTable.rows(l.reports)...)

	return &Result{Machine: s.observed.machine.Type, Properties: s.observed.properties(),
		Violations: l.violations, Warnings: l.warnings,
		Undecided: undecided, Caveats: caveats, MinorCaveats: l.minorCaveats,
		Kinds: s.tally.kinds, Reached: s.tally.reached, NotGenerated: s.generated.whyNotGenerated(), Stats: s.stats()}
}

// whyVacuous returns the reasons why a pass would say too little, so that the search is undecided.
func (s *search) whyVacuous() (reasons []string) {
	t, o, stats := s.tally, s.options, s.tally.stats
	switch {
	// No machine has started, and the ledger has the reason.
	case s.observed.machine.Type == "":
		return nil
	case stats.Given == 0 && (o.isReplay || !s.program.CanGenerate()):
		return []string{"there are no entries to apply"}
	case stats.Lost >= stats.Judged && stats.Lost > 0:
		return []string{fmt.Sprintf("%d of %s could not be judged: %s", stats.Lost,
			display.Count(uint64(stats.Lost+stats.Judged), "log"), t.firstLosses())}
	case 2*s.given.lost > stats.GivenBegun: // mixes avoid the fatal entries, so they do not make up for these
		return []string{fmt.Sprintf("%d of %s could not be judged: %s", s.given.lost,
			display.Count(uint64(stats.GivenBegun), "recorded log"), t.firstLosses())}
	case o.AfterModule && !o.isReplay && !s.mixes.hasMixed:
		return []string{"the time ended before the first mix"}
	case 2*stats.GivenBegun < stats.Given && !o.AfterModule:
		reasons = append(reasons, fmt.Sprintf("the search ended after %d of %s", stats.GivenBegun,
			display.Count(uint64(stats.Given), "recorded log")))
	}

	switch {
	case !t.restored.Load() && stats.Judged > 0:
		reasons = append(reasons, "no snapshot was restored")
	case o.isReplay: // one saved log has few kinds, and may change nothing once its defect is fixed
	case o.AfterModule: // the module's search has counted the kinds
	case stats.Succeeded == 0:
		reasons = append(reasons, "no entry succeeded")
	case t.hasTooFewKinds():
		reasons = append(reasons, fmt.Sprintf("only %d of %d kinds of command succeeded", t.succeededKinds(),
			len(t.kinds)))
	case !t.changed.Load():
		reasons = append(reasons, "the entries changed neither memory nor a database that can be read, nor a snapshot")
	case t.repeatsOneEntry():
		reasons = append(reasons, "all logs repeat one entry, which changes the state only once: "+
			"apply the other kinds of command in a test")
	}

	if s.program.Uncontrolled != "" {
		reasons = append(reasons,
			"the clock, random numbers and map order could not be varied: "+s.program.Uncontrolled)
	}
	return reasons
}

// searchCaveats says which logs and checks were left out. Users' scripts may depend on the order of these clauses.
func (s *search) searchCaveats() []string {
	caveats := s.ledger.caveats
	if stats := s.tally.stats; stats.Lost > 0 && stats.Lost < stats.Judged {
		caveats = append(caveats,
			display.Count(uint64(stats.Lost), "log")+" could not be judged: "+s.tally.firstLosses())
	}
	caveats = append(caveats, s.caveatsOf(schedule.Given, schedule.Mixed, schedule.Grown)...)

	if len(s.program.Kinds) == 0 {
		caveats = append(caveats, s.ledger.markMinor("the kinds of command could not be counted"))
	}
	return slices.Concat(caveats, s.observed.restartCaveats(s.program),
		s.caveatsOf(schedule.Generated, schedule.Faults))
}

// paceNotes names the slowest call of a slow search. It says nothing about a replay, a native run, or a search that a
// violation has ended, since none of them is meant to use its whole budget.
func (s *search) paceNotes() []string {
	if !s.options.hasWalks() || s.ledger.isDecided() {
		return nil
	}
	return s.pace.notes(s.stats(), s.options.Jobs)
}
