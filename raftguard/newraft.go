package raftguard

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// NewRaft keeps two values in the stable store: the state of its Marker, and the Index and Term of a ReopenError.
var (
	joiningKey  = []byte("RaftguardJoining")
	conflictKey = []byte("RaftguardConflict")
)

// Raft is a running raft with its guards.
type Raft struct {
	*raft.Raft
	// Guards provides ReadIndex, for linearizable reads.
	Guards *Guards
	id     raft.ServerID
}

// NewRaft starts raft with all guards, in place of raft.NewRaft. It adds CheckedLog and CheckedStable. The
// stores may be empty, or hold the data of plain raft (see Adopt). If cfg.Marker is nil, it keeps a marker in the
// stable store. If the stores are empty and servers are given, it bootstraps a cluster of those servers.
//
// When Stopped is closed, call Close and look at Err. After a *ReopenError, call NewRaft again with a new transport
// and state machine. If IsLoss is true for the error from NewRaft or Err, and other replicas have the data, move the
// stores away. Then start with empty ones and without servers, so that the replica bootstraps no second cluster.
func NewRaft(conf *raft.Config, cfg Config, servers ...raft.Server) (*Raft, error) {
	cfg.Logs, cfg.Stable = unwrapChecked(cfg.Logs, cfg.Stable)
	if err := Adopt(cfg.Logs, cfg.Stable); err != nil {
		return nil, err
	}
	cfg.Logs, cfg.Stable = CheckedLog(cfg.Logs), CheckedStable(cfg.Stable)
	if err := cfg.loadStored(); err != nil {
		return nil, err
	}
	g, err := Open(cfg)
	if err != nil {
		return nil, err
	}
	if cfg.After != nil {
		err = cfg.Stable.Set(conflictKey, nil)
	}
	if err == nil && len(servers) > 0 {
		err = g.bootstrapOnce(conf, servers)
	}
	if err == nil {
		_, err = g.Start(conf)
	}
	if err != nil {
		return nil, errors.Join(err, g.Close())
	}
	return &Raft{g.raft, g, conf.LocalID}, nil
}

// loadStored fills in two fields of c from the stable store, unless the caller has set them. c.After gets the log
// conflict that an earlier run recorded, if any. c.Marker gets a marker kept in the stable store; for a new store, it
// records that the replica is joining.
func (c *Config) loadStored() error {
	stored, err := c.Stable.Get(conflictKey)
	if err != nil && !isMissing(err) {
		return err
	}
	if len(stored) == 16 && c.After == nil {
		c.After = newConflictError(binary.BigEndian.Uint64(stored), binary.BigEndian.Uint64(stored[8:]))
	}
	if c.Marker != nil {
		return nil
	}
	c.Marker = storedMarker{c.Stable}
	if _, err = c.Stable.GetUint64(termKey); isMissing(err) {
		return c.Stable.SetUint64(joiningKey, 1)
	}
	return err
}

// bootstrapOnce bootstraps a cluster of servers, unless the stores already hold state. If this replica is the only
// member of a new cluster, it also ends the joining state, since there is no leader to catch up with.
func (g *Guards) bootstrapOnce(conf *raft.Config, servers []raft.Server) error {
	err := g.Bootstrap(conf, raft.Configuration{Servers: servers})
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("bootstrap: %w", err)
	}
	last, err := g.log.LastIndex()
	if err == nil && len(servers) == 1 && servers[0].ID == conf.LocalID && last == bootstrapIndex {
		g.Joined()
	}
	return err
}

// storedMarker is a Marker in a stable store.
type storedMarker struct{ stable raft.StableStore }

func (m storedMarker) Joining() (bool, error) {
	n, err := m.stable.GetUint64(joiningKey)
	if isMissing(err) {
		return false, nil
	}
	return n != 0, err
}

func (m storedMarker) Joined() error  { return m.stable.SetUint64(joiningKey, 0) }
func (m storedMarker) String() string { return string(joiningKey) + " in the stable store" }

// BootstrapCluster calls raft.Raft.BootstrapCluster. If the replica is the only member, it also calls [Guards.Joined],
// since there is no leader to catch up with.
func (r *Raft) BootstrapCluster(first raft.Configuration) raft.Future {
	if len(first.Servers) == 1 && first.Servers[0].ID == r.id && r.LastIndex() == 0 {
		r.Guards.Joined()
	}
	return r.Raft.BootstrapCluster(first)
}

// Apply calls raft.Raft.Apply, and calls Guards.Applied when the caller waits for the future.
func (r *Raft) Apply(cmd []byte, timeout time.Duration) raft.ApplyFuture {
	return r.ApplyLog(raft.Log{Data: cmd}, timeout)
}

// ApplyLog calls raft.Raft.ApplyLog, and calls Guards.Applied when the caller waits for the future.
func (r *Raft) ApplyLog(entry raft.Log, timeout time.Duration) raft.ApplyFuture {
	return &guardedFuture{ApplyFuture: r.Raft.ApplyLog(entry, timeout), guards: r.Guards}
}

type guardedFuture struct {
	raft.ApplyFuture
	guards *Guards
	once   sync.Once
}

func (f *guardedFuture) Error() error {
	f.once.Do(func() { f.guards.Applied(f.ApplyFuture) })
	return f.ApplyFuture.Error()
}

// Stopped returns a channel that is closed once a guard has stopped the replica. The replica then neither sends nor
// applies anything.
func (r *Raft) Stopped() <-chan struct{} { return r.Guards.cfg.Fence.Stopped() }

// Err returns why a guard has stopped the replica, or nil.
func (r *Raft) Err() error { return r.Guards.cfg.Fence.Err() }

// Close stops raft and closes the transport. Use it in place of Shutdown, and close the stores if it returns nil.
func (r *Raft) Close(ctx context.Context) error {
	if err := r.Guards.Shutdown(ctx); err != nil {
		return err
	}
	var err error
	var reopen *ReopenError
	if errors.As(r.Err(), &reopen) && reopen.Index > 0 {
		value := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, reopen.Index), reopen.Term)
		err = r.Guards.cfg.Stable.Set(conflictKey, value)
	}
	return errors.Join(err, r.Guards.Close())
}
