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
	// maxViolations ends a search that keeps going.
	maxViolations = 32
	// maxUnconfirmed is how often a difference in one area is investigated in vain. Each time costs several processes.
	maxUnconfirmed = 5
)

// ledger has the findings of a search, and the clauses of its verdict. Its methods take its lock, unless they say that
// the caller holds it.
type ledger struct {
	program *fsmprogram.Program
	options *Options

	mu sync.Mutex
	// known has the keys of the findings that need no further report, and accepted those that a directive covers.
	known, accepted map[defectKey]bool
	reports         []*report
	fieldTable      fieldTable
	// fieldDiffTime is the time that all jobs have taken to confirm and shrink the table's rows.
	fieldDiffTime time.Duration
	// consequenceSearches counts the searches for a consequence of each check's difference in a field.
	consequenceSearches map[defectKey]int
	// unconfirmed counts the findings of each check and area that have not recurred.
	unconfirmed map[defectKey]int
	// liveResults has the methods whose results are known to change.
	liveResults []string

	violations, warnings []*Violation
	// undecidedReasons make the search undecided, and caveats say what it has skipped or guessed.
	undecidedReasons, caveats []string
	// minorCaveats is Result.MinorCaveats.
	minorCaveats []string
	// unstable has the places whose differences did not recur.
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

// caveatOnce adds a caveat unless one with its beginning exists. The rest may have a name that differs each time.
func (l *ledger) caveatOnce(beginning, rest string) {
	l.update(func() {
		if !slices.ContainsFunc(l.caveats, func(text string) bool { return strings.HasPrefix(text, beginning) }) {
			l.caveats = append(l.caveats, beginning+rest)
		}
	})
}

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

// needsStory reports whether a finding in a log would begin a report or a row, and not only add to one.
func (l *ledger) needsStory(f *finding, log string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if isFieldDiff(f) {
		return !l.fieldTable.has(f.field.name)
	}
	return l.reportOfCause(f, log) == nil
}

// reportOfCause returns the report to which a finding in a log belongs, or nil. Each replayed file has its own report.
// The caller holds the lock.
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
	return len(l.violations) > 0 && !l.options.KeepGoing || len(l.violations) >= maxViolations
}

// unreported returns the findings that no earlier one accounts for.
func (l *ledger) unreported(findings []*finding) []*finding {
	l.mu.Lock()
	defer l.mu.Unlock()
	isGivenUp := func(f *finding) bool {
		return f.failure == nil && f.where != inReplies && l.unconfirmed[f.keyIn(f.check.Name)] >= maxUnconfirmed
	}
	return slices.DeleteFunc(findings, func(f *finding) bool { return isGivenUp(f) || l.accountsFor(f) })
}

func (l *ledger) accountsFor(f *finding) bool {
	if l.fieldTable.accountsFor(f) || l.followsAccepted(f) {
		return true
	}
	if f.check.IsOneDefect && l.known[defectKey{check: f.check.Name}] {
		return true
	}

	// A check that only warns adds nothing to a violation of its namesake.
	own := f.keyIn(f.check.Name)
	if f.check.Has(policy.Advisory) && l.known[defectKey{severity: policy.Violation, check: own.check, area: own.area}] {
		return true
	}

	// The warning of an optional check or of a doubtful start adds nothing to a worse finding that explains it.
	isOptional := f.check.IfStuck != "" || l.program.SkipsRestoreOnStart.Doubt != "" && f.check.OtherStart() != nil
	if isOptional && f.severity == policy.Warning {
		worse := *f
		for worse.severity++; worse.severity <= policy.Violation; worse.severity++ {
			if l.accountsFor(&worse) {
				return true
			}
		}
	}

	// A line that has been blamed may reach further fields, which its report must name.
	isKnownIn := func(name string) bool { return l.known[f.keyIn(name)] }
	isKnown := l.known[f.key()] && (f.key() != siteKey(f.check.Site) || f.failure != nil || l.known[own])
	return isKnown || slices.ContainsFunc(f.check.Explanations(), isKnownIn)
}

func (l *ledger) noteLiveResult(f *finding) {
	if f.failure.Is(session.ChangedResult) {
		l.liveResults = ordered.Add(l.liveResults, f.failure.Method)
	}
}

// add enters a confirmed finding, with the others that its entries show.
func (l *ledger) add(f *finding, v *Violation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.accountsFor(f) || l.isDecidedLocked() { // another job was faster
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

func (l *ledger) addViolation(v *Violation) {
	l.violations = append(l.violations, v)
	l.options.Found(v)
}

// addFieldDiff enters a confirmed difference in memory. It announces each new field, since the search goes on.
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

// addDenied enters a finding that may be the sandbox's fault.
func (l *ledger) addDenied(f *finding, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.known[f.key()], l.known[f.keyIn(f.check.Name)] = true, true
	if policy.Classify(policy.Observation{Subject: policy.Denied, Facts: f.facts()}) == policy.Undecided {
		l.undecidedReasons = ordered.Add(l.undecidedReasons, reason)
	}
}

// addUnconfirmed enters a finding that has not recurred.
func (l *ledger) addUnconfirmed(f *finding, headline string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	// One disturbance may show in several shapes, and in the last snapshot.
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

// whyUndecided returns the reason for a finding with that severity.
func (l *ledger) whyUndecided(f *finding) string {
	if f.failure != nil {
		return l.program.OwnStoreClause(f.failure.Op)
	}
	return fmt.Sprintf("the package variable %s differs after Restore: save it in snapshots, or name it in "+
		"//lockstep:local", variableOf(f.differences[0]))
}
