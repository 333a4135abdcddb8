package wire

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/hashicorp/raft"
)

// Outcome says whether a failed request may have taken effect.
type Outcome uint8

const (
	// OutcomeRefused: the request certainly did not happen.
	OutcomeRefused Outcome = 1
	// OutcomeUnknown: the request may have happened, or may still happen.
	OutcomeUnknown Outcome = 2
)

// String returns the outcome's name in the HTTP API.
func (o Outcome) String() string {
	switch o {
	case OutcomeRefused:
		return "refused"
	case OutcomeUnknown:
		return "unknown"
	}
	return fmt.Sprintf("outcome(%d)", uint8(o))
}

// MarshalText implements encoding.TextMarshaler.
func (o Outcome) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (o *Outcome) UnmarshalText(text []byte) error {
	for _, known := range [...]Outcome{OutcomeRefused, OutcomeUnknown} {
		if known.String() == string(text) {
			*o = known
			return nil
		}
	}
	return fmt.Errorf("unknown outcome %q", text)
}

// OutcomeError attaches an outcome to an error.
type OutcomeError struct {
	Outcome Outcome
	Err     error
}

func (e *OutcomeError) Error() string { return e.Err.Error() }

func (e *OutcomeError) Unwrap() error { return e.Err }

// Refused marks err as the failure of a request that did not take effect.
func Refused(err error) error { return &OutcomeError{OutcomeRefused, err} }

// Unknown marks err as the failure of a request that may have taken effect.
func Unknown(err error) error { return &OutcomeError{OutcomeUnknown, err} }

// OutcomeOf returns the outcome attached to err, or OutcomeUnknown if there is none.
func OutcomeOf(err error) Outcome {
	if call, ok := errors.AsType[*OutcomeError](err); ok {
		return call.Outcome
	}
	return OutcomeUnknown
}

// Reasons of a refusal. Each can be retried later or elsewhere.
var (
	// ErrNotLeader: only the leader takes updates and linearizable queries.
	ErrNotLeader = errors.New("this node is not the leader")
	// errTransferring: a leader accepts no rounds during a leadership transfer.
	errTransferring = fmt.Errorf("%w any more: it is transferring leadership", ErrNotLeader)
	// ErrBusy: the queue of messages is full; wait before sending more.
	ErrBusy = errors.New("too many messages wait on this node: send slower")
	// ErrStopping: the node is being stopped.
	ErrStopping = errors.New("this node is stopping")
	// ErrLostCommits: the node's log lacks committed entries, and no leader has repaired it yet.
	ErrLostCommits = errors.New("has lost committed log entries")
)

// Classify converts the error that Raft returned for a proposed round into the error for the round's messages. The
// result is marked as refused if the round certainly did not enter the log, and as unknown otherwise.
func Classify(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return Refused(ErrNotLeader)
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return Refused(fmt.Errorf("%w: the leader's Raft took no round in time", ErrBusy))
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return Refused(errTransferring)
	case errors.Is(err, raft.ErrLeadershipLost):
		return Unknown(errors.New("leadership was lost while the message was on its way to the other replicas"))
	case errors.Is(err, raft.ErrRaftShutdown):
		return Unknown(errors.New("the node stopped while the message was on its way to the other replicas"))
	}
	return Unknown(err)
}

// errBadRequest marks an invalid request, which no retry can fix.
var errBadRequest = errors.New("bad request")

// BadRequest returns a refusal with HTTP status 400.
func BadRequest(format string, args ...any) error {
	return &StatusError{http.StatusBadRequest, fmt.Errorf("%w: %w", errBadRequest, fmt.Errorf(format, args...))}
}

// StatusError is a refusal with a specific HTTP status. The server reports it as refused, but OutcomeOf does so only if
// it is also marked with Refused.
type StatusError struct {
	Code int
	Err  error
}

func (e *StatusError) Error() string { return e.Err.Error() }

func (e *StatusError) Unwrap() error { return e.Err }
