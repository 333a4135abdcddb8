package fsmcheck

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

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

// result returns the verdict. All jobs have ended.
func (l *ledger) result() *Result {
	for _, r := range l.reports {
		r.finish()
	}
	l.stats.Walked = l.frontier.Walked()
	l.stats.Elapsed = time.Since(l.began)
	caveats := slices.Concat(l.stateCaveats(), l.searchCaveats(), l.walkCaveats(), l.faultCaveats())

	// Beside rows alone, the owner must learn what would leave the search undecided once those are accepted.
	undecided := slices.Concat(l.reasons, l.pendingWrites(), l.vacuity())
	l.violations = append(l.violations, l.table.rows(l.reports)...)
	return &Result{Machine: l.facts.Type, Violations: l.violations, Warnings: l.warnings, Kinds: l.kinds, Stats: l.stats,
		Properties: slices.Concat(l.facts.Invariants, l.facts.AtRest), Reached: l.reached,
		NotGenerated: l.whyNotGenerated(),
		Undecided:    undecided, Caveats: caveats, MinorCaveats: l.minorCaveats}
}

// whyUndecided returns the reason for a finding with that severity.
func (l *ledger) whyUndecided(f *finding) string {
	if f.failure != nil {
		return l.program.OwnStoreClause(f.failure.Op)
	}
	return fmt.Sprintf("the package variable %s differs after Restore: save it in snapshots, or name it in "+
		"//lockstep:local", variableOf(f.differences[0]))
}

// vacuity returns the reasons for which a pass would say too little.
func (l *ledger) vacuity() (reasons []string) {
	s := l.stats
	switch {
	case len(l.violations) > 0, l.facts.Type == "":
		return nil
	case s.Given == 0 && !(l.searches && l.program.CanGenerate()):
		return []string{"there are no entries to apply"}
	case s.Lost >= s.Judged && s.Lost > 0:
		return []string{fmt.Sprintf("%d of %s could not be judged: %s", s.Lost,
			display.Count(uint64(s.Lost+s.Judged), "log"), l.firstAbandonments())}
	case 2*l.lostGiven > s.Reached: // mixes avoid the entries that have ended those
		return []string{fmt.Sprintf("%d of %s could not be judged: %s", l.lostGiven,
			display.Count(uint64(s.Reached), "recorded log"), l.firstAbandonments())}
	case l.options.Supplements && l.searches && !l.hasMixed:
		return []string{"the time ended before the first mix"}
	case 2*s.Reached < s.Given && !l.options.Supplements:
		reasons = append(reasons, fmt.Sprintf("the search ended after %d of %s", s.Reached,
			display.Count(uint64(s.Given), "recorded log")))
	}

	succeeded := len(l.kinds) - len(l.kindsWithoutSuccess())
	isReplay := !l.searches // one saved log has few kinds, and may change nothing once its defect is fixed
	switch {
	case !l.restored.Load() && s.Judged > 0:
		reasons = append(reasons, "no snapshot was restored")
	case isReplay, l.options.Supplements: // the module's search has counted the kinds
	case s.Succeeded == 0:
		reasons = append(reasons, "no entry succeeded")
	case l.hasTooFewKinds(succeeded):
		reasons = append(reasons, fmt.Sprintf("only %d of %d kinds of command succeeded", succeeded, len(l.kinds)))
	case !l.changed.Load():
		reasons = append(reasons, "the entries changed neither memory nor a database that can be read, nor a snapshot")
	case l.isMonotonous():
		reasons = append(reasons, "all logs repeat one entry, which changes the state only once: "+
			"apply the other kinds of command in a test")
	}

	if l.program.Uncontrolled != "" {
		reasons = append(reasons, "the clock, random numbers and map order could not be varied: "+l.program.Uncontrolled)
	}
	return reasons
}

// hasTooFewKinds reports whether too few kinds of command have succeeded, by each guess at the kinds.
func (l *ledger) hasTooFewKinds(succeeded int) bool {
	tooFew := func(n, all int) bool { return 2*n < all || l.options.NeedAllKinds && n < all }
	others := l.program.OtherBranches
	return tooFew(succeeded, len(l.kinds)) && (others == 0 || tooFew(len(l.otherBranches), others))
}

func (l *ledger) kindsWithoutSuccess() []Kind {
	return slices.DeleteFunc(slices.Clone(l.kinds), func(k Kind) bool { return k.Succeeded > 0 })
}

func (l *ledger) firstAbandonments() string {
	const shown = 3
	return firstOf(l.abandonments, shown, "; ")
}

// stateCaveats says which parts of the state were not compared, or only by a guess.
func (l *ledger) stateCaveats() (caveats []string) {
	list := func(text string, names []string) string {
		text += listOf(slices.Sorted(slices.Values(names)))
		if len(names) > 0 {
			caveats = append(caveats, text)
		}
		return text
	}

	unread := l.survey.Skipped
	if l.survey.Files && !l.survey.Database {
		unread = append(slices.Clip(unread), "plain files")
	}
	list("some state was seen only through replies and snapshots: ", unread)
	if l.survey.Files && l.survey.Database {
		caveats = append(caveats, "files beside the database, if they hold state, were compared only for nondeterminism")
	}
	if hasOwnClock(&l.survey) {
		caveats = append(caveats, "the store's own clock was varied by only a second")
	}

	var marked []string
	for _, name := range l.survey.Marked {
		marked = append(marked, path.Base(name))
	}
	l.minor(list("local by a directive: ", marked))
	l.minor(list("compared without their layout: ", l.survey.Layouts))
	list("ignored in memory, since new machines differ there: ", l.noise)
	list("differences that did not recur: ", l.unstable)
	return append(caveats, l.uncommittedRows()...)
}

// searchCaveats says which logs and checks were left out.
func (l *ledger) searchCaveats() []string {
	caveats := l.caveats
	s := l.stats
	if s.Lost > 0 && s.Lost < s.Judged {
		caveats = append(caveats, display.Count(uint64(s.Lost), "log")+" could not be judged: "+l.firstAbandonments())
	}
	if s.Reached < s.Given && !l.isDecidedLocked() && !l.options.Supplements {
		caveats = append(caveats, fmt.Sprintf("%d of the recorded logs were not judged in time", s.Given-s.Reached))
	}
	if l.searches && !l.hasMixed && !l.isDecidedLocked() {
		caveats = append(caveats, "no new terms, gaps or changes of members were tried")
	}
	if l.searches && !l.hasGrown && !l.isDecidedLocked() {
		caveats = append(caveats, "no large state was tried")
	}
	if len(l.program.Kinds) == 0 {
		caveats = append(caveats, l.minor("the kinds of command could not be counted"))
	}

	isOnDisk := l.survey.Database || l.survey.Store || l.survey.Files
	isInMemory := l.facts.Type != "" && !l.facts.HasFolder && !isOnDisk
	startsEmpty := isInMemory || l.facts.HasFolder && !l.hasKeptState
	if option := l.program.SkipsRestoreOnStart; option.IsOwn() && startsEmpty {
		caveats = append(caveats, untriedCaveat(option, l.facts.HasFolder))
	}
	if isOnDisk && l.program.Uncontrolled != "" {
		caveats = append(caveats, "no restart was tried with this version of Go")
	} else if isOnDisk && !l.facts.HasFolder {
		caveats = append(caveats, "no restart was tried, since lockstepFSM does not call t.TempDir")
	}
	return caveats
}
