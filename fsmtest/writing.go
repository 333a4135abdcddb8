package fsmtest

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// This file keeps snapshots from stalling virtual time. Virtual time cannot advance while a goroutine waits for a
// mutex, and a state machine may hold one from Snapshot to Release, blocking Apply and Restore, as databases do. So
// nothing between those calls may wait for time to pass. The machine therefore gets no more input until Persist has
// begun, and the snapshot is released as soon as it is written.

// slowSnapshot is the delay before a slow disk writes a snapshot.
const slowSnapshot = 10 * time.Second

// delayedSnapshot wraps a snapshot and delays writing it if the disk is slow.
type delayedSnapshot struct {
	raft.FSMSnapshot
	inc     *incarnation
	begun   chan struct{} // closed when Persist begins or the snapshot is abandoned
	once    sync.Once
	release func()
}

func (inc *incarnation) wrapSnapshot(taken raft.FSMSnapshot) raft.FSMSnapshot {
	inc.mu.Lock()
	defer inc.mu.Unlock()
	inc.taken = &delayedSnapshot{FSMSnapshot: taken, inc: inc, begun: make(chan struct{}), release: sync.OnceFunc(taken.Release)}
	return inc.taken
}

// begin marks the snapshot as begun, and reports whether the caller is the first to write or abandon it.
func (s *delayedSnapshot) begin() (first bool) {
	s.once.Do(func() {
		first = true
		close(s.begun)
	})
	return first
}

// awaitPersist waits until raft has begun to write the machine's newest snapshot, and returns nil. If the incarnation
// dies or one second passes first, it returns the unwritten snapshot. The timeout is needed because raft may be
// waiting for another call into the machine.
func (inc *incarnation) awaitPersist() (unwritten *delayedSnapshot) {
	inc.mu.Lock()
	taken := inc.taken
	inc.mu.Unlock()
	if taken == nil {
		return nil
	}
	select {
	case <-taken.begun:
		return nil
	case <-inc.dead:
	case <-time.After(time.Second):
	}
	return taken
}

// releaseIfBlocking prevents a deadlock. If a call into the machine is blocked, presumably on a lock that the snapshot
// holds, and raft has not begun to write the snapshot, releaseIfBlocking releases it. Raft might never begin: its
// takeSnapshot needs the main loop before it calls Persist, and during installSnapshot that loop waits for the blocked
// machine.
func (s *delayedSnapshot) releaseIfBlocking() {
	if s.inc.isBlocked() && s.begin() {
		s.release()
	}
}

// Persist implements raft.FSMSnapshot.
func (s *delayedSnapshot) Persist(to raft.SnapshotSink) (err error) {
	if !s.begin() {
		return errors.New("the snapshot was given up")
	}
	to.(*storeSink).step = plan.InPublish
	if s.inc.member.slow.Load() > 0 {
		s.inc.sleepUnlessBlocked(slowSnapshot)
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
			s.inc.member.cluster.recordFailure(s.inc, "Persist", nil, err, callers(debug.Stack()))
		}
	}()
	defer s.release()
	return s.FSMSnapshot.Persist(to)
}

// Release implements raft.FSMSnapshot.
func (s *delayedSnapshot) Release() {
	s.begin()
	s.release()
}

func (inc *incarnation) setBusy(in bool) {
	inc.mu.Lock()
	inc.busy = in
	inc.mu.Unlock()
	if in {
		select {
		case inc.entering <- struct{}{}:
		default:
		}
	}
}

func (inc *incarnation) isBusy() bool {
	inc.mu.Lock()
	defer inc.mu.Unlock()
	return inc.busy
}

// blockedYields is the number of times that isBlocked yields to other goroutines before it concludes that a call into
// the machine is blocked on a lock. A timeout in real time would make runs depend on the computer's load.
const blockedYields = 1000

// sleepUnlessBlocked sleeps for d in virtual time, to simulate a slow disk before a snapshot is written. It returns
// early if a call into the machine blocks on a lock: the snapshot may hold that lock until it is written, and virtual
// time cannot advance meanwhile.
func (inc *incarnation) sleepUnlessBlocked(d time.Duration) {
	over := time.NewTimer(d)
	defer over.Stop()
	for {
		select {
		case <-over.C:
			return
		case <-inc.dead:
			return
		case <-inc.entering:
			if inc.isBlocked() {
				return
			}
		}
	}
}

// isBlocked reports whether the machine is in a call that stays blocked while other goroutines run.
func (inc *incarnation) isBlocked() bool {
	for turn := 0; inc.isBusy(); turn++ {
		if turn == blockedYields {
			return true
		}
		runtime.Gosched()
	}
	return false
}
