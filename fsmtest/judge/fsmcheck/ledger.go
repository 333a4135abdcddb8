package fsmcheck

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

const (
	// maxViolations is the number of violations that ends a search with Options.KeepGoing.
	maxViolations = 32
	// maxUnconfirmed is how often a difference in one area may fail to recur before it is ignored. Each attempt costs
	// several processes.
	maxUnconfirmed = 5
)

// ledger collects the findings of all workers of a search, so that each defect is reported once. It also collects the
// clauses of the verdict. Its methods take its lock, unless they say that the caller holds it.
type ledger struct {
	program *fsmprogram.Program
	options *Options

	mu sync.Mutex
	// known has the keys of the defects that need no further report.
	known map[defectKey]bool
	// accepted has the keys of the differences that a directive without shapes has accepted.
	accepted map[defectKey]bool
	// reports has the violations and warnings about differences, which later findings of the same cause extend.
	reports []*report
	// fieldTable has the field differences: fields that differ in memory, with no known consequence.
	fieldTable fieldTable
	// fieldDiffTime is the time that all workers together have spent on confirming and shrinking field differences.
	fieldDiffTime time.Duration
	// consequenceSearches counts the calls of seekConsequence for each check and field.
	consequenceSearches map[defectKey]int
	// unconfirmed counts the findings of each check and area that have not recurred.
	unconfirmed map[defectKey]int
	// liveResults names the methods whose results a later entry is known to change. They are not watched again.
	liveResults []string

	violations []*Violation
	warnings   []*Violation
	// undecidedReasons has the clauses that make the search undecided.
	undecidedReasons []string
	// caveats has the clauses that say what the search has skipped or guessed.
	caveats []string
	// minorCaveats is Result.MinorCaveats.
	minorCaveats []string
	// unstable has the areas whose differences did not recur.
	unstable []string
}

func newLedger(p *fsmprogram.Program, o *Options) *ledger {
	return &ledger{program: p, options: o, known: map[defectKey]bool{}, accepted: map[defectKey]bool{},
		consequenceSearches: map[defectKey]int{}, unconfirmed: map[defectKey]int{}}
}

func (l *ledger) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
}

func (l *ledger) caveat(text string) { l.update(func() { l.caveats = ordered.Add(l.caveats, text) }) }
func (l *ledger) undecided(text string) {
	l.update(func() { l.undecidedReasons = ordered.Add(l.undecidedReasons, text) })
}

// caveatOnce adds a caveat unless there is one with the same beginning. The rest may contain a name that differs each
// time.
func (l *ledger) caveatOnce(beginning, rest string) {
	l.update(func() {
		if !slices.ContainsFunc(l.caveats, func(text string) bool { return strings.HasPrefix(text, beginning) }) {
			l.caveats = append(l.caveats, beginning+rest)
		}
	})
}

// minorCaveat adds a caveat, and marks it as minor.
func (l *ledger) minorCaveat(text string) {
	l.caveat(text)
	l.update(func() { l.markMinor(text) })
}

// markMinor marks a caveat as minor, and returns it. The caller holds the lock.
func (l *ledger) markMinor(text string) string {
	l.minorCaveats = ordered.Add(l.minorCaveats, text)
	return text
}

func (l *ledger) timeOnFieldDiffs() (d time.Duration) {
	l.update(func() { d = l.fieldDiffTime })
	return d
}

// needsStory reports whether a finding in the named log would begin a new report, or a new row in the table of fields.
// Only then is its script shown to the user, and worth shrinking.
func (l *ledger) needsStory(f *finding, log string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if isFieldDiff(f) {
		return !l.fieldTable.has(f.field.name)
	}
	return l.reportOfCause(f, log) == nil
}

// reportOfCause returns the report to which a finding in the named log belongs, or nil. In a replay, each file has a
// report of its own. The caller holds the lock.
func (l *ledger) reportOfCause(f *finding, log string) *report {
	return ordered.Find(l.reports, func(r *report) bool {
		return (!l.options.isReplay || r.Log.Name == log) && r.sharesCause(f)
	})
}

func (l *ledger) knows(key defectKey) (is bool) {
	l.update(func() { is = l.known[key] })
	return is
}

// isDecided reports whether the search has found as many violations as it was asked for.
func (l *ledger) isDecided() (is bool) {
	l.update(func() { is = l.isDecidedLocked() })
	return is
}

func (l *ledger) isDecidedLocked() bool {
	return (len(l.violations) > 0 && !l.options.KeepGoing) || len(l.violations) >= maxViolations
}

// unreported removes from findings those that an earlier finding accounts for, or whose area has too often failed to
// recur. It reuses the slice.
func (l *ledger) unreported(findings []*finding) []*finding {
	l.mu.Lock()
	defer l.mu.Unlock()
	isGivenUp := func(f *finding) bool {
		return f.failure == nil && f.where != inReplies && l.unconfirmed[f.keyIn(f.check.Name)] >= maxUnconfirmed
	}
	return slices.DeleteFunc(findings, func(f *finding) bool { return isGivenUp(f) || l.accountsFor(f) })
}

