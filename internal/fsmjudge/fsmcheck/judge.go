package fsmcheck

import (
	"math/rand/v2"
	"slices"
)

const (
	// maxDropped limits the entries that are taken out of a log because they panic.
	maxDropped = 12
	// firstLogs is the number of logs that get the costly checks, which later ones get only now and then.
	firstLogs = 3
)

// judgeLog runs all trials on a log, and enters the outcome into the ledger.
func (rn *runner) judgeLog(j job) error {
	rn.job = j
	rn.logs++
	rn.isolated = rn.isolated || rn.ledger.needsIsolation.Load()
	if j.generates {
		// The schedule has used the stream j.number.
		j.scripts = []script{rn.generate(j, rand.New(rand.NewPCG(rn.ledger.options.Seed, ^uint64(j.number))))}
		rn.job = j
	}

	var s script
	var base *result
	attempt := func() {
		rn.lost.Store(nil)
		rn.acceptsEntries = false
		clear(rn.resaved)
		s, base = rn.runTrials()
	}

	attempt()
	for {
		switch l := rn.lost.Load(); {
		case l == nil:
			rn.ledger.finish(j, s, base)
			return nil
		case l.err != nil:
			return l.err
		case l.isCut:
			rn.ledger.giveBack(j)
			return nil
		case l.isRetried:
			attempt()
		case l.needsNewProcesses:
			crashes := rn.crashes.Load()
			rn.inNewProcesses(attempt)
			if rn.crashes.Load() == crashes {
				rn.isolate("a process with several has crashed")
			}
		default:
			rn.ledger.addLoss(j, l)
			return nil
		}
	}
}

// isDone reports whether the current log needs no further trials.
func (rn *runner) isDone() bool { return rn.isOverdue() || rn.ledger.isDecided() }

// mayBeginTrial is the opposite of isDone, but first ends the log if the time is over. One log of a large machine can
// outlast a whole search. A trial that has begun is not cut, since it may have seen a difference.
func (rn *runner) mayBeginTrial() bool {
	if rn.ledger.isOver(rn.job) {
		rn.lose(&loss{isCut: true})
	}
	return !rn.isDone()
}

// runTrials returns the script that it has judged, with its plain run. That is nil if no command was left.
func (rn *runner) runTrials() (script, *result) {
	s, base := rn.withoutPanics(rn.job.scripts[0])
	if base == nil || rn.isOverdue() {
		return s, nil
	}
	rn.acceptsEntries = true
	rn.noteChanges(base)
	if !rn.isolated && (rn.logs <= firstLogs || rn.logs%10 == 0) {
		rn.checkSharing()
		if rn.isolated {
			rn.lose(&loss{isRetried: true})
		}
	}

	if rn.job.wasJudged {
		if rn.facts.IsBatching { // or a source would be blamed on batches
			rn.varyFirst(s, base)
		}
		rn.judgeDelivery(s, base)
		rn.examineAll(s, base, rn.failedSnapshotTrials()...)
		rn.tryManyDrops(s, base)
		return s, base
	}

	rn.judgeDeterminism(s, base)
	rn.judgeDelivery(s, base)
	rn.judgeSnapshots(s, base)
	for _, places := range rn.job.scripts[1:] {
		s.cut = min(places.cut, len(s.entries))
		s.late = min(places.late, len(s.entries))
		s.other = places.other
		s.other = s.lagging()
		if !rn.isDone() {
			rn.judgeSnapshots(s, rn.play(s, side{}))
		}
	}
	return s, base
}

// withoutPanics runs a script, and takes out each entry at which the machine fails. It reports those failures. If
// too many fail, it takes out the rest. The run is nil if no command is left.
func (rn *runner) withoutPanics(s script) (script, *result) {
	for dropped := range maxDropped + 1 {
		if s.commands() == 0 || rn.isDone() {
			break
		}

		base := rn.play(s, side{settings: settings{watchesFiles: true}})
		if base.failure == nil {
			return s, base
		}
		rn.examine(plainTrial, s, base)

		// Each further run would hang too.
		if f := base.failure; f.hasHung {
			rn.lose(&loss{reason: f.hangText()})
		}

		// No entry is to blame, so all but the last snapshot can still be compared.
		if base.isComplete() || base.failure.entry < 0 {
			return s, base
		}
		end := base.failure.entry + 1
		if dropped == maxDropped-1 {
			end = len(s.entries)
		}
		s = s.without(base.failure.entry, end)
		s.other = s.lagging()
	}
	return s, nil
}

