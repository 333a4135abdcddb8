package walk

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Some machines refuse an entry by a panic, since their leader has checked it. Most generated entries then panic, and a
// new process for each would end the search. So walks take the cheapest way on that has not got them stuck:
//
//  1. The same machine takes the next entry. That fails if the panic has left a lock or a transaction open.
//  2. The same process takes a new machine, without the cleanups of the last. That fails if the lock is a package's.
//  3. A new process starts.
//
// No check ever runs in a process that has had such a panic.

// maxHarmful is the number of places with harmful panics after which all count as such. Finding one takes a wait.
const maxHarmful = 4

// recovery is what a job has learned of going on after panics.
type recovery struct {
	// harmful has the places of the panics after which a machine has hung or crashed.
	harmful []string
	// needsProcess is set once a later machine in the same process has hung or crashed.
	needsProcess bool
	// hasLostProcess is set once a walk has hung or crashed. Only the generator learns to avoid such commands.
	hasLostProcess bool
}

func (r *recovery) isHarmless(place string) bool {
	return len(r.harmful) < maxHarmful && !slices.Contains(r.harmful, place)
}

// open creates the walk's machine.
func (w *walk) open() {
	w.session = w.Job.Begin(w.Clock)
	wasTainted := w.Host.IsTainted()
	w.do(session.Open{})

	// The machines of checks may still be able to share a process.
	if wasTainted && w.session.Isolation != "" {
		w.session.Isolation = ""
		w.needsProcess = true
	}
	if w.Host.IsTainted() {
		w.session.Limit = w.BriefWait
	}
}

// close ends the walk's machine.
func (w *walk) close() {
	f := w.failure
	if (w.lastPanic != "" || f.Is(session.Panic)) && !f.HasEnded() && !w.needsProcess {
		w.session.Discard()
	} else if w.lastPanic != "" || f != nil {
		w.work += processWork
	}
	w.Job.End(w.session, w.ops, f)
}

// noteFailure proposes the log of the walk's failure, and lets the walk go on if it can. last has the entry that has
// failed, if any. It returns what the generator is to learn.
func (w *walk) noteFailure(last []entry) fsmprogram.Effect {
	f := w.failure
	if f.Is(session.HostError) {
		return fsmprogram.Rejected
	}

	// The checks will tell whether the machine fails without a panic too.
	w.proposeFailure(f, last)
	w.hasLostProcess = w.hasLostProcess || f.HasEnded()
	switch {
	case f.HasEnded() && w.lastPanic != "":
		w.harmful = append(w.harmful, w.lastPanic)
		return fsmprogram.Rejected
	case f.Is(session.Hang, session.OutOfMemory) && w.Host.IsTainted():
		w.needsProcess = true
		return fsmprogram.Rejected
	}

	if place := f.Method + f.Response.Stack; f.Is(session.Panic) && !f.IsProperty() && !w.stopsAtPanic &&
		w.isHarmless(place) {
		w.lastPanic, w.hasEnded = place, false
		w.session.Limit = w.BriefWait
		return fsmprogram.Rejected
	}

	// The entry before a blocked one may have kept a lock. The checks would then lose the walk's log too.
	if n := len(w.kept) - 1; n >= 0 && f.Blocked != nil && !f.WaitsOnChannel() {
		w.kept = w.kept[:n:n]
		w.owed = slices.DeleteFunc(w.owed, func(r reach) bool { return r.at >= n })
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

// proposeFailure gives the frontier the log of a failure, with all entries: a rejected one may have caused it.
func (w *walk) proposeFailure(f *session.Failure, last []entry) {
	isTolerated := f.HasEnded() || f.Is(session.Unreadable, session.Goexit) ||
		f.Is(session.Panic) && !w.FailOnPanics
	log := failureLog{Route: Route{Entries: slices.Concat(w.applied, last), Clock: w.Clock},
		isUrgent: f.IsProperty() || !isTolerated, dependsOnLog: f.IsProperty() || f.Response.IsRuntimeError}

	// A failure that only an earlier panic has caused must not stand for a real one.
	followsPanic := w.lastPanic != "" || w.Host.IsTainted()
	key := fmt.Sprint(f.Kind, f.Method, f.Response.Stack, followsPanic && (log.isUrgent || f.HasEnded()),
		log.dependsOnLog && w.lastPanic != "")
	for _, e := range last {
		switch {
		case e.IsConfiguration():
			key += "members"
			log.dependsOnLog = !f.HasEnded()
		case f.Is(session.Hang): // no response tells its kind
			key += fsmlog.ShapeOf(e.Data)
		case !log.isUrgent: // all kinds may panic at one line, and each is to be counted
			key += fmt.Sprint(w.program.KindsOf(e, f.Response.Kinds))
		}
	}

	w.Frontier.addFailure(key, log)
	if f.IsProperty() {
		w.brokenProperties++
	}
}

// avoid keeps further walks from an end of the process at e that is not the fault of a kind of command, and reports
// whether f is such an end. A long log may fill a channel that only the server reads, or the memory.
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
