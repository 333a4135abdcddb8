package fsmcheck

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/walk"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// versionPair is a worker of an Upgrade, with a runner for each version. It takes one log of the old version after
// another, appends entries that follow the upgrade, and runs a trial (upgrade_trial.go) on the resulting script.
type versionPair struct {
	search *upgradeSearch
	// These three are the search's.
	options *Options
	inputs  *fsmlog.Inputs
	ledger  *upgradeLedger

	old, new *version
	// noise has the places in which a version differs from itself in the current script. They are not compared.
	noise map[noisyPlace]bool
	// constantTexts has the values that an old machine holds without any entry. Losing one of them loses no data.
	constantTexts map[string]bool
	// skipsNewEntries is set once the old version has hung at an entry that follows the upgrade.
	skipsNewEntries bool
	// emptyDiskDiffs has the differences that a start on the old disk leaves without any entry. It is nil until it is
	// needed.
	emptyDiskDiffs *[]image.Difference
}

// version runs the machines of one of the two programs.
type version struct {
	*runner
	narrator
	// name is "old" or "new".
	name string
	// emptyStateDiffs has the differences that this version sees between the two versions' snapshots of an empty state,
	// such as the number of the format.
	emptyStateDiffs []image.Difference
}

func (p *versionPair) both() []*version { return []*version{p.old, p.new} }

// work learns what new machines of both versions look like, and then judges logs until the search has no more.
func (p *versionPair) work() error {
	for _, v := range p.both() {
		defer v.close()
		if err := v.learnBaseline(); err != nil {
			return p.search.errorUnlessDenied(v.abandoned, fmt.Errorf("the %s version: %w", v.name, err))
		}
	}
	p.shareBootstrap()
	p.learnEmptyStateDiffs()
	p.search.learnValidOnce.Do(p.learnValid)
	return p.search.eachJob(p.old.ctx, p.judgeLog)
}

// abandoned returns the reason for which the current log cannot be judged, or nil.
func (p *versionPair) abandoned() *abandonment { return cmp.Or(p.old.abandoned, p.new.abandoned) }

func (p *versionPair) clearAbandoned() {
	p.old.clearAbandoned()
	p.new.clearAbandoned()
}

// judgeLog judges upgrades at some positions of a log of the old version, and records the outcome in the search.
func (p *versionPair) judgeLog(j job) error {
	p.old.startJob(j)

	// The job of a generated log has no entries until walks have proposed some.
	random := j.runRandom(p.options.Seed)
	if j.isGenerated() {
		if p.old.explorer == nil {
			p.old.ensureExplorer(false).Preview = p.preview
		}
		if err := p.search.generated.propose(p.old.runner, p.old.explorer, random); err != nil {
			return err
		}
		defer p.old.explorer.AddCredit(time.Now())
		j = p.old.job
		j.scripts = upgradesIn(j, random)
	}
	p.new.startJob(j)
	if p.options.isReplay {
		j.scripts = j.scripts[:1]
	}

	// Only the first script decides whether the log counts as judged or lost. It has the most entries before the
	// upgrade.
	x := p.judgeScript(p.withNewEntries(j.scripts[0], random))
	for _, s := range j.scripts[1:] {
		if p.abandoned() == nil && !p.ledger.isDecided() && !p.search.isOutOfTime(j) {
			p.judgeScript(p.withNewEntries(s, random))
			p.clearAbandoned()
		}
	}

	switch a := p.abandoned(); {
	case a == nil:
		j.depth = walk.AllChecks
		p.search.recordJudgedLog(j, x.oldLog(), x.oldRun)
	case a.err != nil:
		return a.err
	default:
		p.search.recordLostLog(j, a)
	}
	return nil
}

// upgradesIn returns the scripts of a generated log. The upgrade is at a script's SnapshotAt, and only the entries
// before it are compared between the versions. So every other log has its upgrade at the very end.
func upgradesIn(j job, random *rand.Rand) []script {
	switch p := j.proposal; {
	case p.HasClaims(): // the log reaches new code, which should also run after an old snapshot
		return j.scripts
	case j.number%2 == 0:
		return []script{fsmlog.SnapshotAt(p.Entries, len(p.Entries), random)}
	}
	return j.scripts[:1]
}

