package node

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/logfile"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// unusable reports whether an opening failed because of what is on the disk, in a way that no other opening can do better.
func unusable(err error) bool {
	var damage *logfile.DamageError
	return errors.As(err, &damage) || raftguard.IsLoss(err)
}

// corruptEntry reports whether a replica ended because its log holds an entry, or a value beside it, that was damaged where it lies. It
// would end again whenever that is read, however often it is started: as a leader, as soon as a follower lags.
func corruptEntry(reason error) bool {
	var entry *raftguard.EntryError
	var value *raftguard.StableError
	return errors.As(reason, &entry) || errors.As(reason, &value)
}

// errNoneRestored marks a failed opening that found damage in every checkpoint that the log joins on to, and has set them aside. The
// next opening sees the others, if there are any.
var errNoneRestored = errors.New("no checkpoint that the log joins on to can be restored")

// quarantiner is a Ground that can put away what a replica cannot use. The next Open then finds only the term, if that
// was readable, and the replica is joining, strictly (joiner).
type quarantiner interface {
	// SetAside says where it has put the log and the checkpoints. Nothing of the ground may be open.
	SetAside() (string, error)
}

// openOrQuarantine opens a ground. If its log is damaged, or does not join its checkpoints, and other members can send what is
// lost, both are put aside, and the replica starts with nothing.
func openOrQuarantine(res *resources, ground Ground, after error) (*replica, error) {
	r, err := openReplica(res, ground, after)
	for errors.Is(err, errNoneRestored) { // each time there are fewer
		res.logger.Warn("no checkpoint could be restored; opening without", "err", err)
		r, err = openReplica(res, ground, after)
	}
	if !unusable(err) {
		return r, err
	}
	return quarantineAndOpen(res, ground, err)
}

// quarantineAndOpen puts log and checkpoints aside, for a reason, and opens the ground with nothing.
func quarantineAndOpen(res *resources, ground Ground, reason error) (*replica, error) {
	a, able := ground.(quarantiner)
	if !able || res.peers.Alone() {
		return nil, fmt.Errorf("%w; %s", reason, datadir.SingleReplicaAdvice(res.cfg.DataDir, res.cfg.ClusterID, res.cfg.ID))
	}
	where, err := a.SetAside()
	if err != nil {
		return nil, errors.Join(reason, fmt.Errorf("set log and checkpoints aside: %w", err))
	}
	res.logger.Error("log and checkpoints cannot be used and were set aside: this replica votes for nobody until a leader has sent it the state",
		"kept", where, "err", reason)
	r, err := openReplica(res, ground, nil)
	if err == nil {
		r.quarantined = fmt.Sprintf("%s: %v", where, reason)
	}
	return r, err
}
