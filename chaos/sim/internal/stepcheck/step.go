package stepcheck

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/link"
)

// Replica is one run of a replica, from power on to power off. Its methods are safe for concurrent use.
type Replica interface {
	// Number identifies the replica across restarts. The first is 1.
	Number() int
	// Connected reports whether the replica can reach the others. It cannot after a crash, or once it has fenced itself.
	Connected() bool
	// Look calls f with the contents of the log's disk, synced or not. f must not call the Replica.
	Look(f func(*ground.Image))
	// SyncedCheckpoint returns the log index of the newest checkpoint whose files and names are all synced, or 0.
	SyncedCheckpoint() uint64
	// Joining reports whether the replica's marker says that it has yet to catch up. origin is the log index of an
	// imported state, or 0.
	Joining() (joining bool, origin uint64)
	// FollowedTerm returns the newest term whose leader the replica has acknowledged since it opened its stores.
	FollowedTerm() uint64
	// Deliver sends the replica a request, and does not wait. The response is observed as Responding.
	Deliver(request any)
}

// Step is an action of a replica: one of the types below. The slices and pointers in a Step are read-only.
type Step interface{ isStep() }

// Steps of the lifecycle.
type (
	// Starting precedes the opening of the replica's stores.
	Starting struct{}
	// Started follows a successful start, in raft's current term.
	Started struct{ Term uint64 }
	// DataLost follows the loss of the log and the checkpoints, by a fault or by a quarantine.
	DataLost struct{}
	// Joined precedes the change of the replica's marker to say that it has caught up.
	Joined struct{}
)

// Steps of the stores and the state machine.
type (
	// Storing precedes a write to the log.
	Storing struct{ Entries []*raft.Log }
	// Compacting precedes the deletion of the log up to Index, if later entries stay.
	Compacting struct{ Index uint64 }
	// Published follows the checkpoint store's report that the checkpoint at Index is complete.
	Published struct{ Index uint64 }
	// Applying precedes the application of a round or a configuration.
	Applying struct {
		Index, Term   uint64
		Configuration bool
	}
	// Applied follows the application of a round.
	Applied struct{ Index uint64 }
)

// Steps on the network.
type (
	// Leading precedes the replica's first request as the leader of Term.
	Leading struct{ Term uint64 }
	// Requesting precedes a request to a peer, such as a *raft.RequestVoteRequest.
	Requesting struct{ Request any }
	// Responding precedes the response to a peer's request.
	Responding struct{ Request, Response any }
	// Confirmed follows a peer's response, in the same term, to an AppendEntries request that left at Sent. Pipelined
	// requests are left out, because raftguard does not rely on them.
	Confirmed struct {
		Peer int
		Sent time.Time
	}
	// Queried follows the answer to a linearizable query, if the voters have not changed since it arrived.
	Queried struct {
		Arrived time.Time
		Voters  []int
	}
)

// Converged shows a replica after the run's last round. Observers may present handshakes to it.
type Converged struct {
	// Peers is its handshake state.
	Peers *link.Acquaintances
	// Cluster is the cluster identity in its replicated state, and Stored the one in its marker.
	Cluster, Stored link.Identity
}

// Misattested is the replica's reaction to a round that attests a wrong root.
type Misattested struct {
	Wrong fsm.Attestation
	// ApplyErr is the state machine's error for that round.
	ApplyErr error
	// Stopped is set if the node has stopped. Only then are the other fields set: the reason, the evidence on its
	// disk, and the error of a later query.
	Stopped  bool
	StopErr  error
	Evidence *node.Evidence
	QueryErr error
}

func (Starting) isStep()    {}
func (Started) isStep()     {}
func (DataLost) isStep()    {}
func (Joined) isStep()      {}
func (Storing) isStep()     {}
func (Compacting) isStep()  {}
func (Published) isStep()   {}
func (Applying) isStep()    {}
func (Applied) isStep()     {}
func (Leading) isStep()     {}
func (Requesting) isStep()  {}
func (Responding) isStep()  {}
func (Confirmed) isStep()   {}
func (Queried) isStep()     {}
func (Converged) isStep()   {}
func (Misattested) isStep() {}

// Voters returns the numbers of a configuration's voters, in ascending order.
func Voters(conf raft.Configuration) (voters []int) {
	for _, s := range conf.Servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, ground.ReplicaOf(s.ID))
		}
	}
	slices.Sort(voters)
	return voters
}
