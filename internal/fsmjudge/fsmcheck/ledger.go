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

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/faultpool"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/policy"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/walk"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
)

const (
	// maxViolations ends a search that keeps going.
	maxViolations = 32
	// maxUnconfirmed is how often a difference in one area is investigated in vain. Each time costs several processes.
	maxUnconfirmed = 5
)

// ledger is what the jobs of a search share: the logs, the findings so far, and the counts for the verdict.
type ledger struct {
	program *fsmprogram.Program
	options Options
	output  io.Writer
	began   time.Time
	// searches is set unless only the given logs are judged.
	searches bool
	// needsIsolation is set once a job has found that machines cannot share a process.
	needsIsolation atomic.Bool
	// fixtures is set by probeFixtures.
	fixtures session.Fixtures

	frontier *walk.Frontier
	faults   *faultpool.Pool

	// running is locked for reading during each job. It guards the logs, which only Options.Recording changes.
	running         sync.RWMutex
	inputs          *fsmlog.Inputs
	mixer           *fsmlog.Mixer
	awaitsRecording bool

	mu sync.Mutex
	accounts
	// givenDelay is when Options.Recording has delivered, and givenTime when a given log last ran.
	givenDelay, givenTime time.Duration
	// endedBeforeGiven counts the logs that had ended at givenDelay.
	endedBeforeGiven int
	// quickestChecks is the least time in which a log has met all checks.
	quickestChecks time.Duration
	// lostGiven and cutGiven count the given logs that were lost, and that the end of the search has cut short.
	lostGiven, cutGiven int
	// lostGenerated counts the generated logs that were lost. Stats.Lost does not. judgedWalks counts the others.
	lostGenerated, judgedWalks int
	// faultHangs counts the calls that have hung after a kill.
	faultHangs int

	races raceQueue

	// seeds are the commands that may grow a large state.
	seeds    []seed
	hasGrown bool
	// earlierTries counts the runs of earlierSuccess for each place of a panic.
	earlierTries map[string]int
	// liveResults has the methods whose results are known to change.
	liveResults []string

	// known has the keys of the findings that need no further report, and accepted those that a directive covers.
	known, accepted map[defectKey]bool
	reports         []*report
	table           table
	// tableTime is the time that all jobs have taken to confirm and shrink its rows.
	tableTime time.Duration
	// sought is for maySeek.
	sought map[defectKey]int
	// unconfirmed counts the findings of each check and area that have not recurred.
	unconfirmed          map[defectKey]int
	violations, warnings []*Violation
	reasons, caveats     []string
	// minorCaveats is Result.MinorCaveats.
	minorCaveats []string
	// abandonments has the reasons for which logs were abandoned, each with its first log.
	abandonments []string
	// unstable has the places whose differences did not recur.
	unstable []string

	stats Stats
	kinds []Kind
	coverage
	// changed is set once entries have changed something, and restored once a snapshot has been restored.
	changed, restored atomic.Bool
	// hasMixed is set once a log with new terms, gaps and changes of members has been judged.
	hasMixed     bool
	hasKeptState bool
	facts        protocol.Machine
	survey       image.Survey
	noise        []string
}

