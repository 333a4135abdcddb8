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
	idle        *idlePeriod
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
	auditor     *callAuditor
	observation *observation
	patcher     *patcher
	stepper     *stepper
	spins       *spinDetector
	tests       *testSeeder
	explorer    *explorer
	hangs       *hangDetector
	leaks       *leakCheck
	light       *lightRunner
	loader      *loader
}

// loop runs the threads of a traced run until the program exits. Each iteration either chooses the next thread, or runs
// the current one up to its next stop.
func (sc *scheduler) loop() {
	for sc.hangs.enforceLimit(); !sc.procs.finished; sc.hangs.enforceLimit() {
		sc.signals.setxidPending = slices.DeleteFunc(sc.signals.setxidPending, sc.signals.interruptWait)
		if sc.queue.current == nil {
			sc.scheduleNext()
			continue
		}

		t := sc.queue.current
		status, exited, blocked := sc.runUntilStop(t)
		switch {
		case exited:
			sc.lifecycle.threadExited(t)
		case blocked:
			sc.descheduleBlocked(t)
		default:
			sc.handleStop(t, status)
		}

		// The thread may have ended another thread's blocking call, for example by writing to a pipe.
		if sc.lifecycle.mayHaveReturned() && !sc.procs.finished {
			sc.lifecycle.collectReturned()
		}
		if sc.procs.finished {
			break
		}

		// The watchdog acts in real time, so its stop must end neither a wait nor a time slice.
		watchdogStop := status == int(syscall.SIGSTOP) && sc.progress.invisibleStop
		if watchdogStop && t == sc.queue.current {
			continue
		}

		sc.queue.wakeOverdue()
		if t == sc.queue.current && sc.clock.now() >= t.scheduledAt+uint64(timeSlice) && t.preemptible() {
			sc.sysmon.endTimeSlice(t)
		}

		// scheduleNext checks for a deadlock. One thread may run a fast ticker forever, so it has to yield first.
		if t == sc.queue.current && t.preemptible() && sc.hangs.mayBeStuck() {
			sc.queue.yield()
		}
	}

	// Child processes do not outlive the root process.
	for _, p := range sc.procs.all {
		_ = syscall.Kill(p.id, syscall.SIGKILL)
		p.reap()
	}
}

// scheduleNext schedules a runnable thread: the first in the queue, unless the seed picks another. If there is none, it
// calls handleIdle.
func (sc *scheduler) scheduleNext() {
	sc.hangs.checkStuck()
	sc.hangs.wakeSysmon()

	// Threads of a process that SIGSTOP has paused leave the queue until SIGCONT.
	sc.queue.ready = slices.DeleteFunc(sc.queue.ready, func(t *thread) bool {
		if t.proc.paused {
			t.proc.parked = append(t.proc.parked, t)
		}
		return t.proc.paused
	})
	if len(sc.queue.ready) == 0 {
		sc.handleIdle()
		return
	}

	i := sc.orders.pick(sc.queue.ready)
	t := sc.queue.ready[i]
	sc.queue.ready = slices.Delete(sc.queue.ready, i, i+1)
	sc.queue.current = t
	t.scheduledAt = sc.clock.now()
	sc.progress.invisibleStop = false
	if onSchedule := t.onSchedule; onSchedule != nil {
		t.onSchedule = nil
		onSchedule()
	}
}

// setAlarm sets the virtual time from which a clock read by t stops the thread, so that others can run. That is the end
// of t's time slice or, if other threads are runnable, 20 µs from now. It is never later than the earliest deadline of
// a waiting thread, and the seed may move it earlier.
func (sc *scheduler) setAlarm(t *thread) {
	const short = 20_000 // nanoseconds until the alarm if other threads are runnable
	at := t.scheduledAt + uint64(timeSlice)
	if len(sc.queue.ready) > 0 {
		at = sc.clock.now() + short
	}
	if first := sc.queue.earliest(); first != nil {
		at = min(at, first.deadline)
	}

	// Sysmon is never preempted. It also must not use up random choices, because the number of its calls depends on
	// earlier tests.
	if t != t.proc.sysmon.thread {
		at = sc.orders.earlyAlarm(sc.clock.now(), at)
	}
	sc.clock.setAlarm(at)
}

// handleIdle is called when no thread is runnable. If nothing else wakes one, it advances the clock to the next
// deadline.
func (sc *scheduler) handleIdle() {
	if sc.lifecycle.mayHaveReturned() && sc.lifecycle.collectReturned() {
		return
	}

	// Any thread that has run since a poll may have made one of its descriptors ready.
	for _, t := range sc.queue.waiting {
		if t.polling && t.polledAt != sc.progress.resumes && !t.proc.paused {
			sc.poller.pollAgain(t)
			return
		}
	}

	if sc.queue.endBriefHold() {
		return
	}

	// The clock cannot jump if there is no deadline, or if an event may arrive by the real clock.
	t := sc.queue.earliest()
	if t == nil && sc.hangs.checkDeadlock() {
		return
	}
	if t == nil || (sc.external.followsRealTime() && !t.awaitsTest) {
		sc.sleepInRealTime(t)
		return
	}

	if sc.lifecycle.recheckBlocked(t.deadline) {
		return
	}
	sc.clock.advanceTo(t.deadline)
	sc.queue.timeOut(t)
}

// runUntilStop resumes t, the current thread, and waits until it stops, exits, or blocks in a system call. status is
// the ptrace status of the stop.
func (sc *scheduler) runUntilStop(t *thread) (status int, exited, blocked bool) {
	// A poll changes nothing for other threads. If it counted, two polling threads would make each other poll forever.
	if !t.polling {
		sc.progress.resumes++
	}

	sc.sysmon.rewindOthers(t)
	if !sc.progress.invisibleStop && !sc.tests.repeatsPoll(t) { // an invisible stop must not move the alarm
		sc.setAlarm(t)
		if sc.mode.full && t != t.proc.sysmon.thread {
			sc.files.markFileTime()
		}
	}
	sc.progress.invisibleStop = false

	sc.tests.reseed(t)
	sc.observation.showCall(t)
	sc.network.awaitDelivery(t.proc)
	if sc.network.tcp != nil {
		sc.network.tcp.last = t.proc
	}

	t.resume()
	if t.mayBlock {
		t.mayBlock = false
		return awaitReturn(t)
	}

	// A fault in code that the patcher has protected is not an event: the thread goes on once the code is patched.
	for {
		sc.progress.waits.Add(1)
		sc.progress.running.Store(t)
		_, status, err := waitForStop(oneThread, t.id, 0)
		sc.progress.running.Store(nil)
		if err != nil || !sc.patcher.handleFault(t, status) {
			return status, err != nil, false
		}
		t.resume()
	}
}
