package session

import (
	"cmp"
	"errors"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// FailureKind says how an operation has failed.
type FailureKind int

const (
	// Error is one that the method has returned.
	Error FailureKind = iota + 1
	Panic
	Goexit
	// StartFailed is any failure of the constructor.
	StartFailed

	// These calls have got no response.

	Crash
	Hang
	OutOfMemory

	// These calls have returned, but have broken raft's contract.

	NilSnapshot
	WrongReplyCount
	DroppedWriteError
	DroppedCloseError
	UnreadSnapshot
	ChangedEntry
	ChangedResult
	// Hazard may harm a server. Its Text is the evidence.
	Hazard

	// These are no fault of the machine's.

	// NotApplicable is an allowed outcome that leaves the rest of the run without a purpose.
	NotApplicable
	// Unreadable is a reply or a state of which no image could be made, or a real snapshot that could not be stored.
	Unreadable
	// HostError has its cause in Failure.Err.
	HostError
)

// Failure describes the call at which a run has ended.
type Failure struct {
	Kind FailureKind
	Op   protocol.Op
	// Method names the method or the property, as a directive does.
	Method string
	// At is the Apply.At of the entry that has led to it, or -1.
	At int
	// Entries are those that may be the cause: a batch, or a pipeline that has got no response.
	Entries []protocol.Entry
	// Text may quote the machine's data.
	Text string

	// Response is that of the call, or zero.
	Response protocol.Response
	// Err is set for a call without a response.
	Err error
	// Blocked is set for a Hang in which the call has waited.
	Blocked *protocol.Blocked
	// DuringPersist is set if Persist was running when the process ended.
	DuringPersist bool
	// SharedProcess is set if that process had had other machines.
	SharedProcess bool
	// IsRestart is set for StartFailed on the folder of an earlier machine.
	IsRestart bool
}

// Is reports whether f has one of the kinds. Here and in the next four methods, f may be nil.
func (f *Failure) Is(kinds ...FailureKind) bool { return f != nil && slices.Contains(kinds, f.Kind) }

// HasEnded reports whether the process has ended.
func (f *Failure) HasEnded() bool { return f.Is(Crash, Hang, OutOfMemory) }

// IsAtEntry reports whether the application of an entry has led to f.
func (f *Failure) IsAtEntry() bool { return f != nil && f.At >= 0 }

// IsProperty reports whether a property has returned an error or has panicked.
func (f *Failure) IsProperty() bool { return f != nil && f.Response.Property != "" }

// WaitsOnChannel reports whether the call has hung on a channel.
func (f *Failure) WaitsOnChannel() bool { return f != nil && f.Blocked != nil && f.Blocked.OnChannel }

// HasReturned reports whether the method has neither panicked nor ended with its process.
func (f *Failure) HasReturned() bool { return f.Kind != Panic && !f.HasEnded() }

// Phase returns that of the call.
func (f *Failure) Phase() Phase { return phases[f.Op] }

// methodOf returns the operation whose call a request begins or continues.
func methodOf(op protocol.Op) protocol.Op {
	if op == protocol.Resume {
		return protocol.Persist
	}
	return op
}

func newFailure(kind FailureKind, op protocol.Op, text string) *Failure {
	return &Failure{Kind: kind, Op: methodOf(op), Method: op.String(), At: -1, Text: text}
}

// failureIn returns the failure that a response reports, or nil.
func (s *Session) failureIn(op protocol.Op, out *protocol.Response) (f *Failure) {
	switch {
	case out.Unreadable != "" && !(s.IsReal && phases[op] == InApply):
		f = newFailure(Unreadable, op, out.Unreadable)
	case out.IsGoexit:
		f = newFailure(Goexit, op, out.Panic)
	case out.Panic != "":
		f = newFailure(Panic, op, out.Panic)
	case out.ChangesEntry && (s.MayChangeEntries == nil || !s.MayChangeEntries()):
		f = newFailure(ChangedEntry, protocol.Apply, "the machine changed Log.Data")
		if op == protocol.Capture {
			f.Text += " of an earlier entry"
		}
	case out.Error != "":
		f = newFailure(Error, op, out.Error)
	case out.IsNil:
		f = newFailure(NilSnapshot, op, "it returned neither a snapshot nor an error")
	case out.Changed != nil:
		f = newFailure(ChangedResult, op, "its result has changed")
		f.Method = out.Changed.Method
	default:
		return nil
	}

	if f.Is(Unreadable, Goexit, Panic) {
		s.current.isBroken.Store(true)
	}
	f.Method = cmp.Or(out.Property, f.Method)
	f.Response = *out
	return f
}

// failureOfEnd describes a request that has got no response.
func (s *Session) failureOfEnd(r protocol.Request, err error) *Failure {
	s.current.isBroken.Store(true)
	f := newFailure(OutOfMemory, r.Op, "it "+err.Error())
	f.Err = err
	f.Entries = slices.Concat(r.Entries, r.Following)
	f.DuringPersist = s.current.isPersisting.Load()
	f.SharedProcess = s.host.machines > 1

	switch end, hasEnded := errors.AsType[*process.Ended](err); {
	case !hasEnded:
		f.Kind = HostError
	case end.Crashed:
		f.Kind = Crash
	case end.Hung:
		f.Kind = Hang
		f.Blocked = end.Blocked
	}
	return f
}
