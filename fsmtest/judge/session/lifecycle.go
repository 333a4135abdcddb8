package session

import (
	"cmp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// instance is what a Session knows of its current machine.
type instance struct {
	// files has the plain files of the new machine, if the session watches them.
	files map[string]int64
	// lastOp and lastAt describe the last Apply or Restore, for the failure of a property that follows it.
	lastOp protocol.Op
	lastAt int
	// hasCalledProperty is set once a property may have written.
	hasCalledProperty bool

	// isBroken is set after a panic or the end of the process.
	isBroken atomic.Bool
	// hasSnapshot is set from Snapshot to Release.
	hasSnapshot  atomic.Bool
	isPersisting atomic.Bool
	isRestored   atomic.Bool
}

// Open closes the current machine, and creates one with an empty folder.
type Open struct{}

func (Open) run(s *Session) *Failure { return s.open(true) }

func (Open) print(st *Story) { st.applied = 0 }

// Restart closes the current machine, and creates one on its folder.
type Restart struct {
	// Restores gives it the last snapshot, as raft does without NoSnapshotRestoreOnStart.
	Restores bool
}

func (op Restart) run(s *Session) *Failure {
	if f := s.open(false); f != nil || !op.Restores {
		return f
	}
	return Restore{}.run(s)
}

func (op Restart) print(st *Story) {
	switch {
	case op.Restores:
		st.Add("a restart after step %d, and Restore(…)", st.step())
	case st.hasSnapshot:
		st.Add("a restart after step %d, without Restore", st.step())
	default:
		st.Add("a restart without a snapshot, after which raft applies the steps above again")
	}
}

// Shutdown closes the current machine.
type Shutdown struct{}

func (Shutdown) run(s *Session) *Failure {
	s.Close()
	return nil
}

func (Shutdown) print(*Story) {}

// Sleep lets real time pass.
type Sleep time.Duration

// If the host stalls during a single sleep, the machine's goroutines may not have run.
func (op Sleep) run(*Session) *Failure {
	const steps = 3
	for range steps {
		time.Sleep(time.Duration(op) / steps)
	}
	return nil
}

func (Sleep) print(*Story) {}

func (s *Session) open(wipe bool) *Failure {
	s.Close()
	f := s.create(wipe)

	// A server makes one machine in a process. So a later one that fails to start, or that finds other values in the
	// package variables, is no defect.
	isUnlikeFirst := f.Is(StartFailed) || f == nil && s.Machine.Variables != s.host.variables
	if s.host.machines == 1 || !isUnlikeFirst || s.host.watch.Load().hasKilled() {
		return f
	}

	reason := "they share package variables"
	if f != nil {
		reason = "a second one does not start"
	}
	s.host.Stop()
	if f := s.create(wipe); f != nil { // so the process was not the cause
		return f
	}
	s.Isolated = true
	s.Isolation = reason
	return nil
}

// create calls the constructor. If that fails, the session has neither a machine nor a process.
func (s *Session) create(wipe bool) *Failure {
	h := s.host
	s.current = nil
	if s.Isolated {
		h.Stop()
	}
	if err := h.prepare(s.ctx, s.Environment, wipe); err != nil {
		return &Failure{Kind: HostError, Op: protocol.New, At: -1, Err: err}
	}

	h.machines++
	limit := process.Limit{Time: s.StartTime}
	if h.machines > 1 { // it may wait for a lock on a file that the last machine has not closed
		limit.Time = s.Limit.Time
	} else {
		_, _ = s.timedCall(protocol.Request{Op: protocol.Ready}, limit) // the next call gets the same error
		h.initDenials, _ = h.process.LastDenial()
	}
	if s.isRecovering { // so may one after a crash
		limit.Time = s.Limit.Time
	}

	// A machine may name a file after the time of each start, or after a random number.
	r := protocol.Request{Op: protocol.New, Now: s.Clock, Key: s.Seed, MaxBytes: int64(h.MaxBytes)}
	if !wipe {
		r.Now = cmp.Or(s.clock.newest, r.Now).Add(time.Microsecond)
		r.Key++
	}

	s.current = &instance{lastOp: protocol.New, lastAt: -1}
	s.clock.snapshots = 0
	out, f := s.send(r, limit)
	if f == nil {
		f = s.failureIn(r.Op, out)
	}
	if f != nil {
		f.IsRestart = !wipe
		return s.abortStart(f)
	}

	s.Machine = *out.Machine
	s.process = h.process
	if h.machines == 1 {
		h.variables = s.Machine.Variables
	}
	if s.WatchesFiles {
		s.current.files = image.PlainFiles([]string{h.Folder})
	}
	return nil
}

// abortStart ends the process after a failure of the constructor, and completes that failure.
func (s *Session) abortStart(f *Failure) *Failure {
	ended := s.host.process
	s.Kill()

	if f.Is(Error) { // the test has printed why
		lines, separator := ended.LastOutput(), "\n"
		if f.IsRestart && len(lines) > 0 { // it becomes a headline, which needs no summary of package testing
			lines, separator = lines[:len(lines)-1], ": "
		}
		f.Text = strings.Join(append([]string{f.Text}, lines...), separator)
	}
	if !f.Is(HostError) {
		f.Kind = StartFailed
	}
	return f
}

// Close runs the cleanups of the current machine, if there is one. If they fail, the process ends with it.
func (s *Session) Close() {
	m := s.current
	if m == nil {
		return
	}
	defer func() { s.current = nil }()

	// After a failed call, the machine may hold a lock for which a cleanup would wait.
	if m.isBroken.Load() || m.hasSnapshot.Load() {
		s.host.Stop()
	} else if out, f := s.send(protocol.Request{Op: protocol.Close}, s.Limit); f != nil || out.Panic != "" {
		s.CleanupFailed = true
		s.host.Stop()
	}
}

// Kill ends the process, without the cleanups of its machine.
func (s *Session) Kill() {
	s.current = nil
	s.host.Stop()
}

// Discard gives up a machine that has panicked, without its cleanups. Unlike Close, it keeps the process, which is
// tainted from then on.
func (s *Session) Discard() {
	s.current = nil
	s.host.discarded++
}
