package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/httpapi"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

func (n *Node) serverConfig() httpapi.Config {
	c := &n.cfg
	return httpapi.Config{
		ID: c.ID, ClusterID: c.ClusterID, HTTPAddr: c.HTTPAddr, Peers: c.Peers, AllowHosts: c.AllowHosts,
		AllowOrigins: c.AllowOrigins, Timeline: c.Timeline,
		TokensFile: c.TokensFile, QueueBytes: c.QueueBytes, ElectionTimeout: c.ElectionTimeout,
		RequestTimeout: c.RequestTimeout, PeerTimeout: c.PeerTimeout, StopGrace: c.StopGrace,
		Sockets: c.Sockets, Keys: n.keys, Logger: n.logger, Logs: n.logBuffer, Metrics: n.metrics,
	}
}

// apiBackend implements httpapi.Backend without adding exported methods to Node.
type apiBackend struct{ *Node }

func (b apiBackend) Peers() []Peer { return b.peers.Members() }

func (b apiBackend) Peer(id string) (Peer, bool) { return b.peers.Peer(id) }

func (b apiBackend) State() State {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.state
}

func (b apiBackend) Serving() (httpapi.Replica, error) {
	r, err := b.serving()
	if err != nil {
		return nil, err
	}
	return apiReplica{r}, nil
}

func (b apiBackend) Current() httpapi.Replica {
	if r := b.current(); r != nil {
		return apiReplica{r}
	}
	return nil
}

func (b apiBackend) Machine() httpapi.Machine {
	if m := b.machine(); m != nil {
		return m
	}
	return nil
}

// apiReplica implements httpapi.Replica.
type apiReplica struct{ *replica }

func (r apiReplica) IsLeader() bool { return r.raft.State() == raft.Leader }

func (r apiReplica) LastContact() time.Time { return r.raft.LastContact() }

func (r apiReplica) Members() MembersReport { return r.members.Report() }

func (r apiReplica) Machine() httpapi.Machine { return r.machine }

func (r apiReplica) RoundTime() time.Time { return r.clocks.RoundTime() }

func (r apiReplica) Advance() { r.batcher.Advance() }

func (r apiReplica) AwaitBootstrap(ctx context.Context) error { return r.members.AwaitBootstrap(ctx) }

// Identity prefers the settled identity: while a restored replica replays its log, its state has that of the backup.
func (r apiReplica) Identity() fsm.ClusterIdentity {
	if own := r.members.Hello(); own.Settled {
		return fsm.ClusterIdentity(own.Identity)
	}
	return r.machine.Status().Cluster
}

func (r apiReplica) WaitLinearizable(ctx context.Context) error { return r.waitLinearizable(ctx) }

func (r apiReplica) BeginLinearizable() func(context.Context) error {
	read := r.reader.Begin()
	return func(ctx context.Context) error { return r.waitReadIndex(ctx, read) }
}

func (r apiReplica) Query(q fsm.Query) (Answer, error) { return r.read(q) }

func (r apiReplica) QueryLinearized(ctx context.Context, q fsm.Query) (Answer, error) {
	return r.readLinearized(ctx, q)
}

func (r apiReplica) Enqueue(m fsm.Message) (httpapi.Ticket, error) { return r.batcher.SubmitOrdered(m) }

func (r apiReplica) Leader() string {
	_, id := r.raft.LeaderWithID()
	return string(id)
}

func (r apiReplica) Submit(ctx context.Context, m fsm.Message) (Answer, error) {
	return r.batcher.Submit(ctx, m)
}

func (r apiReplica) Checkpoint(ctx context.Context, isOptional bool) (io.ReadCloser, int64, error) {
	if err := r.checkpointer.now(ctx, isOptional); err != nil {
		return nil, 0, err
	}
	metas, err := r.checkpoints.List()
	if err == nil && len(metas) == 0 {
		err = errors.New("there is no checkpoint yet: no round was applied")
	}
	if err != nil {
		return nil, 0, wire.Refused(err)
	}
	meta, stream, err := r.checkpoints.Open(metas[0].ID)
	if err != nil {
		return nil, 0, wire.Refused(err)
	}
	return stream, meta.Size, nil
}

func (r apiReplica) HoldLog(request wire.Hold) error { return r.checkpointer.hold.renew(request) }

func (r apiReplica) Rounds(after uint64, each func(wire.LogRound) error) error {
	log := r.guards.Log()
	var before raft.Log
	for index, last := after+1, r.raft.LastIndex(); index <= last; index++ {
		var entry, again raft.Log
		err := log.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) { // writers before 0.12 look for raft's text
			err = fmt.Errorf("%w: %w", wire.ErrCompacted, err)
		}
		if err == nil && before.Index > 0 && (log.GetLog(before.Index, &again) != nil || again.Term != before.Term) {
			err = errors.New("the log has changed meanwhile") // by a new leader, or by compaction
		}
		// Check the fence too: for a corrupt entry, the guarded log stops the replica instead of returning an error.
		if err = errors.Join(r.fence.Err(), err); err != nil {
			return fmt.Errorf("read log entry %d: %w", index, err)
		}
		if before = entry; entry.Type == raft.LogCommand {
			if err := each(wire.LogRound{Index: index, Data: entry.Data}); err != nil {
				return err
			}
		}
	}
	return nil
}

// ValidateOrigin checks an entry of Config.AllowOrigins.
func ValidateOrigin(origin string) error { return httpapi.ValidateOrigin(origin) }