func newLedger(p *fsmprogram.Program, logs []fsmlog.Log, o Options, searches bool) *ledger {
	l := &ledger{program: p, options: o, began: time.Now(), frontier: walk.NewFrontier(p), known: map[defectKey]bool{},
		earlierTries: map[string]int{}, accepted: map[defectKey]bool{},
		unconfirmed: map[defectKey]int{}, output: &lockedWriter{next: cmp.Or(o.Output, io.Discard)}}
	l.sought = map[defectKey]int{}
	l.faults = faultpool.New(o.Seed)
	l.searches = searches
	l.reached = make([]bool, len(p.Blocks))
	l.inputs = &fsmlog.Inputs{}
	l.mixer = fsmlog.NewMixer(l.inputs, o.Steps)
	l.awaitsRecording = o.Recording != nil
	l.addLogs(logs)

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

func (l *ledger) caveat(text string) { l.update(func() { l.caveats = ordered.Add(l.caveats, text) }) }
func (l *ledger) undecided(text string) {
	l.update(func() { l.reasons = ordered.Add(l.reasons, text) })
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
	l.update(func() { l.minor(text) })
}

// minor marks a caveat as minor, and returns it. The caller holds the lock.
func (l *ledger) minor(text string) string {
	l.minorCaveats = ordered.Add(l.minorCaveats, text)
	return text
}

func (l *ledger) timeOfTable() (d time.Duration) {
	l.update(func() { d = l.tableTime })
	return d
}

// needsStory reports whether a finding in a log would begin a report or a row, and not only add to one.
func (l *ledger) needsStory(f *finding, log string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if isRow(f) {
		return !l.table.has(f.field.name)
	}
	return l.reportOfCause(f, log) == nil
}

// reportOfCause returns the report to which a finding in a log belongs, or nil. Each replayed file keeps its own. The
// caller holds the lock.
func (l *ledger) reportOfCause(f *finding, log string) *report {
	return ordered.Find(l.reports, func(r *report) bool { return (l.searches || r.Log.Name == log) && r.sharesCause(f) })
}

func (l *ledger) knows(key defectKey) (is bool) {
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

// unknown returns the findings that no earlier one accounts for.
func (l *ledger) unknown(findings []*finding) []*finding {
	l.mu.Lock()
	defer l.mu.Unlock()
	isGivenUp := func(f *finding) bool {
		return f.failure == nil && f.where != inReplies && l.unconfirmed[f.keyIn(f.check.Name)] >= maxUnconfirmed
	}
	return slices.DeleteFunc(findings, func(f *finding) bool { return isGivenUp(f) || l.accountsFor(f) })
}

func (l *ledger) accountsFor(f *finding) bool {
	if l.table.accountsFor(f) || l.followsAccepted(f) {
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
		l.reasons = ordered.Add(l.reasons, l.whyUndecided(f))
		fallthrough
	case policy.Warning:
		l.warnings = append(l.warnings, v)
	}
}

func (l *ledger) addViolation(v *Violation) {
	l.violations = append(l.violations, v)
	if l.options.Found != nil {
		l.options.Found(v)
	}
}

// addRow enters a confirmed difference in memory. It announces each new field, since the search goes on.
func (l *ledger) addRow(f *finding, example *Violation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.accountsFor(f) {
		return
	}

	if !l.table.has(f.field.name) && l.options.Found != nil {
		l.options.Found(example)
	}
	l.table = append(l.table, newTableEntry(f, example))
}

// addDenied enters a finding that may be the sandbox's fault.
func (l *ledger) addDenied(f *finding, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.known[f.key()], l.known[f.keyIn(f.check.Name)] = true, true
	if policy.Classify(policy.Observation{Subject: policy.Denied, Facts: f.facts()}) == policy.Undecided {
		l.reasons = ordered.Add(l.reasons, reason)
	}
}

// addUnconfirmed enters a finding that has not recurred.
func (l *ledger) addUnconfirmed(f *finding, headline string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	// One disturbance may show in several shapes, and in the last snapshot.
	isCounted := func(g *finding) bool {
		return g.keyIn("") == f.keyIn("") && !g.isAccepted && !l.table.has(g.field.name)
	}
	if !slices.ContainsFunc(f.suspects, isCounted) {
		l.unconfirmed[f.keyIn(f.check.Name)]++
	}

	facts := f.facts()
	facts[policy.Frequent] = l.unconfirmed[f.keyIn(f.check.Name)] == maxUnconfirmed
	if policy.Classify(policy.Observation{Subject: policy.Unconfirmed, Facts: facts}) == policy.Undecided {
		l.reasons = ordered.Add(l.reasons, "this was seen, but did not recur: "+headline)
	} else {
		l.unstable = ordered.Add(l.unstable, f.area)
	}
}

func (l *ledger) addAbandoned(j job, a *abandonment) {
	l.frontier.Release(j.proposal, nil)
	l.mu.Lock()
	defer l.mu.Unlock()

	// The server may never send what has ended a generated log, so that does not make the search undecided.
	isExpected := j.proposal.IsFailure && l.frontier.HasWaypoints()
	if j.generates && (l.stats.Judged > 0 || len(l.inputs.Given) > 0 || l.awaitsRecording || isExpected) {
		if !isExpected { // the generator avoids that cause already
			l.lostGenerated++
		}
		l.caveats = ordered.Add(l.caveats, "some generated logs could not be judged: "+a.reason)
		return
	}

	l.stats.Lost++
	if j.isGiven {
		l.lostGiven++
	}
	if key := (defectKey{check: "abandoned", area: a.reason}); !l.known[key] {
		l.known[key] = true
		l.abandonments = append(l.abandonments, fmt.Sprintf("%s, in %s", a.reason, j.name))
	}
	if a.entry != nil && !j.generates {
		l.mixer.AvoidLoss(j.scripts[0], *a.entry)
	}
	l.reportProgress()
}

// hasNewKind reports whether a kind of command has first succeeded in a run.
func (l *ledger) hasNewKind(s script, run *result) (has bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, e := range s.Entries {
		isNew := func(k int) bool { return l.kinds[k].Succeeded == 0 && !run.Replies[i].IsRejected }
		has = has || slices.ContainsFunc(l.program.KindsOf(e, run.Replies[i].Kinds), isNew)
	}
	return has
}

// finish counts a log that has met its checks. run is its plain run, or nil if it had no command that could be applied.
func (l *ledger) finish(j job, s script, run *result) {
	isLost := run == nil
	l.update(func() {
		for _, d := range j.dropped {
			l.countEntry(d.entry, session.Reply{Kinds: d.kinds, IsRejected: true})
		}
		// A walk may propose a log for its panic alone.
		isLost = isLost && !l.isDecidedLocked() && (!j.generates || l.stats.Judged == 0 && !l.frontier.HasWaypoints())
	})
	if isLost {
		l.addAbandoned(j, &abandonment{reason: "Apply failed at too many entries"})
	} else if run == nil {
		l.frontier.Release(j.proposal, nil)
	}
	if run == nil {
		return
	}

	l.settle(j, s, run)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stats.Judged++
	if j.generates {
		l.judgedWalks++
	}
	l.hasMixed = l.hasMixed || !j.isGiven
	l.addSeeds(j, s, run)
	if run.Denied != "" {
		l.caveats = ordered.Add(l.caveats, "the sandbox did not let the machine "+run.Denied)
	}

	for i, e := range s.Entries {
		reply := run.Replies[i]
		l.countEntry(e, reply)
		if reply.IsRejected && reply.Denied != "" && !e.IsConfiguration() && !(j.generates && l.inputs.HasGenerated(s)) {
			l.reasons = ordered.Add(l.reasons, "an entry failed"+deniedClause(reply.Denied))
		}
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
func (l *ledger) addFacts(b *baseline) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b.facts.Type != "" {
		l.facts = b.facts
	}
	mergeSurvey(&l.survey, b.survey)
	l.hasKeptState = l.hasKeptState || b.hasKeptState
	for _, path := range slices.Concat(b.noise.paths, b.noise.kinds) {
		l.noise = ordered.Add(l.noise, PathText(path))
	}
}