// accountsFor reports whether f is only another sign of a defect that is known or accepted. The caller holds the lock.
func (l *ledger) accountsFor(f *finding) bool {
	if l.fieldTable.accountsFor(f) || l.followsAccepted(f) {
		return true
	}
	if f.check.IsOneDefect && l.known[defectKey{check: f.check.Name}] {
		return true
	}

	// An advisory check adds nothing to a violation that a check with the same name has found in that area.
	own := f.keyIn(f.check.Name)
	asViolation := defectKey{severity: policy.Violation, check: own.check, area: own.area}
	if f.check.Has(policy.Advisory) && l.known[asViolation] {
		return true
	}

	// An optional check, or a start that the server may never make, may only warn of a defect that is known with a
	// worse severity.
	isOptional := f.check.CaveatIfStuck != "" || (l.program.SkipsRestoreOnStart.Doubt != "" &&
		f.check.OtherStart() != nil)
	if isOptional && f.severity == policy.Warning {
		worse := *f
		for worse.severity++; worse.severity <= policy.Violation; worse.severity++ {
			if l.accountsFor(&worse) {
				return true
			}
		}
	}

	// A source line that is already blamed for nondeterminism may change further fields, which its report must name. So
	// such a finding is known only if its area is known too.
	isKnownIn := func(name string) bool { return l.known[f.keyIn(name)] }
	isKnown := l.known[f.key()] && (f.key() != siteKey(f.check.Site) || f.failure != nil || l.known[own])
	return isKnown || slices.ContainsFunc(f.check.Explanations(), isKnownIn)
}

func (l *ledger) noteLiveResult(f *finding) {
	if f.failure.Is(session.ChangedResult) {
		l.liveResults = ordered.Add(l.liveResults, f.failure.Method)
	}
}

// add records a confirmed finding, with the related findings of its runs. v is its description.
func (l *ledger) add(f *finding, v *Violation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.accountsFor(f) || l.isDecidedLocked() { // another worker was faster
		return
	}

	for _, one := range append([]*finding{f}, f.related...) {
		l.known[one.key()], l.known[one.keyIn(f.check.Name)] = true, true
	}
	if f.check.IsOneDefect {
		l.known[defectKey{check: f.check.Name}] = true
	}
	l.noteLiveResult(f)

	if r := l.reportOfCause(f, v.Log.Name); r != nil {
		r.extend(f, v)
		return
	}
	if f.failure == nil && f.severity != policy.Undecided {
		l.reports = append(l.reports, newReport(f, v))
	}

	switch f.severity {
	case policy.Violation:
		l.addViolation(v)
	case policy.Undecided:
		l.undecidedReasons = ordered.Add(l.undecidedReasons, l.whyUndecided(f))
		fallthrough
	case policy.Warning:
		l.warnings = append(l.warnings, v)
	}
}

// addViolation records a violation, and announces it. The caller holds the lock, or all workers have ended.
func (l *ledger) addViolation(v *Violation) {
	l.violations = append(l.violations, v)
	l.options.Found(v)
}

// addFieldDiff adds a confirmed field difference to the table of fields. It announces each new field at once, since the
// search goes on.
func (l *ledger) addFieldDiff(f *finding, example *Violation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.accountsFor(f) {
		return
	}

	if !l.fieldTable.has(f.field.name) {
		l.options.Found(example)
	}
	l.fieldTable = append(l.fieldTable, newTableEntry(f, example))
}

// addDenied records a finding that a denial of the sandbox may have caused. It is not reported, but may make the search
// undecided.
func (l *ledger) addDenied(f *finding, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.known[f.key()], l.known[f.keyIn(f.check.Name)] = true, true
	if policy.Classify(policy.Observation{Subject: policy.Denied, Facts: f.facts()}) == policy.Undecided {
		l.undecidedReasons = ordered.Add(l.undecidedReasons, reason)
	}
}

// addUnconfirmed records a finding that has not recurred. It makes the search undecided, or else becomes a caveat.
func (l *ledger) addUnconfirmed(f *finding, headline string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	// One disturbance may show as several findings: in several shapes, and in the last snapshot. It counts only once.
	isCounted := func(g *finding) bool {
		return g.keyIn("") == f.keyIn("") && !g.isAccepted && !l.fieldTable.has(g.field.name)
	}
	if !slices.ContainsFunc(f.suspects, isCounted) {
		l.unconfirmed[f.keyIn(f.check.Name)]++
	}

	facts := f.facts()
	facts[policy.Frequent] = l.unconfirmed[f.keyIn(f.check.Name)] == maxUnconfirmed
	if policy.Classify(policy.Observation{Subject: policy.Unconfirmed, Facts: facts}) == policy.Undecided {
		l.undecidedReasons = ordered.Add(l.undecidedReasons, "this was seen, but did not recur: "+headline)
	} else {
		l.unstable = ordered.Add(l.unstable, f.area)
	}
}

// whyUndecided returns the reason for a finding with the severity Undecided. That is either a failure that may need the
// user's own snapshot store, or a difference in a package variable.
func (l *ledger) whyUndecided(f *finding) string {
	if f.failure != nil {
		return l.program.OwnStoreClause(f.failure.Op)
	}
	return fmt.Sprintf("the package variable %s differs after Restore: save it in snapshots, or name it in "+
		"//lockstep:local", variableOf(f.differences[0]))
}
