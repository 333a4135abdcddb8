package fsmcheck

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/walk"
)

// A search has three sources of logs: the given ones, mixes of those, and walks. It begins with given logs, so that a
// defect that they show is likely told with them, and then the sources take turns. The given logs may use the whole
// budget, and walks get half of it in any case. After a module's search there are no walks, and given logs and mixes
// alternate: only mixes have new terms.

const (
	// firstMixes is the number of mixes that have the share of the given logs, unless both take a third of the search.
	firstMixes = 24
	// leastGenerated is the share of the budget that walks and their logs get, if need be on top of it.
	leastGenerated = 0.5
	// mixShare is about that of mixes, beside walks.
	mixShare = 0.1
	// maxLostGenerated is the number of lost ones after which they become rare. Each hang may take many seconds.
	maxLostGenerated = 3
)

// account is what a source of logs has used.
type account struct {
	logs  int
	steps uint64
	// running counts its current jobs. elapsed is the sum of all jobs' times until that number last changed.
	running int
	elapsed time.Duration
	changed time.Time
}

func (a *account) time() time.Duration {
	return a.elapsed + time.Duration(a.running)*time.Since(a.changed)
}

func (a *account) addRunning(n int) {
	a.elapsed, a.changed = a.time(), time.Now()
	a.running += n
}

// accounts has those of a search.
type accounts struct{ ofGiven, mixed, generated, grown, faulted account }

func (all *accounts) accountOf(j job) *account {
	switch {
	case j.isGiven:
		return &all.ofGiven
	case j.generates:
		return &all.generated
	case j.seeds != nil:
		return &all.grown
	case j.injectsFaults:
		return &all.faulted
	}
	return &all.mixed
}

func (all *accounts) steps() uint64 { return all.ofGiven.steps + all.mixed.steps + all.generated.steps }

// timeOf returns the time by which an account has advanced the search.
func (l *ledger) timeOf(a *account) time.Duration {
	return a.time() / time.Duration(max(1, l.options.Jobs))
}

// shareOf returns the part of the budget that an account has used. With Options.Steps, it does not ask the clock. A
// search without any limit shares its time as one of a day would.
func (l *ledger) shareOf(a *account) float64 {
	if l.options.Steps > 0 {
		return float64(a.steps) / float64(l.options.Steps)
	}
	return float64(l.timeOf(a)) / float64(cmp.Or(l.options.Duration, 24*time.Hour))
}

// nextJob returns the next log to judge, unless the search is over. endJob must follow.
func (l *ledger) nextJob() (j job, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if j, ok = l.chooseJob(); ok {
		a := l.accountOf(j)
		a.logs++
		a.steps += j.cost()
		a.addRunning(1)
	}
	return j, ok
}

func (l *ledger) endJob(j job) { l.update(func() { l.accountOf(j).addRunning(-1) }) }

func (l *ledger) chooseJob() (j job, ok bool) {
	number := l.ofGiven.logs + l.mixed.logs
	isGiven := l.stats.Reached < len(l.inputs.Given) && (!l.options.Supplements || !l.searches || number%2 == 0)
	generated := job{number: l.generated.logs, name: "a generated log", generates: true}

	// If most logs are lost, the search is undecided however long it goes on.
	const evidence = 12
	isHopeless := !isGiven && l.stats.Lost >= evidence && l.stats.Lost > l.stats.Judged
	switch {
	case l.isDecidedLocked():
		return j, false
	case l.frontier.HasUrgent():
		return generated, true
	case isHopeless:
		return j, false
	case l.hasFaultsDue():
		return job{number: l.faulted.logs, injectsFaults: true}, true
	case l.isTimeToGrow():
		l.hasGrown = true
		return job{name: "a grown log", kind: check.LargeStates, seeds: l.seeds}, true
	}

	mayGenerate := l.hasWalks() && l.hasBudget(generated)
	if l.hasBudget(job{isGiven: isGiven}) && !(mayGenerate && l.isTurnOfWalks(isGiven)) {
		if j, ok = l.recordedJob(isGiven, number); ok {
			return j, true
		}
	}
	return generated, mayGenerate || l.frontier.CanPromote() && l.frontier.Promote()
}

// recordedJob returns the next given log or a mix, unless there is none.
func (l *ledger) recordedJob(isGiven bool, number int) (j job, ok bool) {
	random := rand.New(rand.NewPCG(l.options.Seed, uint64(number)))
	if !isGiven {
		s, clock, ok := l.mixer.Mix(random)
		return job{number: number, name: "a mix", clock: clock, scripts: []script{s}}, ok && l.searches
	}

	j = givenJob(l.inputs.Given[l.stats.Reached], random)
	j.number = number
	l.stats.Reached++
	if l.options.Supplements && l.searches {
		j.kind = check.ModuleLogs
		j.scripts = j.scripts[len(j.scripts)-1:] // its snapshot has entries after it
	}
	return j, true
}

// hasBudget reports whether such a job may begin.
func (l *ledger) hasBudget(j job) bool {
	switch limit := l.options.Steps; {
	case l.isLate(j):
		return false
	case limit == 0, l.steps() < limit:
		return true
	case j.isGiven, !j.generates && l.shareOf(&l.mixed) < mixShare:
		return l.steps()-l.generated.steps < limit
	}
	return j.generates && (l.shareOf(&l.generated) < leastGenerated || l.needsKinds())
}

