package fsmcheck

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Upgrade is the older version of a machine. It exchanges only logs, snapshots and its folder with the newer one.
type Upgrade struct {
	Old *fsmprogram.Program
	// OldLogs are those of the old version's tests.
	OldLogs []fsmlog.Log
	// SkipsTests is set if those tests were not run. Generated entries then count as they do beside tests.
	SkipsTests bool
	// FailOnRollback makes it a violation if the old version cannot go on from a snapshot of the new one.
	FailOnRollback bool
	// FailOnDifferences makes violations of the findings with IsUpgradeDifference.
	FailOnDifferences bool
}

// Search is like the function Search, but runs only the checks between the versions. newLogs has entries that may
// follow the upgrade. The Kinds and Stats of the result are those of the old version's logs.
func (u *Upgrade) Search(ctx context.Context, newer *fsmprogram.Program, newLogs []fsmlog.Log, o Options) (*Result, error) {
	return u.newLedger(newer, newLogs, o, true).judgeAll(ctx)
}

// Replay judges the logs of violations again. The upgrade is at their Places.Snapshot.
func (u *Upgrade) Replay(ctx context.Context, newer *fsmprogram.Program, saved []fsmlog.Log, o Options) (*Result, error) {
	o.Steps, o.Duration = 0, 0
	replay := *u
	replay.OldLogs = saved
	return replay.newLedger(newer, nil, o, false).judgeAll(ctx)
}

// upgradeLedger is what the jobs of an Upgrade share. The old version's ledger hands out the logs, and has the findings.
// Its lock guards the other fields too.
type upgradeLedger struct {
	*ledger
	newer                             *ledger
	failOnRollback, failOnDifferences bool

	// valid has the data of the commands that the old version has accepted at least once.
	valid       map[string]bool
	learnsValid sync.Once
	// skipsTests is Upgrade.SkipsTests.
	skipsTests bool
	// usedNewLogs counts the given logs of the new version that have followed an upgrade.
	usedNewLogs int
	// refusedByOld has the kinds of the new entries that only the old version has refused.
	refusedByOld []string
	// dropped has the names in //lockstep:drop that have matched, and noisy the places in which one version has
	// differed from itself.
	dropped, noisy []string
	// changedEffects has the fields of the warnings by effectDiffers.
	changedEffects []string
	disks          diskTrials
}

func (u *Upgrade) newLedger(newer *fsmprogram.Program, newLogs []fsmlog.Log, o Options, searches bool) *upgradeLedger {
	o.Supplements = false
	o.Recording = nil
	o.Keep = nil // a corpus is of the new version
	l := &upgradeLedger{ledger: newLedger(u.Old, asGiven(u.OldLogs), o, searches), failOnRollback: u.FailOnRollback,
		newer: newLedger(newer, asGiven(newLogs), Options{Accepted: o.Accepted, NoCrashes: o.NoCrashes}, searches),
		valid: map[string]bool{}}
	l.failOnDifferences = u.FailOnDifferences
	l.disks = diskTrials{kinds: map[string]bool{}, kills: map[killClass]int{}}
	l.newer.output = l.output
	l.frontier.Changed = changedBlocks(u.Old, newer)
	l.newer.frontier.Changed = changedBlocks(newer, u.Old)
	l.hasGrown = true // so no job grows a large state
	l.skipsTests = u.SkipsTests
	return l
}

// asGiven gives places to the logs with generated entries, which would otherwise only be seeds for walks. They come
// from a module's search, and may be all that a version has.
func asGiven(logs []fsmlog.Log) []fsmlog.Log {
	logs = slices.Clone(logs)
	for i, log := range logs {
		if log.Places == nil && slices.ContainsFunc(log.Entries, func(e fsmlog.Entry) bool { return e.IsGenerated }) {
			logs[i].Places = &fsmlog.Places{Snapshot: len(log.Entries)}
		}
	}
	return logs
}

func (l *upgradeLedger) judgeAll(ctx context.Context) (*Result, error) {
	// The old version is last, since its ledger keeps the time.
	l.newer.probeFixtures(ctx, l.options.Scratch)
	l.probeFixtures(ctx, l.options.Scratch)

	if err := l.runJobs(ctx, slices.Concat(l.inputs.Given, l.newer.inputs.Given), func(ctx context.Context, job string) error {
		// The last element of the folder selects the constructor's random numbers, which both versions share.
		versionOf := func(name string, own *ledger) *version {
			rn := own.newRunner(ctx, filepath.Join(l.options.Scratch, name, job))
			rn.job.clock = l.began.Round(0)
			return &version{runner: rn, narrator: narrator{rn}, name: name}
		}
		p := &pair{ledger: l, old: versionOf("old", l.ledger), new: versionOf("new", l.newer)}
		return p.work()
	}); err != nil {
		return nil, err
	}
	return l.result(), nil
}

