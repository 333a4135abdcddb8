package fsmcheck

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

const (
	// maxViolations ends a search that keeps going.
	maxViolations = 32
	// maxUnconfirmed is how often a difference in one area is pursued in vain. Each time costs several processes.
	maxUnconfirmed = 5
)

// ledger is what the jobs of a search share: the logs, the findings so far, and the counts for the verdict.
type ledger struct {
	program *Program
	options Options
	output  io.Writer
	began   time.Time
	// searches is set unless only the given logs are judged.
	searches bool
	// recorded has the data of the commands that are not generated. It never changes.
	recorded map[string]bool
	// needsIsolation is set once a job has found that machines cannot share a process.
	needsIsolation atomic.Bool

	mu    sync.Mutex
	given []Log
	mixer mixer
	// jobs and steps count the logs and commands that were handed out. givenTime is when a given log last ran.
	jobs      int
	steps     uint64
	givenTime time.Duration
	// lostGiven and cutGiven count the given logs that were lost, and that the end of the search has cut short.
	lostGiven, cutGiven int
	// lostGenerated counts the generated logs that were lost. Stats.Lost does not.
	lostGenerated int

	// seeds are the commands that may grow a large state, with their numbers by kind.
	seeds       []seed
	seedsOfKind map[string]int
	hasGrown    bool
	// earlierTries counts the runs of earlierSuccess for each place of a panic.
	earlierTries map[string]int
	knownLenders []string

	// known has the keys of the findings that need no further report.
	known map[string]bool
	// unconfirmed counts the findings of each check and area that have not recurred.
	unconfirmed          map[string]int
	violations, warnings []*Violation
	lone                 []*loneValue
	reasons, caveats     []string
	// losses has the reasons for which logs were lost, and unstable the places whose differences did not recur.
	losses, unstable []string

	stats Stats
	kinds []Kind
	// changed is set once entries have changed something, and restored once a snapshot has been restored.
	changed, restored bool
	// hasMixed is set once a log with new terms, gaps and changes of members has been judged.
	hasMixed     bool
	hasKeptState bool
	facts        protocol.Machine
	survey       image.Survey
	own          []string
}

// loneValue is a number, a flag or a time that has differed.
type loneValue struct {
	area string
	// field is its name for a directive, or "".
	field   string
	causes  []string
	names   []accept.Finding
	example *Violation
}

func newLedger(p *Program, logs []Log, o Options, searches bool) *ledger {
	l := &ledger{program: p, options: o, began: time.Now(), given: byNovelty(logs), known: map[string]bool{},
		seedsOfKind: map[string]int{}, earlierTries: map[string]int{},
		unconfirmed: map[string]int{}, output: &lockedWriter{next: cmp.Or(o.Output, io.Discard)}}
	l.searches = searches
	l.recorded = recordedData(logs)
	if o.Supplements { // the module's search knows best which logs matter
		l.given = slices.DeleteFunc(slices.Clone(logs), Log.lacksCommands)
	}
	for i := range l.given {
		if l.given[i].Clock.IsZero() {
			l.given[i].Clock = l.began.Round(0)
		}
	}

	l.stats.Given = len(l.given)
	if searches {
		l.mixer = mixer{logs: l.given, avoided: map[string]bool{}, maxLength: longestMix}
	}
	for _, name := range p.Kinds {
		l.kinds = append(l.kinds, Kind{Name: name})
	}
	return l
}

type lockedWriter struct {
	mu   sync.Mutex
	next io.Writer
}

func (w *lockedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.next.Write(p)
}

func (l *ledger) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
}

func (l *ledger) caveat(text string)    { l.update(func() { l.caveats = appendNew(l.caveats, text) }) }
func (l *ledger) undecided(text string) { l.update(func() { l.reasons = appendNew(l.reasons, text) }) }
func (l *ledger) noteChange()           { l.update(func() { l.changed = true }) }
func (l *ledger) noteRestore()          { l.update(func() { l.restored = true }) }

func (l *ledger) hasChange() (has bool) {
	l.update(func() { has = l.changed })
	return has
}

func (l *ledger) hasLone() (has bool) {
	l.update(func() { has = len(l.lone) > 0 })
	return has
}

func (l *ledger) knows(key string) (is bool) {
	l.update(func() { is = l.known[key] })
	return is
}

// isDecided reports whether the search has found all the violations that it is to.
func (l *ledger) isDecided() (is bool) {
	l.update(func() { is = l.isDecidedLocked() })
	return is
}

func (l *ledger) isDecidedLocked() bool {
	return len(l.violations) > 0 && !l.options.KeepGoing || len(l.violations) >= maxViolations
}