// needsKinds reports whether the search would be undecided for a lack of kinds, though walks have found more.
func (l *ledger) needsKinds() bool {
	return l.hasTooFewKinds(len(l.kinds)-len(l.kindsWithoutSuccess())) && l.frontier.OwesKind()
}

// cost returns the number of steps that a job counts as. A module's log meets few checks, and must leave steps for mixes.
func (j job) cost() uint64 {
	const share, most = 4, 25
	switch {
	case j.generates: // until its log is known
		return walk.UsualSteps
	case j.injectsFaults: // they count only in their own account
		return faultsPerJob
	case j.kind == check.LargeStates:
		return 0
	case j.kind == check.ModuleLogs:
		return uint64(min(1+j.scripts[0].Commands()/share, most))
	}
	return uint64(j.scripts[0].Commands())
}

// spent returns the share of the search that is over, from 0 to 1. It is 0 for a search without a limit.
func (l *ledger) spent() (share float64) {
	if o := l.options; o.Steps > 0 {
		share = float64(l.steps()) / float64(o.Steps)
	}
	if o := l.options; o.Duration > 0 {
		share = max(share, float64(time.Since(l.began))/float64(o.Duration))
	}
	return min(share, 1)
}

// isTimeToGrow reports whether half of the search is over, by which time most kinds of command have succeeded.
func (l *ledger) isTimeToGrow() bool {
	const enough = 200
	isReady := l.options.Supplements || l.stats.Reached == len(l.inputs.Given) && !l.awaitsRecording
	logs := l.ofGiven.logs + l.mixed.logs + l.generated.logs
	return l.searches && !l.hasGrown && l.seeds != nil && isReady && (l.spent() >= 0.5 || logs > enough)
}

// hasWalks reports whether walks can lead to further logs.
func (l *ledger) hasWalks() bool {
	return l.searches && !l.options.Supplements && (l.program.CanGenerate() || l.frontier.HasLogs()) &&
		l.lostGenerated <= maxLostGenerated+l.stats.Judged/10
}

// isTurnOfWalks reports whether a generated log precedes the next given one, or else the next mix.
func (l *ledger) isTurnOfWalks(isGiven bool) bool {
	generated, mixed := l.shareOf(&l.generated), l.shareOf(&l.mixed)
	recorded := l.shareOf(&l.ofGiven) + mixed
	switch {
	case l.ofGiven.logs+l.mixed.logs < check.FirstLogs && (isGiven || l.mixed.logs == 0):
		return false
	case isGiven:
		return generated < min(recorded/2, 1)
	case l.mixed.logs > 0 && l.frontier.HasDebts() && (l.options.Steps == 0 || generated < 2.0/3):
		return true // a mix mostly reaches old goals
	case l.mixed.logs < firstMixes && recorded < 1.0/3 && (l.options.Steps > 0 || mixed < mixShare):
		return generated < recorded/2
	}
	return mixShare*generated < mixed
}

// isLate reports whether the time for such a job is over. It lasts until one log has ended.
func (l *ledger) isLate(j job) bool {
	o := l.options
	deadline := o.Duration
	switch {
	case o.Duration == 0, l.stats.Judged+l.stats.Lost == 0, j.proposal.IsUrgent, j.injectsFaults:
		return false
	case j.isGiven && l.stats.Judged+l.stats.Lost == l.endedBeforeGiven: // a stale log is not that one
		return false
	case j.generates && float64(l.timeOf(&l.generated)) < leastGenerated*float64(o.Duration):
		return false
	case o.Supplements && !l.hasMixed: // its time is short, and a busy host must not make it useless
		deadline += callLimit
	case o.FinishRecorded && j.isGiven:
		deadline += l.givenDelay + overtime
	case j.isGiven: // neither walks nor the wait for them take their time
		deadline += l.givenDelay + min(l.timeOf(&l.generated), o.Duration)
	case j.seeds != nil: // it begins late, and has shown nothing until it ends
		deadline = max(deadline, l.givenTime, l.givenDelay) + o.Duration/2
	case o.FinishRecorded, l.givenDelay > 0: // others get a third of the time even if the given logs have used it up
		deadline = max(deadline, l.givenTime+o.Duration/3)
	}

	if j.generates { // on a large machine, large states would take the whole second half
		deadline += min(l.timeOf(&l.grown), o.Duration/2)
	}

	// Faults must not take the time that a search needs for a verdict.
	if j.isGiven || j.seeds != nil || l.hasTooFewKinds(len(l.kinds)-len(l.kindsWithoutSuccess())) {
		deadline += l.timeOf(&l.faulted)
	}

	// Once the table is pasted, the same search must not get much further than this one.
	deadline += min(l.tableTime/time.Duration(max(1, o.Jobs)), o.Duration)
	return time.Since(l.began) > deadline
}

// isOver reports progress between two checks, and whether the job must end.
func (l *ledger) isOver(j job) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if j.isGiven {
		l.givenTime = time.Since(l.began)
	}
	l.reportProgress()
	return l.isLate(j)
}

// giveBack notes that a job was cut short.
func (l *ledger) giveBack(j job) {
	l.frontier.GiveBack(j.proposal)
	if j.isGiven {
		l.update(func() { l.cutGiven++ })
	}
}
