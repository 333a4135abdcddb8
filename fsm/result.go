package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Status says how a message ended. Its numbers are part of the state (results are kept in sessions).
type Status uint8

const (
	// StatusReplied: the canister answered; its changes are kept.
	StatusReplied Status = 1
	// StatusRejected: the canister answered with a reject of its own; its changes are kept.
	StatusRejected Status = 2
	// StatusNoReply: the method returned without an answer; its changes are kept.
	StatusNoReply Status = 3
	// StatusTrapped: the canister trapped; the changes of the trapping execution are discarded.
	StatusTrapped Status = 4
	// StatusOutOfFuel: an execution used up its fuel; its changes are discarded.
	StatusOutOfFuel Status = 5
	// StatusRefused: the state machine did not run the message (no such canister, a bad module, a limit …).
	StatusRefused Status = 6
	// StatusSessionExpired: the session was never opened, or was evicted because too many were open. The message did
	// not run now. Whether an earlier copy of it ran is unknown.
	StatusSessionExpired Status = 7
	// StatusStale: the sequence number is older than the session's newest. The message did not run now, but may have
	// run before.
	StatusStale Status = 8
	// StatusPending: the message ran, but its canister is waiting for responses to its own calls and will answer in a
	// later round. Pass Result.Ref to Machine.Await for the final result.
	StatusPending Status = 9

	lastStatus = StatusPending
)

// String returns the name of the status, as used in the client protocol.
func (s Status) String() string {
	names := [...]string{StatusReplied: "replied", StatusRejected: "rejected", StatusNoReply: "no-reply",
		StatusTrapped: "trapped", StatusOutOfFuel: "out-of-fuel", StatusRefused: "refused",
		StatusSessionExpired: "session-expired", StatusStale: "stale", StatusPending: "pending"}
	if int(s) < len(names) && names[s] != "" {
		return names[s]
	}
	return fmt.Sprintf("status(%d)", uint8(s))
}

// MarshalText returns the name of the status.
func (s Status) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads the word that MarshalText writes, also for the zero Status of a session that has no result yet.
func (s *Status) UnmarshalText(text []byte) error {
	for c := Status(0); c <= lastStatus; c++ {
		if c.String() == string(text) {
			*s = c
			return nil
		}
	}
	return frozen.Errorf("unknown status %q", text)
}

// Result is the outcome of one message: a value that all replicas agree on.
type Result struct {
	_ struct{} `cbor:",toarray"`

	Status Status
	// Reply is the canister's answer (Replied), or the new session's number as 8 bytes big endian (open-session).
	Reply []byte
	// RejectCode is the code of a reject; 0 otherwise.
	RejectCode uint32
	// Text is the reject's or the trap's message, the reason of a refusal, or the findings of a Guard.
	Text string
	// Fuel is the fuel that the message used in all its executions.
	Fuel uint64
	// Round is the round in which the message was answered or became pending. For a duplicate, it is the round of the
	// original's result.
	Round RoundNumber
	// Ref names the message while it is pending; zero otherwise.
	Ref Ref
	// Ahead is by how many nanoseconds the canister's clock was ahead of the round's time, after sleeps, when the
	// answering execution began. It is not stored, so it is meaningless for a duplicate.
	Ahead int64 `cbor:"-" json:"-"`
}

// RoundResult is the result of applying one round.
type RoundResult struct {
	Round RoundNumber
	// Index is the round's Raft log index.
	Index uint64
	// Time is the round's time as messages saw it.
	Time int64
	Root pagetrie.Hash
	// Results are in the order of the round's messages.
	Results []Result
	// Completed are messages of earlier rounds that were pending and have been answered in this one.
	Completed []Completion
	// Fuel is the total fuel used by the round's updates, calls, callbacks, timers and heartbeats.
	Fuel uint64
}

// Completion is the final result of a pending message.
type Completion struct {
	Ref    Ref
	Result Result
}

// DivergedError reports that this replica's state root after a round differs from the root that a leader attested. The
// replica's machine has then stopped, and the replica must not serve clients.
type DivergedError struct {
	// Round is the attested round.
	Round RoundNumber
	// Own is this replica's state root after that round, and Attested the root that the leader reported.
	Own, Attested pagetrie.Hash
	// FoundAt is the round that carried the attestation.
	FoundAt RoundNumber
}

func (e *DivergedError) Error() string {
	return fmt.Sprintf("diverged at round %d: own root %s, the leader attests %s (found while applying round %d)",
		e.Round, e.Own, e.Attested, e.FoundAt)
}
