package membership

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// Handshaker is how replicas learn of each other before they exchange a message of Raft. Every message that arrives is from a replica that
// the Acquaintances have admitted as it is now.
type Handshaker interface {
	// Introduce gives what this replica says of itself. Nobody is answered before.
	Introduce(*link.Acquaintances)
	// Ask asks a replica what it says of itself. Of one that does not fit, that is there beside the error.
	Ask(to raft.ServerAddress, timeout time.Duration) (*link.Hello, error)
	// Renew makes all replicas greet again.
	Renew()
}

// identityStore is a Marker that keeps the cluster's identity, whatever becomes of log and checkpoints.
type identityStore interface {
	Identity() (link.Identity, error)
	Belong(to link.Identity) error
}

// clusterIdentity is what a replica knows of the cluster that it belongs to.
//
// A charter in the log gives a cluster its identity (fsm.Charter). The replica has settled on it, for ever, when it has applied the charter, or
// when a leader that has settled sends it something. A leader settles, and makes all others greet it again, before it takes the first message of
// a client. So no replica holds a client's message without knowing for which cluster, and from then on it hears no leader and no candidate of another:
// replicas that lost their disks may found a cluster of their own, but not change what is here.
type clusterIdentity struct {
	store      identityStore // nil keeps nothing
	handshaker Handshaker    // nil: nobody is compared
	known      *link.Acquaintances
	state      func() fsm.MachineStatus
	logger     *slog.Logger
	stop       func(error)

	// mu is held while the replica settles, and guards charter: where the log has the charter that the replica has not settled on, 0 for nowhere.
	mu             sync.Mutex
	bootstrapIndex uint64
}

// newClusterIdentity knows what the marker keeps; look must be called before raft is started.
func newClusterIdentity(cfg *Config) (*clusterIdentity, error) {
	own := link.Hello{Cluster: cfg.ClusterID, From: cfg.ID, Rules: uint64(fsm.NewestRules), Engine: canister.EngineCompatibility()}
	own.Members = cfg.Peers.book.Founders()
	keeper, _ := cfg.Marker.(identityStore)
	var err error
	if keeper != nil {
		own.Identity, err = keeper.Identity()
		own.Settled = own.Identity.Known()
	}
	known := link.NewAcquaintances(own, func(m link.Mismatch) {
		cfg.Logger.Error("no connection with another replica", "peer", m.Peer, "reason", m.Reason)
	})
	return &clusterIdentity{store: keeper, handshaker: cfg.Handshaker, known: known, state: cfg.Machine.Status, logger: cfg.Logger, stop: cfg.Fence.Stop}, err
}

// load finds out what the replica has. A replica that belonged to a cluster, and has nothing of it any more, votes for nobody.
func (b *clusterIdentity) load(guards *raftguard.Guards, checkpoints raft.SnapshotStore) error {
	metas, err := checkpoints.List()
	if err != nil {
		return err
	}
	if len(metas) > 0 {
		b.setHolding(link.HoldsRounds)
	}
	if err := b.read(guards.Log()); err != nil {
		return err
	}
	_, strictly := guards.Joining()
	if own := b.known.Own(); own.Holding == link.HoldsNothing && (own.Settled || strictly) {
		guards.Abstain(true)
		b.setHolding(link.LostRounds)
	}
	return nil
}

// read looks for rounds in the log, and for its charter.
func (b *clusterIdentity) read(log raft.LogStore) error {
	first, err := log.FirstIndex()
	last, lastErr := log.LastIndex()
	if err := errors.Join(err, lastErr); err != nil || last == 0 {
		return err
	}
	for at := first; at <= last && !b.complete(); at++ {
		entry := new(raft.Log)
		if err := log.GetLog(at, entry); errors.Is(err, raft.ErrLogNotFound) {
			continue
		} else if err != nil {
			return fmt.Errorf("look for the charter: %w", err)
		}
		b.stored([]*raft.Log{entry})
	}
	return nil
}

