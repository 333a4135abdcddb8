package walk

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Some machines refuse an entry by panicking, since their leader validates each command first. Most generated entries
// then panic, and a new process for each would use up the search's time. So after a panic, a walk takes the cheapest of
// these ways to continue that has not yet led to a hang or a crash:
//
//  1. The same machine takes the next entry. That fails if the panic has left a lock or a transaction open.
//  2. The same process creates a new machine, and skips the old one's cleanups. That fails if the lock is global.
//  3. A new process starts.
//
// A process with such a discarded machine is tainted. No check ever runs in a process that has had such a panic.

// maxHarmfulPanics is the number of harmful panic sites after which all sites count as harmful. Finding each costs the
// wait for a hang.
const maxHarmfulPanics = 4

// panicRecovery is what a job has learned about continuing after panics.
type panicRecovery struct {
	// harmfulPanics has the sites, as method and stack, of the panics after which the same machine has hung or crashed.
	harmfulPanics []string
	// needsNewProcess is set once a later machine in a tainted process has hung or crashed, or could not share it.
	needsNewProcess bool
	// hasLostProcess is set once a walk has hung or crashed. Walks then stop repeating earlier commands, since only the
	// generator learns to avoid the cause.
	hasLostProcess bool
}

// isHarmless reports whether the same machine may take the next entry after a panic at a site.
func (r *panicRecovery) isHarmless(site string) bool {
	return len(r.harmfulPanics) < maxHarmfulPanics && !slices.Contains(r.harmfulPanics, site)
}

// open creates the walk's machine.
func (w *walk) open() {
	w.session = w.Job.Begin(w.Clock)
	wasTainted := w.Host.IsTainted()
	w.do(session.Open{})

	// If the machine has needed a process of its own, a discarded machine may be the cause. That concerns only walks:
	// the machines of the checks may still be able to share a process.
	if wasTainted && w.session.Isolation != "" {
		w.session.Isolation = ""
		w.needsNewProcess = true
	}
	if w.Host.IsTainted() {
		w.session.Limit = w.BriefWait
	}
}

// close ends the walk's machine. After a panic, it discards the machine and keeps the process, if that is possible.
func (w *walk) close() {
	f := w.failure
	if (w.lastPanic != "" || f.Is(session.Panic)) && !f.HasEnded() && !w.needsNewProcess {
		w.session.Discard()
	} else if w.lastPanic != "" || f != nil {
		w.work += processWork
	}
	w.Job.End(w.session, w.ops, f)
}

// noteFailure queues the log of the walk's failure for the checks, and lets the walk continue if it can. last holds the
// entry that has failed, or is nil. The result is the effect that the generator learns for the entry. It is Rejected
// after a harmless panic, or if a hang or a crash has another cause, and Succeeded if only a property has failed.
func (w *walk) noteFailure(last []entry) fsmprogram.Effect {
	f := w.failure
	if f.Is(session.HostError) {
		return fsmprogram.Rejected
	}

	// The checks will show whether the machine also fails without an earlier panic.
	w.proposeFailure(f, last)
	w.hasLostProcess = w.hasLostProcess || f.HasEnded()

	// An earlier panic, in this machine or in a discarded one, is the likely cause of a hang or a crash.
	switch {
	case f.HasEnded() && w.lastPanic != "":
		w.harmfulPanics = append(w.harmfulPanics, w.lastPanic)
		return fsmprogram.Rejected
	case f.Is(session.Hang, session.OutOfMemory) && w.Host.IsTainted():
		w.needsNewProcess = true
		return fsmprogram.Rejected
	}

	// After a harmless panic, the same machine takes the next entry.
	if site := f.Method + f.Response.Stack; f.Is(session.Panic) && !f.IsProperty() && !w.stopsAtPanic &&
		w.isHarmless(site) {
		w.lastPanic = site
		w.hasEnded = false
		w.session.Limit = w.BriefWait
		return fsmprogram.Rejected
	}

	// If the call has waited for a lock, the previous entry may have kept that lock. It is left out of the walk's log,
	// or else the checks would hang on that log too.
	if n := len(w.kept) - 1; n >= 0 && f.Blocked != nil && !f.WaitsOnChannel() {
		w.kept = w.kept[:n:n]
		w.pending = slices.DeleteFunc(w.pending, func(r goalHit) bool { return r.at >= n })
	}

	w.failed = last
	switch {
	case f.IsProperty():
		return fsmprogram.Succeeded
	case f.HasEnded() && (last == nil || w.avoid(f, last[0])):
		return fsmprogram.Rejected
	case f.Is(session.Crash, session.OutOfMemory):
		return fsmprogram.Crashed
	case f.Is(session.Hang, session.Unreadable):
		return fsmprogram.Hung
	}
	return fsmprogram.Panicked
}

// proposeFailure gives the frontier the log of a failure. The log has all applied entries, since even a rejected entry
// may have caused the failure.
func (w *walk) proposeFailure(f *session.Failure, last []entry) {
	isTolerated := f.HasEnded() || f.Is(session.Unreadable, session.Goexit) ||
		f.Is(session.Panic) && !w.FailOnPanics
	log := failureLog{TimedLog: TimedLog{Entries: slices.Concat(w.applied, last), Clock: w.Clock},
		isUrgent: f.IsProperty() || !isTolerated, dependsOnLog: f.IsProperty() || f.Response.IsRuntimeError}

	// The frontier judges few logs for each key. A failure that only an earlier panic has caused gets a key of its own,
	// so that it does not hide a real failure.
	followsPanic := w.lastPanic != "" || w.Host.IsTainted()
	key := fmt.Sprint(f.Kind, f.Method, f.Response.Stack, followsPanic && (log.isUrgent || f.HasEnded()),
		log.dependsOnLog && w.lastPanic != "")
	for _, e := range last {
		switch {
		case e.IsConfiguration():
			key += "members"
			log.dependsOnLog = !f.HasEnded()
		case f.Is(session.Hang): // there is no response that reports the kind
			key += fsmlog.ShapeOf(e.Data)
		case !log.isUrgent: // all kinds may panic at one line, and each kind must be counted
			key += fmt.Sprint(w.program.KindsOf(e, f.Response.Kinds))
		}
	}

	w.Frontier.addFailure(key, log)
	if f.IsProperty() {
		w.propertyFailures++
	}
}

// avoid reports whether the hang or crash f at the entry e has another cause than a generated kind of command, and then
// keeps later walks from that cause. It may be a change of members, a recorded command, or the length of the log: a
// long log may fill the memory, or a channel that only the server reads.
func (w *walk) avoid(f *session.Failure, e entry) bool {
	switch at := len(w.applied); {
	case e.IsConfiguration():
		w.Mixer.Avoid(e)
	case at >= walkLength && (f.WaitsOnChannel() || f.Is(session.OutOfMemory)):
		w.Mixer.ShortenWalks(at / 2)
	case !w.Inputs.IsGenerated(e):
		w.Mixer.Avoid(e)
	default:
		return false
	}
	return true
}
