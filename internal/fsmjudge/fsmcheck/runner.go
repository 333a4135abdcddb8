package fsmcheck

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/process"
)

const (
	// callLimit is the time after which a call hangs. lockstepFSM may also wait for the process and TestMain to start.
	callLimit, startLimit = 10 * time.Second, 90 * time.Second
	// machinesPerProcess bounds the goroutines and files that machines without cleanups leave behind.
	machinesPerProcess = 200
)

// runner runs scripts for one job, on one machine at a time. All its machines have the same folder.
type runner struct {
	ctx     context.Context
	program *Program
	ledger  *ledger
	dir     string

	process *process.Process
	// created counts the machines of the process, and variables is the hash of its variables before the first.
	created   int
	variables uint64
	// isolated gives each machine a process of its own.
	isolated bool
	current  *remote

	// facts describes the first machine, and empty is its state.
	facts protocol.Machine
	empty *image.Image
	own   ownValues
	// emptyLocal has the local fields of that state, and appliedLocal names those that entries have changed in any run.
	emptyLocal   localSums
	appliedLocal []string
	// survey sums up the machines so far. Its field Files is set once entries have changed a plain file.
	survey image.Survey
	// changesMemory is set once entries have changed memory or a database.
	changesMemory bool
	// refusesEmptySnapshot is always set: raft takes no snapshot before the first entry.
	refusesEmptySnapshot bool
	// refusal is the error of Snapshot in a new machine, once that is known. unusableEmpty is set if it has crashed
	// or hung there.
	refusal       *failure
	unusableEmpty *outcome
	// hasKeptState is set once a machine has had data after a restart, before any entry.
	hasKeptState bool
	// skipsRecovery is set once the Apply of a machine with ApplyBatch has crashed or hung.
	skipsRecovery bool
	// These are set once a run of that trial has hung or crashed, since each further one would cost as much.
	skipsLending, skipsManyDrops, skipsRetries bool
	waiting                                    waiting
	// repeated is the finding that is being confirmed and shrunk, or nil.
	repeated *finding
	// blockedLogs counts the runs in which an open snapshot has blocked Apply.
	blockedLogs int

	// job is the current log, and logs counts those of this runner.
	job  job
	logs int
	// generator is nil until the first generated log.
	generator Generator
	// acceptsEntries is set once a machine has applied all its entries.
	acceptsEntries bool
	// crashes counts the processes that have ended by themselves.
	crashes atomic.Int64
	// resaved has the results of resave for the current log.
	resaved map[string]*result
	// lost ends the current log. Until it is cleared, all calls fail at once.
	lost atomic.Pointer[loss]

	// run is the result that the current machines add to.
	run *result
}

// loss is the reason for which a log cannot be judged.
type loss struct {
	reason string
	// entry is the entry that was being applied, or nil.
	entry *protocol.Entry
	// err is set if the whole search must end.
	err error
	// isConstructor is set if lockstepFSM has failed, and isRetried if the log only needs to begin again.
	isConstructor, isRetried bool
	// needsNewProcesses is set if a process that has had other machines has crashed.
	needsNewProcesses bool
	// isCut is set if the time of the search is over.
	isCut bool
	// isDenied is set if the failure of lockstepFSM has followed a denial of the sandbox.
	isDenied bool
}

// settings are what a run varies inside the machine's process.
type settings struct {
	variation protocol.Variation
	phase     phase
	// endsAtRestore ends the variation after Restore, so that the last snapshot shows what that has done.
	endsAtRestore bool
	// isEager reads the state before the goroutines of the last entry can run.
	isEager bool
	// judgesProperties calls the properties. judgesCaptures does so only where the state is read.
	judgesProperties, judgesCaptures bool
	// onlyProperty, unless it is nil, is the one call of a property that the run makes. The run ends there.
	onlyProperty *propertyCall
	// watch, unless it is nil, decides which properties are called.
	watch *writeWatch
	// watchesFiles looks for plain files that the entries change.
	watchesFiles bool
	// view is that of AppendedAt.
	view protocol.View
	// lends calls the getters, and watches the results that have left the machine.
	lends bool
	// dropsSnapshots is set if the run differs from a complete one only by snapshots that fail or are not written.
	dropsSnapshots bool
	// delay is real time that passes before the run.
	delay time.Duration
}

// phase is the group of calls in which a source varies.
type phase int

const (
	inApply phase = iota
	inSnapshots
	inConstructor
)

// side is one of the two runs of a trial.
type side struct {
	variant
	settings
}

