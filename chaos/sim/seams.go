package sim

import (
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Seams wrap the parts of a run's replicas. They are the only way to plant a bug, and can also replace the state
// machine. Each function may be nil; it is called with the replica's number for every incarnation.
type Seams struct {
	// Logs and Stable wrap the simulated disk, below the recording layer.
	Logs   func(replica int, under raft.LogStore) raft.LogStore
	Stable func(replica int, under raft.StableStore) raft.StableStore
	// Files wraps the simulated file system. Its Open must return a real operating system file.
	Files func(replica int, under snapshot.FS) snapshot.FS
	// Checkpoints, Machine and Network wrap their parts below the recording layer.
	Checkpoints func(replica int, under node.Checkpoints) node.Checkpoints
	Machine     func(replica int, under node.Machine) node.Machine
	Network     func(replica int, under node.Network) node.Network
	// NewMachine replaces fsm.New, for programs whose engine is absent or elsewhere. cfg has no engine. Replica 0
	// denotes a machine for replay.
	NewMachine func(replica int, cfg fsm.Config) (Machine, error)
	// Tracking lies between canisters and the tracker of a replica's memories.
	Tracking func(replica int, under memstore.Tracking) memstore.Tracking
	// Replays also applies Machine to the replay machines, as replica 0, for a bug that affects every execution of a
	// round.
	Replays bool
	// Event changes what is recorded; false leaves it out.
	Event func(*history.Event) bool
	// Without leaves checkers out, by name.
	Without []string
	// Bare runs hashicorp/raft by itself in place of node: without any of node's guards.
	Bare bool
	// Causes returns the causes of a verdict, for Result.Causes.
	Causes func(*check.Verdict) []string
	// StaleReads answers linearizable queries without confirming leadership.
	StaleReads bool
}