// key identifies the defect of a finding: the line that reads a source, or else the check and the area. A failure is
// the same defect in any check.
func (f *finding) key() string {
	switch {
	case f.class == violation && f.trial.site.Line != "":
		return siteKey(f.trial.site)
	case f.failure != nil && f.trial.site.Source == 0:
		return f.keyIn("failure")
	}
	return f.keyIn(f.trial.name)
}

// keyIn returns the key that the area of f has in a check. A lone value or a warning must not hide a violation in the
// same field, so the class is part of it.
func (f *finding) keyIn(check string) string {
	return [...]string{violation: "", lone: "lone ", warning: "warning ", lostVariable: "lost "}[f.class] +
		check + ": " + f.area
}

// unknown returns the findings that no earlier one accounts for.
func (l *ledger) unknown(findings []*finding) []*finding {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(findings, func(f *finding) bool {
		isGivenUp := f.failure == nil && f.where != inAnswers && l.unconfirmed[f.keyIn(f.trial.name)] >= maxUnconfirmed
		return isGivenUp || l.accountsFor(f)
	})
}

func (l *ledger) accountsFor(f *finding) bool {
	// What differs without any variation differs in each trial.
	checks := []string{repeatCheck.name, lateWriteCheck.name}
	for _, w := range f.trial.sameAs {
		checks = append(checks, w.name)
	}

	// A time from the clock has the local zone too.
	if f.trial.name == protocol.TimeZone.String() {
		checks = append(checks, protocol.Clock.String())
	}

	if f.trial == failedCloseTrial || f.trial == failedSnapshotTrial {
		checks = append(checks, failedCloseTrial.name, failedSnapshotTrial.name)
	}
	if f.trial == leaderZoneTrial && l.known[leaderTrial.name+": "+f.area] {
		return true
	}

	// A batch has one clock, so a field that depends on a source also depends on batches.
	// Likewise, a Restore that reads a source differs from the original.
	for _, source := range protocol.Sources {
		if f.trial.name == batchCheck.name || f.trial == recoveryTrial {
			checks = append(checks, source.String())
		} else if f.trial.problem == Snapshots {
			checks = append(checks, restoreTwinName(source))
		}
	}

	if f.trial.name == batchCheck.name && l.knowsCollectionOf(f) {
		return true
	}
	return l.known[f.key()] || slices.ContainsFunc(checks, func(name string) bool { return l.known[f.keyIn(name)] })
}

// knowsCollectionOf reports whether the check of f has reported a collection in which its area lies, or a part of its
// area. One wrong batch may lose an element in one log, and only change it in another.
func (l *ledger) knowsCollectionOf(f *finding) bool {
	own := f.keyIn(f.trial.name)
	return slices.ContainsFunc(slices.Concat(l.violations, l.warnings), func(v *Violation) bool {
		return strings.HasPrefix(v.Key, own+"[*]") || strings.HasPrefix(own, v.Key+"[*]")
	})
}

// add enters a confirmed finding, with the others that its entries show.
func (l *ledger) add(f *finding, v *Violation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.accountsFor(f) || l.isDecidedLocked() { // another job was faster
		return
	}

	for _, one := range append([]*finding{f}, f.beside...) {
		if one.class == lone {
			l.addLone(one, v)
		}
		l.known[one.key()], l.known[one.keyIn(f.trial.name)] = true, true
	}
	l.noteLender(f)

	switch f.class {
	case violation:
		l.addViolation(v)
	case lostVariable:
		l.reasons = appendNew(l.reasons, fmt.Sprintf("the package variable %s differs after Restore: save it in "+
			"snapshots, or name it in //lockstep:local", variableOf(f.differences[0])))
		fallthrough
	case warning:
		l.warnings = append(l.warnings, v)
	}
}

func (l *ledger) addViolation(v *Violation) {
	l.violations = append(l.violations, v)
	if l.options.Found != nil {
		l.options.Found(v)
	}
}

func (l *ledger) addLone(f *finding, example *Violation) {
	i := slices.IndexFunc(l.lone, func(v *loneValue) bool { return v.area == f.area })
	if i < 0 {
		i = len(l.lone)
		l.lone = append(l.lone, &loneValue{area: f.area, field: f.differences[0].Field, example: example})
	}
	l.lone[i].causes = appendNew(l.lone[i].causes, f.trial.effect())
	l.lone[i].names = appendNew(l.lone[i].names, f.name())
}

// addDenied enters a finding that may be the sandbox's fault.
func (l *ledger) addDenied(f *finding, headline string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.known[f.key()] = true
	if f.class != warning || f.failure != nil && !f.trial.note && f.failure.method != closeMethod {
		l.reasons = appendNew(l.reasons, headline+deniedClause(f.denial()))
	}
}