// commonRules returns the newest rule set that all members know, by their handshakes. A member that has not been heard
// is assumed to know the rule set unheard.
func (b *clusterIdentity) commonRules(members []string, unheard fsm.Rules) fsm.Rules {
	rules, self := fsm.NewestRules, b.known.Own().From
	for _, id := range members {
		if h := b.known.Heard(id); h != nil {
			rules = min(rules, fsm.Rules(h.Rules))
		} else if id != self {
			rules = min(rules, unheard)
		}
	}
	return rules
}

// complete reports whether nothing in the log can change what the replica says of itself.
func (b *clusterIdentity) complete() bool {
	own := b.known.Own()
	return own.Holding == link.HoldsRounds && own.Identity.Known()
}

// setHolding makes the replica say that it has this.
func (b *clusterIdentity) setHolding(what link.Holding) {
	b.known.Change(func(h *link.Hello) { h.Holding = what })
}

// stored is told the entries that go into the log.
func (b *clusterIdentity) stored(entries []*raft.Log) {
	if b.complete() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	next := *b.known.Own()
	for _, e := range entries {
		if next.Holding != link.HoldsRounds {
			next.Holding = link.HoldsMembers
		}
		if e.Type != raft.LogCommand {
			continue
		}
		next.Holding = link.HoldsRounds
		if c, ok := fsm.CharterIn(e.Data); ok && !next.Identity.Known() {
			next.Identity, b.bootstrapIndex = link.Identity(c.Cluster), e.Index
		}
	}
	b.known.Change(func(h *link.Hello) { h.Holding, h.Identity = next.Holding, next.Identity })
}

// truncated is told that the log has lost its entries from an index on.
func (b *clusterIdentity) truncated(from uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bootstrapIndex == 0 || b.bootstrapIndex < from || b.known.Own().Settled {
		return
	}
	b.bootstrapIndex = 0
	b.known.Change(func(h *link.Hello) { h.Identity = link.Identity{} })
}

// applied is told every round that was applied.
func (b *clusterIdentity) applied(entry *raft.Log) {
	if b.known.Own().Settled {
		return
	}
	if _, ok := fsm.CharterIn(entry.Data); ok {
		b.restored()
	}
}

// restored looks for the identity in the replicated state.
func (b *clusterIdentity) restored() {
	if id := link.Identity(b.state().Cluster); id.Known() && !b.known.Own().Settled {
		b.settle(id)
	}
}

// led is told that a leader sends something, before that reaches raft.
func (b *clusterIdentity) led(leader raft.ServerID) {
	if b.known.Own().Settled {
		return
	}
	if h := b.known.Heard(string(leader)); h != nil && h.Settled {
		b.settle(h.Identity)
	}
}

// settle makes an identity this replica's for ever.
func (b *clusterIdentity) settle(id link.Identity) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.known.Own().Settled {
		return
	}
	if b.store != nil {
		if err := b.store.Belong(id); err != nil {
			b.stop(&raftguard.StorageError{Op: "keep the cluster's identity", Err: err})
			return
		}
	}
	b.known.Change(func(h *link.Hello) { h.Identity, h.Settled = id, true })
	b.logger.Info("belongs to the cluster", "identity", id.String())
	if b.handshaker != nil {
		b.handshaker.Renew()
	}
}

// observedLog tells belonging what the log holds.
type observedLog struct {
	raft.LogStore
	identity *clusterIdentity
}

// StoreLog implements raft.LogStore.
func (l *observedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *observedLog) StoreLogs(entries []*raft.Log) error {
	err := l.LogStore.StoreLogs(entries)
	if err == nil {
		l.identity.stored(entries)
	}
	return err
}

// DeleteRange implements raft.LogStore. What is deleted at the beginning is committed.
func (l *observedLog) DeleteRange(low, high uint64) error {
	first, err := l.FirstIndex()
	if err == nil {
		err = l.LogStore.DeleteRange(low, high)
	}
	if err == nil && low > first {
		l.identity.truncated(low)
	}
	return err
}