// result is the outcome of a run, with the facts that only a machine's process knows.
type result struct {
	*outcome
	settings settings
	// eagerAt has the indexes of the entries after which the state is read.
	eagerAt []uint64
	// mayBeInvalid is set if the state may be one that no server reaches, and no module's search has judged the machine.
	mayBeInvalid bool
	// occasions has the kind of the properties that were due, for each time that some were.
	occasions []protocol.Op

	mu    sync.Mutex // Apply and Persist overlap
	sites map[phase][]protocol.Site
	// newest is the time of the newest entry so far, and savedAt that of the last Snapshot.
	newest, savedAt time.Time
	// applied describes each entry, by its index.
	applied map[uint64]application
	// marked is a hash of the fields that directives leave out.
	marked uint64
	// locals has those fields for each time that the state was read.
	locals []localSums
	// denied is an action that the sandbox has denied during a method of the machine, and deniedEver one at any time.
	denied, deniedEver string
}

// application is what one entry has done.
type application struct {
	kinds  []int
	failed bool
	// denied is an action that the sandbox has denied during the call.
	denied string
}

// play runs a script on new machines.
func (rn *runner) play(s script, how side) *result {
	return rn.withoutPropertyWrites(how.settings, func(with settings) *result {
		return rn.playOnce(s, side{how.variant, with})
	})
}

func (rn *runner) playOnce(s script, how side) *result {
	time.Sleep(how.delay)
	run := rn.begin(how.settings)
	run.mayBeInvalid = !rn.ledger.options.Supplements && rn.ledger.hasGenerated(s)
	if how.isEager && len(s.entries) > 0 {
		run.eagerAt = []uint64{s.entries[max(0, s.cut-1)].index, s.entries[len(s.entries)-1].index}
	}
	run.outcome = rn.runScript(s, how.variant)
	rn.excuseEmptyState(run)
	return run
}

// excuseEmptyState removes an error of Snapshot from a run if a new machine returns the same one. That says that there
// is nothing to save, and raft tries again later.
func (rn *runner) excuseEmptyState(run *result) {
	if f := run.failure; f != nil && f.method == "Snapshot" && f.isError() && rn.isRefusalOfEmpty(f) {
		run.failure, run.finalSnapshot = nil, nil
		rn.ledger.caveat("Snapshot returned an error in some states, as it does in a new machine")
	}
}

func (rn *runner) begin(how settings) *result {
	rn.run = &result{settings: how, sites: map[phase][]protocol.Site{}, applied: map[uint64]application{}}
	return rn.run
}

// isComplete reports whether the run has reached the end of its script. Its last snapshot may still have failed.
func (r *result) isComplete() bool { return r.end != nil }

// saved returns the last snapshot, or nil if there is none.
func (r *result) saved() []byte {
	if r.failure != nil {
		return nil
	}
	return r.finalSnapshot
}

// resave restores a snapshot into a new machine, and returns its state and its own snapshot.
func (rn *runner) resave(saved []byte, how settings) *result {
	run := rn.begin(how)
	h := rn.newHost()
	defer h.close()

	r := rn.replica(h, variant{}, 0)
	r.restore(saved)
	r.outcome.end = r.captureState()
	r.outcome.finalSnapshot = r.save()
	run.outcome = r.outcome
	return run
}

// resaveOnce is like resave without settings, but remembers its results.
func (rn *runner) resaveOnce(saved []byte) *result {
	if rn.resaved[string(saved)] == nil {
		rn.resaved[string(saved)] = rn.resave(saved, settings{})
	}
	return rn.resaved[string(saved)]
}

// blockedEvidence is the number of runs after which a slow Apply counts as blocked.
const blockedEvidence = 3

func (rn *runner) noteBlockedApply() {
	rn.blockedLogs++
	if rn.blockedLogs == blockedEvidence {
		rn.ledger.caveat("an open snapshot blocks Apply or Restore")
	}
}

// applyTimeout returns how long a write of a snapshot waits for an entry. The wait is generous until the machine has
// shown that an open snapshot blocks it.
func (rn *runner) applyTimeout() time.Duration {
	if rn.blockedLogs >= blockedEvidence {
		return 20 * time.Millisecond
	}
	return 500 * time.Millisecond
}

func (rn *runner) now() time.Time { return time.Now() }

// isOverdue reports whether further runs are useless.
func (rn *runner) isOverdue() bool { return rn.lost.Load() != nil }

func (rn *runner) lose(l *loss) { rn.lost.CompareAndSwap(nil, l) }

// forgetLoss keeps the log after a loss in a run that it does not need. It reports whether there was one.
func (rn *runner) forgetLoss() bool {
	l := rn.lost.Load()
	return l != nil && l.err == nil && !l.isCut && !l.isRetried && rn.lost.CompareAndSwap(l, nil)
}