// addUnconfirmed enters a finding that has not recurred. A goroutine of a correct server can cause that in memory, and
// the time of a file in the bytes of a snapshot. Anywhere else it may be a rare defect.
func (l *ledger) addUnconfirmed(f *finding, headline string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unconfirmed[f.keyIn(f.trial.name)]++
	isStored := slices.ContainsFunc(f.differences, func(d image.Difference) bool { return d.Stored })
	isShown := f.failure != nil || f.where == inAnswers || f.where == inSnapshot || isStored
	isFrequent := l.unconfirmed[f.keyIn(f.trial.name)] == maxUnconfirmed // it will not be compared any more
	if f.class == violation && (isShown || isFrequent) {
		l.reasons = appendNew(l.reasons, "this was seen, but did not recur: "+headline)
	} else {
		l.unstable = appendNew(l.unstable, f.area)
	}
}

func (l *ledger) addLoss(j job, lost *loss) {
	l.mu.Lock()
	defer l.mu.Unlock()

	// The server may never send what has ended a generated log, so that does not make the search undecided.
	if j.generates && l.stats.Judged > 0 {
		l.lostGenerated++
		l.caveats = appendNew(l.caveats, "some generated logs could not be judged: "+lost.reason)
		return
	}

	l.stats.Lost++
	if j.isGiven {
		l.lostGiven++
	}
	if !slices.ContainsFunc(l.losses, func(known string) bool { return strings.HasPrefix(known, lost.reason) }) {
		l.losses = append(l.losses, fmt.Sprintf("%s, in %s", lost.reason, j.name))
	}
	if lost.entry != nil && l.mixer.avoided != nil && !l.isGeneratorsLoss(j, lost.entry) {
		l.mixer.avoid(j.scripts[0], lost.entry)
	}
	l.reportProgress()
}

// kindsOf returns the kinds of a command in a run.
func (l *ledger) kindsOf(e entry, run *result) []int {
	kinds := run.applied[e.index].kinds
	if l.program.KindOf != nil {
		kinds = []int{l.program.KindOf(e.data)}
	}
	return slices.DeleteFunc(slices.Clone(kinds), func(k int) bool { return k < 0 || k >= len(l.kinds) || e.membership })
}

// hasNewKind reports whether a kind of command has first succeeded in a run.
func (l *ledger) hasNewKind(s script, run *result) (has bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range s.entries {
		isNew := func(k int) bool { return l.kinds[k].Succeeded == 0 && !run.applied[e.index].failed }
		has = has || slices.ContainsFunc(l.kindsOf(e, run), isNew)
	}
	return has
}

// finish counts a log that has met all trials. run is its plain run, or nil if it had no command that could be applied.
func (l *ledger) finish(j job, s script, run *result) {
	if run == nil {
		if !l.isDecided() {
			l.addLoss(j, &loss{reason: "Apply failed at too many entries"})
		}
		return
	}

	isNew := l.hasNewKind(s, run)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stats.Judged++
	l.hasMixed = l.hasMixed || !j.isGiven
	l.addSeeds(j, s, run)
	if run.denied != "" {
		l.caveats = appendNew(l.caveats, "the sandbox did not let the machine "+run.denied)
	}

	for _, e := range s.entries {
		if e.membership {
			continue
		}
		succeeded := uint64(1)
		if a := run.applied[e.index]; a.failed {
			succeeded = 0
			if a.denied != "" {
				l.reasons = appendNew(l.reasons, "an entry failed"+deniedClause(a.denied))
			}
		}

		l.stats.Entries++
		l.stats.Succeeded += succeeded
		for _, k := range l.kindsOf(e, run) {
			l.kinds[k].Applied++
			l.kinds[k].Succeeded += succeeded
		}
	}

	if isNew && !j.isGiven && l.options.Keep != nil && !l.hasGenerated(s) { // a file would pass for recorded
		log := logOf(s, j.clock)
		log.Name, log.Places = j.name, nil
		l.options.Keep(log)
	}
	l.reportProgress()
}

func (l *ledger) reportProgress() {
	l.stats.Elapsed = time.Since(l.began)
	if l.options.Progress != nil {
		l.options.Progress(l.stats)
	}
}

// addFacts enters what a job has learned of the machine.
func (l *ledger) addFacts(rn *runner) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if rn.facts.Type != "" {
		l.facts = rn.facts
	}
	mergeSurvey(&l.survey, rn.survey)
	l.hasKeptState = l.hasKeptState || rn.hasKeptState
	for _, path := range slices.Concat(rn.own.paths, rn.own.kinds) {
		l.own = appendNew(l.own, PathText(path))
	}
}
