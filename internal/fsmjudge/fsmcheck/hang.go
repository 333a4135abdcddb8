package fsmcheck

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/process"
)

// A call that hangs may wait for the server, which does not run. So a hang ends the log, and is no finding, unless its
// cause is certainly in the machine.

// waiting says how soon a blocked call counts as hung.
type waiting int

const (
	// untilCertain gives up early on a call that no goroutine can wake.
	untilCertain waiting = iota
	// untilBlocked gives up on any blocked call. It is for repeating a known hang.
	untilBlocked
	// untilLimit always waits for the whole time.
	untilLimit
)

// limit returns the limit for a call of the machine.
func (rn *runner) limit() process.Limit {
	how := rn.waiting
	return process.Limit{Time: callLimit, Suffices: func(b *protocol.Blocked) bool {
		return how == untilBlocked || how == untilCertain && b.IsCertain
	}}
}

func (rn *runner) whileWaiting(how waiting, f func()) {
	before := rn.waiting
	rn.waiting = how
	f()
	rn.waiting = before
}

// isFinding reports whether a hang of a call is a failure of the run. b is nil if the call has not waited.
func (m *remote) isFinding(op protocol.Op, b *protocol.Blocked) bool {
	in, isMethod := phases[op]
	switch {
	case !isMethod && op != protocol.Release, in == inConstructor:
		return false
	case m.run.settings.lends: // a getter may have panicked under a lock
		return false
	case b != nil && b.IsDeadlock:
		return true
	case op == protocol.Release:
		return false
	case b != nil && m.run.settings.dropsSnapshots: // a Persist that fails may tell the server
		return !b.OnChannel || !m.isPersisting.Load()
	}
	return m.run.mayBeInvalid && (b == nil || !b.OnChannel) // it is a warning
}

// waitsForServer reports whether the hang of a run with dropped snapshots may be on a channel that the server reads.
// Such a channel also fills if all snapshots are written, and a few more entries follow.
func (rn *runner) waitsForServer(s script, hang *failure) (waits bool) {
	if hang.blocked == nil || !hang.blocked.OnChannel {
		return false
	}

	const further = 8
	last := s.entries[len(s.entries)-1]
	repeated := last
	if hang.entry >= 0 {
		repeated = s.entries[hang.entry]
	}
	s.entries = slices.Clip(s.entries)
	for i := range uint64(further) {
		repeated.index, repeated.term, repeated.appended = last.index+1+i, last.term, last.appended
		s.entries = append(s.entries, repeated)
	}

	rn.whileWaiting(untilBlocked, func() {
		control := rn.play(s, side{variant: variant{atCut: afterManySnapshots}})
		waits = rn.forgetLoss() || control.failure != nil && control.failure.hasHung
	})
	return waits
}

// pursueHang is like pursue. Each full wait takes many seconds, so only the shortest log gets one.
func (rn *runner) pursueHang(f *finding) {
	var shrunk *finding
	rn.whileWaiting(untilBlocked, func() { shrunk = rn.confirmAndShrink(f) })
	if shrunk == nil {
		return
	}

	again := shrunk
	if f.class == violation {
		rn.whileWaiting(untilLimit, func() { again = rn.repeat(shrunk, shrunk.script) })
	}
	switch {
	case rn.isOverdue():
	case again == nil: // a timer has ended the wait, so no other hang is certain either
		rn.waiting = untilLimit
	default:
		rn.ledger.add(shrunk, rn.describe(shrunk))
	}
}

// hangText returns a hang as the reason for the loss of a log.
func (f *failure) hangText() string { return f.method + strings.TrimPrefix(f.text, "it") }