// result returns the verdict. All jobs have ended.
func (l *upgradeLedger) result() *Result {
	l.stats.Walked = l.frontier.Walked()
	l.stats.Elapsed = time.Since(l.began)
	r := &Result{Machine: l.newer.facts.Type, Violations: l.violations, Kinds: l.kinds, Stats: l.stats,
		Properties: slices.Concat(l.newer.facts.Invariants, l.newer.facts.AtRest),
		Undecided:  slices.Concat(l.reasons, l.newer.reasons, l.pendingWrites(), l.vacuity()), Caveats: l.allCaveats(),
		HasOnlyOldLogs: l.hasOnlyLogs()}

	// A warning may have come before the violation that has the same cause.
	r.Warnings = slices.DeleteFunc(l.warnings, func(w *Violation) bool { return l.violationOf(w.areas[0]) != nil })
	r.Notes = l.notes()
	return r
}

// notes returns Result.Notes.
func (l *upgradeLedger) notes() (notes []string) {
	if len(l.refusedByOld) > 0 {
		notes = append(notes, "the old version refuses or fails at some entries of the new one ("+listOf(l.refusedByOld)+
			"): propose them only once all nodes are upgraded")
	}
	if !l.searches || len(l.violations) > 0 {
		return notes
	}

	if l.disks.judged > 0 {
		notes = append(notes, fmt.Sprintf("the new version had %s on the old one's disk, with %s",
			display.Count(uint64(l.disks.judged), "start"), display.Count(uint64(l.stats.Kills), "kill")))
	}
	if n := l.frontier.UnreachedChanges(); n > 0 {
		notes = append(notes, "no old log reached "+display.Count(uint64(n), "statement")+
			" in or beside changed code: a longer search may")
	}
	return notes
}

// vacuity returns the reasons for which a pass would say too little.
func (l *upgradeLedger) vacuity() []string {
	reason := ""
	switch s := l.stats; {
	case len(l.violations) > 0, len(l.reasons) > 0 && s.Judged == 0:
		return nil
	case s.Given == 0 && !(l.searches && l.program.CanGenerate()):
		reason = "the old version has no entries: its tests apply none, and the format of its commands is unknown. " +
			"Add such a test to a checkout of it, and give that directory to --upgrade-from"
	case s.Lost > 0 && (s.Lost >= s.Judged || 2*l.lostGiven > s.Reached):
		reason = fmt.Sprintf("%d of %s could not be judged: %s", s.Lost,
			display.Count(uint64(s.Lost+s.Judged), "old log"), l.firstAbandonments())
	case 2*s.Reached < s.Given:
		reason = fmt.Sprintf("the search ended after %d of the old version's %s", s.Reached,
			display.Count(uint64(s.Given), "recorded log"))
	case l.changedEffects != nil:
		reason = "old entries leave other values in " + listOf(l.changedEffects) +
			", and no old snapshot shows whether they mean the same"
	case l.hasOnlyLogs() && l.failOnRollback:
		reason = "the old version writes no snapshots, so --fail-on rollback judged nothing"
	case l.failOnDifferences && l.disks.judged == 0 && l.disks.obstacle != "":
		reason = "no start on the old version's disk could be judged: " + l.disks.obstacle
	case !l.searches: // a saved log may change nothing once its defect is fixed or accepted
		return nil
	case len(l.valid) == 0:
		reason = "no entry succeeded on the old version"
	case s.Succeeded == 0:
		reason = "no entry succeeded on both versions"
	case !l.restored.Load() && !l.hasOnlyLogs():
		reason = "the new version restored no data from any old snapshot"
	case !l.changed.Load():
		reason = "the entries changed nothing that can be read in the old version"
	default:
		return nil
	}
	return []string{reason}
}

