package node

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// unusable reports whether err means corrupt or lost data, which reopening cannot fix.
func unusable(err error) bool {
	var corruption *logstore.DamageError
	return errors.As(err, &corruption) || raftguard.IsLoss(err)
}

// corruptEntry reports whether a replica stopped on a corrupt log entry or stable value. After a plain restart it
// would fail again on the next read.
func corruptEntry(reason error) bool {
	var entry *raftguard.EntryError
	var value *raftguard.StableError
	return errors.As(reason, &entry) || errors.As(reason, &value)
}

// lostCommit reports whether a replica stopped because the leader lacks committed entries.
func lostCommit(reason error) bool { return errors.As(reason, new(*raftguard.LostCommitError)) }

// errNoneRestored means that every checkpoint from which the log continues without a gap was corrupt, and has been
// quarantined. Opening the replica again tries the remaining checkpoints.
var errNoneRestored = errors.New("no checkpoint that connects to the log can be restored")

// quarantiner is an environment (Ground) that can quarantine its log and checkpoints. The next Open then finds empty
// stores, except for the term if that was readable, and a marker that keeps the replica from voting until it has caught
// up.
type quarantiner interface {
	// SetAside moves the log and the checkpoints, which must be closed, and returns their new location.
	SetAside() (string, error)
}

// quarantineOf returns the function that quarantines the data of env, or nil if env does not support quarantine.
func quarantineOf(env Ground) func(reason error) (string, error) {
	switch env := env.(type) {
	case *diskEnvironment:
		return env.quarantine
	case quarantiner:
		return func(error) (string, error) { return env.SetAside() }
	}
	return nil
}

// openOrQuarantine opens a replica. If its log is corrupt or does not connect to a checkpoint, and peers can send the
// state, it quarantines the data and starts empty. The last argument is the error that stopped the previous replica, or
// nil.
func openOrQuarantine(res *resources, env Ground, after error) (*replica, error) {
	r, err := openReplica(res, env, after)
	for errors.Is(err, errNoneRestored) { // each attempt removes a checkpoint
		res.logger.Warn("no checkpoint could be restored; opening without", "err", err)
		r, err = openReplica(res, env, after)
	}
	if !unusable(err) {
		return r, err
	}
	return quarantineAndOpen(res, env, err)
}

// quarantineAndOpen quarantines the log and the checkpoints, and opens an empty replica. It fails instead if env does
// not support quarantine, or if there is no peer to send the state.
func quarantineAndOpen(res *resources, env Ground, reason error) (*replica, error) {
	quarantine := quarantineOf(env)
	if quarantine == nil || res.peers.Alone() {
		return nil, fmt.Errorf("%w; %s",
			reason, datadir.SingleReplicaAdvice(res.cfg.DataDir, res.cfg.ClusterID, res.cfg.ID))
	}
	where, err := quarantine(reason)
	if err != nil {
		return nil, errors.Join(reason, fmt.Errorf("quarantine log and checkpoints: %w", err))
	}
	res.logger.Error("log and checkpoints cannot be used and were quarantined: "+
		"this replica does not vote until a leader has sent it the state",
		"kept", where, "err", reason)
	r, err := openReplica(res, env, nil)
	// For lost commits, Status reads the details from the quarantine folder instead.
	if err == nil && !lostCommit(reason) {
		r.quarantined = fmt.Sprintf("%s: %v", where, reason)
	}
	return r, err
}
