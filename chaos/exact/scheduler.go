//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
)

// scheduler is the main loop of a run. It resumes one thread of the program at a time, waits for its next stop, and
// passes the stop to the part that handles it (parts.go). By default the thread that has been runnable longest runs
// next, so the order depends only on the seed and the threads' own actions.
type scheduler struct {
	mode        *mode
	clock       *clock
	procs       *processTable
	progress    *progress
	journal     *journal
	warnings    *warnings
	orders      *orders
	idle        *idle
	queue       *runQueue
	sysmon      *sysmonDriver
	external    *externalWaits
	network     *network
	poller      *poller
	futexes     *futexes
	signals     *signals
	lifecycle   *lifecycle
	emulator    *emulator
	files       *fileClock
	observed    *callAuditor
	observation *observation
	patcher     *patcher
	stepper     *stepper
	spins       *spinner
	tests       *tests
	explorer    *explorer
	hang        *hangs
	leaks       *leakCheck
	light       *light
	loader      *loader
}

// pass is the scheduler's main loop. It runs the threads until the program exits.
func (sc *scheduler) pass() {
	for sc.hang.enforceLimit(); !sc.procs.over; sc.hang.enforceLimit() {
		sc.signals.setxidPending = slices.DeleteFunc(sc.signals.setxidPending, sc.signals.rouse)
		if sc.queue.holder == nil {
			sc.next()
			continue
		}
		t := sc.queue.holder
		status, ended, blocked := sc.run(t)
		switch {
		case ended:
			sc.lifecycle.ended(t)
		case blocked:
			sc.leave(t)
		default:
			sc.stopped(t, status)
		}
		if sc.lifecycle.mayReturn() && !sc.procs.over {
			sc.lifecycle.settle()
		}
		if sc.procs.over {
			break
		}
		if status == int(syscall.SIGSTOP) && sc.progress.stepped && t == sc.queue.holder {
			continue // the watchdog acts in real time, so its stop must end neither a wait nor a slice
		}
		sc.queue.overdue()
		if t == sc.queue.holder && sc.clock.now() >= t.since+uint64(slice) && t.idles() {
			sc.sysmon.timeOver(t)
		}
		if t == sc.queue.holder && t.idles() && sc.hang.mayBeStuck() { // Go's scheduler may run a fast ticker for ever
			sc.queue.yield()
		}
	}
	for _, p := range sc.procs.processes {
		_ = syscall.Kill(p.id, syscall.SIGKILL)
		p.reap()
	}
}

// next schedules a runnable thread: the first in the queue, unless the seed picks another. If there is none, it calls
// expire.
func (sc *scheduler) next() {
	sc.hang.checkStuck()
	sc.hang.wakeMonitor()
	sc.queue.ready = slices.DeleteFunc(sc.queue.ready, func(t *thread) bool {
		if t.of.paused {
			t.of.parked = append(t.of.parked, t)
		}
		return t.of.paused
	})
	if len(sc.queue.ready) == 0 {
		sc.expire()
		return
	}
	i := sc.orders.pick(sc.queue.ready)
	t := sc.queue.ready[i]
	sc.queue.ready = slices.Delete(sc.queue.ready, i, i+1)
	sc.queue.holder, t.since, sc.progress.stepped = t, sc.clock.now(), false
	if first := t.first; first != nil {
		t.first = nil
		first()
	}
}

// setAlarm sets the virtual time from which a clock read by t stops the thread, so that others can run. That is the end
// of t's time slice or, if other threads are runnable, 20 µs from now. It is never later than the earliest deadline of
// a waiting thread, and the seed may move it earlier.
func (sc *scheduler) setAlarm(t *thread) {
	const short = 20_000 // nanoseconds until the alarm if other threads are runnable
	at := t.since + uint64(slice)
	if len(sc.queue.ready) > 0 {
		at = sc.clock.now() + short
	}
	if first := sc.queue.first(); first != nil {
		at = min(at, first.until)
	}
	if t != t.of.monitor.thread { // it is never preempted, and how many calls it makes depends on earlier tests
		at = sc.orders.sooner(sc.clock.now(), at)
	}
	sc.clock.alarm(at)
}

// expire is called when no thread is runnable. If nothing else wakes one, it advances the clock to the next deadline.
func (sc *scheduler) expire() {
	if sc.lifecycle.mayReturn() && sc.lifecycle.settle() {
		return
	}
	for _, t := range sc.queue.waiting {
		if t.polls && t.seen != sc.progress.moves && !t.of.paused {
			sc.poller.ask(t)
			return
		}
	}
	if sc.queue.endBriefHold() {
		return
	}
	t := sc.queue.first()
	if t == nil && sc.hang.checkDeadlock() {
		return
	}
	if t == nil || sc.external.followsRealTime() && !t.resting {
		sc.rest(t)
		return
	}
	if sc.lifecycle.recheckBlocked(t.until) {
		return
	}
	sc.clock.reach(t.until)
	sc.queue.expired(t)
}

// run resumes t, the running thread, and waits until it stops, exits (ended), or blocks in a system call (blocked).
// status is the ptrace status of the stop.
func (sc *scheduler) run(t *thread) (status int, ended, blocked bool) {
	if !t.polls {
		sc.progress.moves++
	}
	sc.sysmon.hideTime(t)
	if !sc.progress.stepped && !sc.tests.reprobes(t) { // a stop by the watchdog changes nothing
		sc.setAlarm(t)
		if sc.mode.observes && t != t.of.monitor.thread {
			sc.files.markFileTime()
		}
	}
	sc.progress.stepped = false
	sc.tests.reseed(t)
	sc.observation.showCall(t)
	if sc.network.awaitDelivery(t.of); sc.network.tcp != nil {
		sc.network.tcp.last = t.of
	}
	t.resume()
	if t.blocks {
		t.blocks = false
		return observe(t)
	}
	for {
		sc.progress.turns.Add(1)
		sc.progress.running.Store(t)
		_, status, err := stopped(oneThread, t.id, 0)
		sc.progress.running.Store(nil)
		if err != nil || !sc.patcher.faulted(t, status) {
			return status, err != nil, false
		}
		t.resume()
	}
}
