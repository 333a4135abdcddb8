package fsm

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
)

// Limits is the replicated configuration that bounds messages and state. It is part of the state root, so that two
// replicas with different limits cannot agree by accident. A node's flags never change it.
type Limits struct {
	_ struct{} `cbor:",toarray"`

	// Canister bounds one canister and one execution.
	Canister canister.Limits
	// ArgBytes bounds an argument, at most MaxArgBytes. In a cluster bootstrapped under Rules5 or later, a canister's
	// call may carry 10 MiB and a query may reply 3 MiB, unless ArgBytes or Canister.ReplyBytes was lowered.
	ArgBytes uint64
	// ModuleBytes bounds a module to install, at most MaxModuleBytes.
	ModuleBytes uint64
	// Canisters bounds the number of canisters of the cluster.
	Canisters uint64
	// Sessions bounds the number of open sessions. Opening one more evicts the least recently used.
	Sessions uint64
	// SessionReplyBytes bounds the size of the reply that a session stores for retries. A longer reply is returned to
	// the client but not stored: a retry then learns only that the message ran. From Rules7 on, the stored text of a
	// reject, trap or refusal is shortened to this size, or to 512 bytes if that is more.
	SessionReplyBytes uint64
	// QueueMessages bounds the number of calls from other canisters in one canister's input queue. A further call is
	// rejected with code 2 (SYS_TRANSIENT).
	QueueMessages uint64
	// Calls bounds the calls of one canister that have no response yet. At the limit, the canister receives no new
	// messages and its further calls are rejected with code 2.
	Calls uint64
	// CallBytes bounds the total size of queued call arguments; a call beyond it is rejected with code 2. Responses
	// have a separate budget of the same size; a response beyond it is replaced by a reject with code 1.
	CallBytes uint64
	// TurnMessages and TurnFuel limit how much of its input queue a canister processes in one round: it stops after
	// that many items or that much fuel. From Rules2 on, each item is also charged against TurnFuel for the pages that
	// it may have touched.
	TurnMessages uint64
	TurnFuel     uint64
	// HeartbeatRounds is the number of rounds from one heartbeat to the next; 0 for no heartbeats. From Rules5 on,
	// only rounds that serve a client run them by this count, and it is also the most seconds from one to the next.
	HeartbeatRounds uint64
}

// DefaultLimits returns the limits of a new cluster under Rules1. NewestLimits returns those under NewestRules.
func DefaultLimits() Limits {
	return Limits{
		Canister:          canister.DefaultLimits(),
		ArgBytes:          defaultMessageBytes,
		ModuleBytes:       32 << 20,
		Canisters:         1024,
		Sessions:          16384,
		SessionReplyBytes: 16 << 10,
		QueueMessages:     1024,
		Calls:             1024,
		CallBytes:         256 << 20,
		TurnMessages:      256,
		TurnFuel:          8_000_000_000,
		HeartbeatRounds:   1,
	}
}

// Validate reports every limit that is out of its range.
func (l Limits) Validate() error {
	var errs []error
	check := func(name string, value, low, high uint64) {
		if value < low || value > high {
			errs = append(errs, fmt.Errorf("limit %s is %d, must be %d to %d", name, value, low, high))
		}
	}
	check("ArgBytes", l.ArgBytes, 1, MaxArgBytes)
	check("ModuleBytes", l.ModuleBytes, 1, MaxModuleBytes)
	check("Canisters", l.Canisters, 1, 1<<20)
	check("Sessions", l.Sessions, 1, 1<<20)
	check("SessionReplyBytes", l.SessionReplyBytes, 0, 1<<20)
	check("QueueMessages", l.QueueMessages, 1, 1<<16)
	check("Calls", l.Calls, 1, 1<<16)
	check("CallBytes", l.CallBytes, 1, 384<<20)
	check("TurnMessages", l.TurnMessages, 1, 1<<16)
	check("TurnFuel", l.TurnFuel, 1, 1<<62)
	check("HeartbeatRounds", l.HeartbeatRounds, 0, 1<<32)
	return errors.Join(append(errs, l.Canister.Validate())...)
}
