package fsmtest

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// applier applies entries on a separate goroutine while a snapshot is written: some before the first write, and one at
// each write. Under the race detector it does not synchronise with the writer, so that the detector can find races
// between Apply and Persist.
type applier struct {
	replica  *replica
	script   script
	before   chan struct{}      // closed once the entries from script.cut to script.late are applied
	requests chan chan struct{} // each channel sent asks for one entry, and is closed when that is applied
	stop     chan struct{}
	done     chan struct{}
	started  bool
	timedOut bool // a wait timed out, so the snapshot's writes no longer wait for Apply
}

func newApplier(r *replica, s script) *applier {
	own := &replica{runner: r.runner, variant: r.variant, fsm: r.fsm, outcome: &outcome{answers: make([]*image.Image, len(s.entries))}}
	a := &applier{replica: own, script: s}
	a.before, a.requests, a.stop, a.done = make(chan struct{}), make(chan chan struct{}), make(chan struct{}), make(chan struct{})
	return a
}

func (a *applier) start() {
	a.started = true
	go a.run()
	a.wait(a.before)
}

func (a *applier) run() {
	defer close(a.done)
	a.replica.feed(a.script.entries, a.script.cut, a.script.late)
	close(a.before)
	left := a.script.entries[a.script.late:]
	next := func() {
		if len(left) > 0 {
			at := len(a.script.entries) - len(left)
			a.replica.feed(a.script.entries, at, at+1)
			left = left[1:]
		}
	}
	for raceEnabled && len(left) > 0 {
		next()
	}
	for {
		select {
		case applied := <-a.requests:
			next()
			close(applied)
		case <-a.stop:
			return
		}
	}
}

// applyNext is called before each write of the snapshot. It makes the applier's goroutine apply the next entry, and
// waits for that. After one such wait has timed out, or under the race detector, it does nothing.
func (a *applier) applyNext() {
	if a.timedOut || raceEnabled {
		return
	}
	applied := make(chan struct{})
	select {
	case a.requests <- applied:
		a.wait(applied)
	case <-time.After(a.replica.runner.applyTimeout()):
		a.timedOut = true
	}
}

// wait waits for an entry to be applied. It needs a limit because Apply may block until the snapshot ends, as in a
// database that must grow its file.
func (a *applier) wait(applied <-chan struct{}) {
	select {
	case <-applied:
	case <-time.After(a.replica.runner.applyTimeout()):
		a.timedOut = true
	}
}

// end stops the applier and waits for its goroutine. It returns the error or panic that Apply raised, if any.
func (a *applier) end() *failure {
	if !a.started {
		return nil
	}
	close(a.stop)
	<-a.done
	if a.timedOut {
		a.replica.runner.noteBlockedApply()
	}
	return a.replica.outcome.failure
}