// judgeScript runs the trial of a script, reports its mismatches, and then tries starts on the old version's disk.
func (p *versionPair) judgeScript(s script) *upgradeTrial {
	p.noise = map[noisyPlace]bool{}
	x := p.runTrial(s)
	if p.abandoned() == nil && p.isolateIfShared() {
		x = p.runTrial(s)
	}

	for {
		// Mismatches that were found before the log was abandoned still count, and confirming them needs further runs.
		a, noise := p.abandoned(), len(p.noise)
		p.clearAbandoned()
		p.reportAll(x.found)
		if a != nil {
			p.old.abandon(a)
		}

		// Reporting may have found that a mismatch was only noise. That mismatch may have ended the trial early, so the
		// trial runs again.
		if len(p.noise) == noise || p.abandoned() != nil || p.ledger.isDecided() {
			p.tryOldDisks(x)
			return x
		}
		x = p.runTrial(s)
	}
}

// learnValid applies the given logs on the old version, to learn which commands it accepts. That must be known early,
// since one test may show the refusal of a command, and another its success. A slow machine stops after a share of the
// search, and learns of the other logs as they are judged.
func (p *versionPair) learnValid() {
	const share = 0.2
	for _, log := range p.inputs.Given {
		var spent float64
		p.search.update(func() { spent = p.search.schedule.Spent(time.Now()) })
		if p.options.isReplay || spent > share {
			return
		}
		s := script{Entries: fsmlog.EntriesOf(log)}
		p.old.job.clock = log.Clock
		p.search.learnValid(s.Entries, p.old.play(s, check.Uninterrupted))
		p.clearAbandoned()
	}
}

// isolateIfShared gives each machine of a version its own process if they leave state in a shared one. It reports
// whether it has done so.
func (p *versionPair) isolateIfShared() (found bool) {
	for _, v := range p.both() {
		found = v.isolateIfSharing() || found
		v.clearAbandoned()
	}
	return found
}

// withNewEntries returns s with further commands of both versions, to follow the upgrade. Old commands read the data
// that the snapshot has brought, and new commands write the data that it lacks.
func (p *versionPair) withNewEntries(s script, random *rand.Rand) script {
	us := p.search
	if us.options.isReplay {
		return s
	}

	// Each log of the new version's tests follows one upgrade as a whole. After that, new commands are generated, or
	// taken from pieces of those logs.
	var commands []fsmlog.Entry
	us.update(func() {
		if us.usedNewLogs < len(us.newer.inputs.Given) {
			commands = slices.Clone(us.newer.inputs.Given[us.usedNewLogs].Entries)
			us.usedNewLogs++
		}
	})
	generates := commands == nil && p.new.program.CanGenerate() && (len(p.new.inputs.Given) == 0 || random.IntN(2) == 0)
	if commands == nil && !generates {
		commands = us.newer.mixer.Pieces(fsmlog.LongestPiece, random)
	}
	commands = append(commands, us.mixer.Pieces(fsmlog.LongestPiece, random)...)
	commands = slices.DeleteFunc(commands, func(e fsmlog.Entry) bool { return e.IsConfiguration })
	s.Entries = slices.Concat(s.Entries, fsmlog.Continued(s.Entries, commands, p.old.job.clock.UTC(), random))

	if generates {
		// The walk ends at a failure, which may come before it has added any entry.
		entries := p.new.ensureExplorer(false).Extended(walk.TimedLog{Entries: s.Entries, Clock: p.old.job.clock},
			random)
		if len(entries) > len(s.Entries) {
			s.Entries = entries
		}
		p.clearAbandoned()
	}
	return s
}

// executeTolerant is like execute, but a crash or a hang is an ordinary failure, and does not abandon the log. The
// caller has the other version to decide whose fault the failure is.
func (v *version) executeTolerant(how settings, ops check.Ops) *runResult {
	hasEnded := func(r *runResult) bool {
		return r.failure.HasEnded() && r.failure.Op != protocol.Capture && r.failure.Op != protocol.AtRest
	}

	v.entriesKnownGood = true
	r := v.execute(how, ops...)

	// Repeat the run in new processes: earlier machines may be to blame, and a request with several entries does not
	// show which entry was fatal.
	if !v.isolated && (hasEnded(r) || v.abandoned.is(sharedProcessCrashed)) {
		v.clearAbandoned()
		v.inNewProcesses(func() { r = v.execute(how, ops...) })
	}
	if hasEnded(r) {
		v.clearAbandoned()
	}
	return r
}

// kindOf names the kind of a command.
func (v *version) kindOf(e entry, reply session.Reply) string {
	if kinds := v.program.KindsOf(e, reply.Kinds); len(kinds) > 0 {
		return v.program.Kinds[kinds[0]]
	}
	return "Apply"
}