func (rn *runner) judgeDeterminism(s script, base *result) {
	if rn.hasProperties() {
		rn.examineAll(s, nil, plainTrial)
	}
	// The twins of a module have judged late writes and the constructor, which depend on no term or batch.
	isFirstJudge := !rn.ledger.options.Supplements
	if isFirstJudge {
		rn.examineAll(s, nil, lateTrial)
	}
	if hasOwnClock(&rn.survey) && (rn.job.number < firstLogs || rn.ledger.hasNewKind(s, base)) {
		rn.examineAll(s, base, laterTrial)
	}
	rn.examineAll(s, base, againTrial)

	rn.varySources(inApply, s, base)
	if isFirstJudge && (rn.job.isGiven || rn.job.number%4 == 0) { // its reads are the same in each log
		rn.varySources(inConstructor, s, base)
	}
}

// judgeDelivery runs the trials in which raft hands over the same entries in other ways.
func (rn *runner) judgeDelivery(s script, base *result) {
	rn.examineAll(s, nil, leaderTrial)
	if rn.job.isGiven || rn.job.number%4 == 0 {
		rn.examineAll(s, base, leaderZoneTrial)
	}

	if rn.facts.IsBatching {
		rn.examineAll(s, base, batchTrials...)
		if len(s.entries) > batchCheck.other.batch {
			rn.examineAll(s, base, largestBatchTrial)
		}
		rn.tryRecovery(s, base)
	}
	rn.tryLending(s, base)
	rn.tryRetries(s, base)
}

// tryRecovery calls Apply on a machine that has ApplyBatch. Most servers never call RecoverCluster, so their Apply may
// do anything, and even a hang only warns.
func (rn *runner) tryRecovery(s script, base *result) {
	if rn.isDone() || rn.skipsRecovery {
		return
	}

	crashes := rn.crashes.Load()
	rn.acceptsEntries = false // so a hang or a crash is a loss
	rn.examine(recoveryTrial, s, base)
	rn.acceptsEntries = true
	if rn.forgetLoss() || rn.crashes.Load() > crashes {
		rn.skipsRecovery = true
		rn.ledger.caveat("Apply hangs or ends the process, so raft.RecoverCluster would too")
	}
}

func (rn *runner) hasProperties() bool { return len(rn.facts.Invariants)+len(rn.facts.AtRest) > 0 }

// judgeSnapshots runs the trials that act at the place of the snapshot. plain is the run without one.
func (rn *runner) judgeSnapshots(s script, plain *result) {
	if rn.isDone() || !rn.canSnapshot(s.entries[:s.cut]) {
		return
	}

	// A Restore that reads the clock differs from the original too, but only a twin names the line.
	fromSnapshot := rn.play(s, restoreTrial.otherSide())
	if fromSnapshot.isComplete() {
		rn.ledger.noteRestore()
	}
	found := rn.compare(restoreTrial, s, plain, fromSnapshot)
	mayRelyOnTwins := rn.ledger.options.Supplements && !rn.isEarly() && rn.logs%3 != 0 // those of the module
	if len(found) > 0 || !mayRelyOnTwins {
		rn.varySources(inSnapshots, s, fromSnapshot)
	}
	rn.pursueAll(found)

	var restarts []*trial
	if rn.facts.HasFolder {
		restarts = rn.restartTrials(s)
	}
	if rn.hasProperties() {
		for _, t := range append([]*trial{restoreTrial, overwriteTrial}, restarts...) {
			if t.fits(s) {
				rn.examineAll(s, nil, propertyTrial(t))
			}
		}
	}

	// The last trials are the likeliest to make a call hang, which ends the log.
	for _, t := range slices.Concat(snapshotTrials, restarts, rn.failedSnapshotTrials()) {
		base := plain
		if t.base.atCut != nil {
			base = fromSnapshot
		}
		rn.examineAll(s, base, t)
	}
	rn.tryManyDrops(s, plain)
}

// failedSnapshotTrials returns those for the current log. Most do not depend on the state.
func (rn *runner) failedSnapshotTrials() []*trial {
	if !rn.isEarly() {
		return []*trial{failedSnapshotTrial}
	}
	return []*trial{failedCloseTrial, failedSnapshotTrial}
}

func (rn *runner) isEarly() bool { return rn.logs <= firstLogs || !rn.ledger.searches }

// tryManyDrops keeps the log after a hang, since each snapshot may tell the server through a channel.
func (rn *runner) tryManyDrops(s script, base *result) {
	if !rn.isEarly() || rn.skipsManyDrops || rn.isDone() || !rn.canSnapshot(s.entries[:s.cut]) {
		return
	}

	rn.examineAll(s, base, manyDropsTrial)
	if l := rn.lost.Load(); l != nil && !l.needsNewProcesses && rn.forgetLoss() {
		rn.skipsManyDrops = true
		rn.ledger.caveat("many dropped snapshots in a row could not be tried: " + l.reason)
	}
}

func (rn *runner) examineAll(s script, base *result, trials ...*trial) {
	for _, t := range trials {
		if t.fits(s) && rn.mayBeginTrial() {
			rn.examine(t, s, base)
		}
	}
}
