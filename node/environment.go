package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Ground is a node's environment. It supplies storage, network, clock and state machine each time the node opens a
// replica. [Start] uses a data directory and TCP; [StartOn] accepts any implementation.
type Ground interface {
	// Open returns the parts of a new replica, and leaves nothing open if it fails. Calling stop ends that replica
	// with an error. stop does not block, and may be called repeatedly from any goroutine.
	Open(stop func(error)) (*Parts, error)
	// FindEvidence returns the divergence that KeepEvidence stored, or nil.
	FindEvidence() (*KnownDivergenceError, error)
	// KeepEvidence stores a divergence durably and returns its location.
	KeepEvidence(*Evidence) (string, error)
}

// Parts are the external dependencies of a replica. When the replica stops, it closes Network, Machine and Checkpoints,
// and then calls Close.
type Parts struct {
	// Logs holds the log, and Stable the term and the vote. Stores on disk should be wrapped in raftguard.CheckedLog
	// and raftguard.StrictStable.
	Logs   raft.LogStore
	Stable raft.StableStore
	// Checkpoints must come from OpenCheckpoints, and may be wrapped.
	Checkpoints Checkpoints
	Network     Network
	Machine     Machine
	// Audit is the Audit method of the underlying *fsm.Machine, or nil.
	Audit func(context.Context) (fsm.AuditResult, error)
	// Outcalls is the underlying *fsm.Machine. If it is nil, this replica sends no HTTP outcalls, and they time out.
	// The replica also asks it for modules that were uploaded in chunks, to compile them before their round, and
	// has it map its state (Config.MapState).
	Outcalls *fsm.Machine
	// Marker records durably whether the replica is still joining: it started with empty stores and has not caught up.
	Marker raftguard.Marker
	// Commits, if not nil, remembers the newest committed entry across restarts. If a leader lacks that entry, the
	// replica quarantines its log instead of overwriting it.
	Commits raftguard.CommitHint
	// Greeter performs the handshakes on Network's connections. If it is nil, peers' cluster identities are not
	// compared, and each replica bootstraps without asking the others whether the cluster already exists.
	Greeter Greeter
	// Damaged, if not nil, receives a value after a checkpoint was quarantined. It must be buffered.
	Damaged <-chan struct{}
	// Now is the wall clock from which a leader takes the time of rounds. Required.
	Now func() time.Time
	// Chance fills a slice with random bytes, for the identity and the keys of a cluster. nil means crypto/rand.
	Chance func([]byte)
	// Entropy returns fresh entropy for a round or a query. It is called concurrently. nil means fsm.NewEntropy.
	Entropy func() fsm.Entropy
	// Check, if not nil, is called periodically to verify that the storage still exists. An error stops the replica.
	Check func() error
	// Close closes Logs, Stable and Commits.
	Close func() error
}

// Checkpoints is a checkpoint store: a *snapshot.Store, or a wrapper of one.
type Checkpoints interface {
	raft.SnapshotStore
	// BeginTransfer starts to receive a checkpoint, reusing the pages that are already stored.
	BeginTransfer() (*snapshot.Transfer, error)
	// Close aborts writes and merges. It is called twice: before and after Raft shuts down.
	Close() error
}

// Network carries Raft's messages between replicas. A replica's Raft address is its ID.
type Network = raftguard.Transport

// Machine is the replicated state machine: an *fsm.Machine, or a wrapper of one.
type Machine interface {
	raft.FSM
	raft.ConfigurationStore
	Query(fsm.Query) (fsm.QueryResult, error)
	Inspect(*fsm.Message) (refusal string, err error)
	Refusal(fsm.Code) string
	Compile(fsm.Code) (hash canister.ModuleHash, refusal string, err error)
	Await(context.Context, fsm.Ref) (fsm.Answer, error)
	HasWork() bool
	NextTimer() (time int64, set bool)
	WaitIndex(ctx context.Context, index uint64) error
	Latest() fsm.Attestation
	Roots(from fsm.RoundNumber, limit int) []fsm.Attestation
	Status() fsm.MachineStatus
	Limits() fsm.Limits
	Interface(canister string) (did string, found bool)
	View(ctx context.Context, round fsm.RoundNumber) (*fsm.StateView, error)
	Close() error
}

// close closes all parts that are not nil. It leaves p.Machine open if that is the Machine passed in.
func (p *Parts) close(kept Machine) error {
	var errs []error
	if p.Network != nil {
		errs = append(errs, p.Network.Close())
	}
	if p.Machine != nil && p.Machine != kept {
		errs = append(errs, p.Machine.Close())
	}
	if p.Checkpoints != nil {
		errs = append(errs, p.Checkpoints.Close())
	}
	return errors.Join(append(errs, p.Close())...)
}

// OpenCheckpoints opens a checkpoint store. Starting with the newest checkpoint, it verifies the data that a restore
// reads, and quarantines corrupt checkpoints until it finds a valid one. All other data is verified on use.
func OpenCheckpoints(c snapshot.Config) (*snapshot.Store, error) {
	store, err := snapshot.OpenStore(c)
	if err != nil {
		return nil, fmt.Errorf("open checkpoints: %w", err)
	}
	for {
		metas, err := store.List()
		if err != nil {
			return nil, err
		}
		if len(metas) == 0 {
			return store, nil
		}
		id := metas[0].ID
		err = checkCheckpoint(store, id)
		if err == nil {
			return store, nil
		}
		if !snapshot.IsDamage(err) {
			return nil, fmt.Errorf("verify checkpoint %s: %w", id, err)
		}
	}
}

// checkCheckpoint verifies a checkpoint. If the error matches snapshot.IsDamage, the store has quarantined it.
func checkCheckpoint(store *snapshot.Store, id string) error {
	c, err := store.OpenCheckpoint(id)
	if err != nil {
		return err
	}
	return errors.Join(fsm.CheckCheckpoint(c), c.Close())
}

// SyncNetwork is a Network with separate connections for checkpoints, over which only missing pages are sent. On any
// other Network, Raft sends whole checkpoints.
type SyncNetwork interface {
	Network
	// OpenSync connects to a node for one checkpoint.
	OpenSync(to raft.ServerAddress) (net.Conn, error)
	// TakeSync sets the handler for connections that peers open with OpenSync. Each call runs on its own goroutine. The
	// connection is closed when the handler returns or the network is closed.
	TakeSync(take func(from string, conn net.Conn))
}