// allCaveats says what was skipped or guessed.
func (l *upgradeLedger) allCaveats() []string {
	caveats := ordered.Add(slices.Clone(l.caveats), slices.Concat(l.newer.caveats, l.newer.stateCaveats())...)
	add := func(applies bool, text string) {
		if applies {
			caveats = append(caveats, text)
		}
	}

	s := l.stats
	add(s.Lost > 0 && s.Lost < s.Judged,
		display.Count(uint64(s.Lost), "old log")+" could not be judged: "+l.firstAbandonments())
	add(l.hasOnlyLogs(), "the old version writes no snapshots, so no rollback was tried")
	add(len(l.survey.Pending) > 0,
		"the old version's database was not read while writes were pending in a "+listOf(l.survey.Pending))
	add(l.dropped != nil, "dropped by a directive: "+listOf(l.dropped))
	add(l.noisy != nil, "not always compared between the versions, since one differs from itself there: "+listOf(l.noisy))
	caveats = append(caveats, l.diskCaveats()...)
	if why := cmp.Or(l.program.Uncontrolled, l.newer.program.Uncontrolled); why != "" {
		caveats = append(caveats, "the versions had different clocks and random numbers: "+why)
	}
	if !l.searches || l.isDecidedLocked() || s.Judged == 0 {
		return caveats
	}

	var lacking, lackingLater []string
	for _, k := range l.kindsWithoutSuccess() {
		lacking = append(lacking, k.Name)
	}
	for _, k := range l.newer.kindsWithoutSuccess() {
		if !slices.Contains(lacking, k.Name) {
			lackingLater = append(lackingLater, k.Name)
		}
	}
	unused := s.Given - s.Reached + len(l.newer.inputs.Given) - l.usedNewLogs
	mostWereJudged := s.Lost < s.Judged // successes in the other logs are not counted
	add(mostWereJudged && lacking != nil, "never succeeded before the upgrade: "+listOf(lacking))
	add(mostWereJudged && lackingLater != nil, "never succeeded after the upgrade: "+listOf(lackingLater))
	suspects := uint64(l.frontier.Suspects())
	add(suspects > 0, "the search ended before it had judged "+display.Count(suspects, "generated log")+
		" in which the versions seemed to differ, or read the clock or random numbers")
	add(s.Given == 0, "all old entries were generated")
	add(unused > 0, fmt.Sprintf("%d of the recorded logs met no upgrade in time", unused))
	add(len(l.newer.inputs.Given) == 0 && !l.newer.program.CanGenerate(), "no entry of the new version followed the upgrade")
	return caveats
}

// isValid reports whether an old server is likely to propose a command. Tests also apply examples of invalid ones. A
// saved log does not say which are valid, but shrinking has left only those that its violation needs.
func (l *upgradeLedger) isValid(e entry) (is bool) {
	l.update(func() { is = l.valid[string(e.Data)] || !l.searches })
	return is
}

// learnValid enters the commands that have succeeded in a run of the old version.
func (l *upgradeLedger) learnValid(entries []entry, run *result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, e := range entries {
		if run.succeeded(i) && !e.IsConfiguration() {
			l.valid[string(e.Data)] = true
		}
	}
}

// countLater enters the kinds of command that have succeeded in a run after the upgrade.
func (l *upgradeLedger) countLater(s script, run *result) {
	l.newer.mu.Lock()
	defer l.newer.mu.Unlock()
	for i, e := range s.Entries {
		for _, k := range l.newer.program.KindsOf(e, run.Replies[i].Kinds) {
			if i >= s.Cut && !run.Replies[i].IsRejected {
				l.newer.kinds[k].Succeeded++
			}
		}
	}
}

// violationOf returns the reported violation with a cause, or nil. The caller holds the lock.
func (l *upgradeLedger) violationOf(cause string) *Violation {
	i := slices.IndexFunc(l.violations, func(v *Violation) bool { return slices.Contains(v.areas, cause) })
	if i < 0 {
		return nil
	}
	return l.violations[i]
}

// isOpen reports whether a mismatch still needs a report.
func (l *upgradeLedger) isOpen(m *mismatch) (is bool) {
	l.update(func() { is = l.isOpenLocked(m) })
	return is
}

func (l *upgradeLedger) isOpenLocked(m *mismatch) bool {
	// A rollback that fails the test must not hide a defect of the upgrade in the same field.
	v := cmp.Or(l.violationOf(m.cause), l.violationOf(m.alias))
	isExplained := v != nil && (v.Problem == fsmlog.Upgrades || !m.failsUpgrade()) ||
		m.isUnusual && slices.Contains(l.changedEffects, m.subject)
	return !l.isDecidedLocked() && !l.known[m.key()] && !isExplained
}

// add enters a confirmed mismatch, with the others that its report shows.
func (l *upgradeLedger) add(all []*mismatch, v *Violation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isOpenLocked(all[0]) { // another job was faster
		return
	}

	for _, m := range all {
		l.known[m.key()] = true
		if m.changesEffect() {
			l.changedEffects = ordered.Add(l.changedEffects, m.subject)
		}
	}
	if all[0].isViolation() {
		l.addViolation(v)
	} else {
		l.warnings = append(l.warnings, v)
	}
}

// giveUp enters a mismatch that cannot be reported. A possible violation makes the search undecided.
func (l *upgradeLedger) giveUp(m *mismatch, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unconfirmed[m.key()]++
	if l.unconfirmed[m.key()] == 1 && (m.isViolation() || m.changesEffect()) {
		l.reasons = ordered.Add(l.reasons, reason)
	} else if l.unconfirmed[m.key()] == 1 && m.isDifference {
		l.caveats = ordered.Add(l.caveats, reason)
	}
	if l.unconfirmed[m.key()] == maxUnconfirmed {
		l.known[m.key()] = true
	}
}
