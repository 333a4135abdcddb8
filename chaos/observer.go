package chaos

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

// ReplicaReport is a replica's self-reported status.
type ReplicaReport struct {
	// Incarnation changes whenever the replica restarts.
	Incarnation string
	// Role is its Raft role (leader, follower or candidate) in Term.
	Role string
	Term uint64
	// Round is the newest round that it has applied, Root the state's root after it.
	Round fsm.RoundNumber
	Root  Root
	// RootsBegan is the round of the checkpoint that its list of roots began with; 0 for none. It has skipped the rounds before.
	RootsBegan fsm.RoundNumber
	// Checkpoint is the round of its newest checkpoint on disk, 0 for none or unknown.
	Checkpoint fsm.RoundNumber
	// CheckpointEvery is the number of rounds after which it takes the next; 0 for unknown.
	CheckpointEvery uint64
	// CheckpointFailure is why its last try to take one failed; "" when it did not.
	CheckpointFailure string
	// Joining is whether its folder was new and it has not caught up yet. PID is its process, 0 for unknown.
	Joining bool
	PID     int
	// Stopped says why it has stopped applying rounds for good; "" while it has not. Diverged is set when the reason is
	// that its state is not the one that the leader attests.
	Stopped  string
	Diverged bool
}

// ReplicaCounters holds a replica's counters since its process started.
type ReplicaCounters struct {
	// Process identifies the process. It changes when a new one starts.
	Process string
	// Checkpoints counts those it has written, Failed those that it could not write, Installs those it was sent by a leader.
	Checkpoints, Failed, Installs uint64
}

// Replica is the interface through which an Observer polls a replica.
type Replica interface {
	Report(ctx context.Context) (ReplicaReport, error)
	Counters(ctx context.Context) (ReplicaCounters, error)
	// Roots returns the roots of at most limit consecutive rounds, starting at from, or later if the replica does not
	// have the earlier ones.
	Roots(ctx context.Context, from fsm.RoundNumber, limit int) ([]fsm.Attestation, error)
}

// ReplicaView is an Observer's latest information about a replica.
type ReplicaView struct {
	Name string
	// Reachable reports whether the last poll succeeded. Report is the last response, and Asked is when it was
	// requested.
	Reachable bool
	Report    ReplicaReport
	Asked     time.Time
	// Reported is the newest round whose root the replica has reported, and Root that root.
	Reported fsm.RoundNumber
	Root     Root
	// Counters are summed over the replica's processes, as far as they were seen.
	Counters ReplicaCounters
}

// ObserverConfig configures StartObserver.
type ObserverConfig struct {
	Names    []string
	Replicas []Replica
	// From is as in AgreementConfig.
	From fsm.RoundNumber
	// Every is the interval between polls of a replica; 0 means 100 ms. Timeout limits each request; 0 means 2 s.
	Every, Timeout time.Duration
	Log            *slog.Logger
}

// Observer polls every replica for its status and roots, and passes the roots to an Agreement. It runs one goroutine
// per replica from StartObserver to Stop.
type Observer struct {
	cfg       ObserverConfig
	cancel    context.CancelFunc
	running   sync.WaitGroup
	disagreed chan struct{} // closed at the first disagreement

	mu        sync.Mutex
	agreement *Agreement
	views     []ReplicaView
	watchers  []*watcher
}

// rootsAtOnce limits the roots in one request. countersEvery is the polling interval for counters.
const (
	rootsAtOnce   = 4096
	countersEvery = time.Second
)

// StartObserver starts polling the replicas.
//
// Preconditions: as many names as replicas.
func StartObserver(c ObserverConfig) *Observer {
	if c.Every == 0 {
		c.Every = 100 * time.Millisecond
	}
	if c.Timeout == 0 {
		c.Timeout = 2 * time.Second
	}
	ctx, cancel := context.WithCancel(context.Background())
	o := &Observer{
		cfg: c, cancel: cancel, disagreed: make(chan struct{}),
		agreement: NewAgreement(AgreementConfig{Replicas: c.Names, From: c.From}),
	}
	for i, name := range c.Names {
		o.views = append(o.views, ReplicaView{Name: name})
		o.watchers = append(o.watchers, &watcher{Observer: o, replica: i, next: 1})
	}
	for _, w := range o.watchers {
		o.running.Go(func() { w.watch(ctx) })
	}
	return o
}

// Stop stops polling and keeps the results. It may be called more than once.
func (o *Observer) Stop() {
	o.cancel()
	o.running.Wait()
}

// Finish stops polling and fetches the counters one last time.
func (o *Observer) Finish(ctx context.Context) {
	o.Stop()
	for i, w := range o.watchers {
		if err := w.count(ctx); err != nil {
			o.cfg.Log.Debug("replica's counters are not the last", "node", o.cfg.Names[i], "err", err)
		}
	}
}

// Disagreed returns a channel that is closed when two replicas disagree.
func (o *Observer) Disagreed() <-chan struct{} { return o.disagreed }

// Disagreement returns the first disagreement, or nil.
func (o *Observer) Disagreement() *Disagreement {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.agreement.Disagreement()
}

// Counts summarises the roots compared so far.
func (o *Observer) Counts() AgreementCounts {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.agreement.Counts()
}

// Views returns the latest view of each replica, in the order of ObserverConfig.
func (o *Observer) Views() []ReplicaView {
	o.mu.Lock()
	defer o.mu.Unlock()
	return append([]ReplicaView(nil), o.views...)
}

// Newest returns the newest round that any replica has reported.
func (o *Observer) Newest() fsm.RoundNumber {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.newestLocked()
}

func (o *Observer) newestLocked() fsm.RoundNumber { return max(o.agreement.Newest(), o.cfg.From) }

// leastReported returns the newest round that all replicas have reported.
func leastReported(views []ReplicaView) fsm.RoundNumber {
	least := views[0].Reported
	for _, v := range views {
		least = min(least, v.Reported)
	}
	return least
}

// countsUpTo is Counts without the rounds after last.
func (o *Observer) countsUpTo(last fsm.RoundNumber) AgreementCounts {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.agreement.countsUpTo(last)
}

// Settled reports whether every replica was polled after the given time, is still applying rounds, and has reported its
// roots up to the newest round of any replica.
func (o *Observer) Settled(after time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	newest := o.newestLocked()
	for _, v := range o.views {
		if !v.Reachable || !v.Asked.After(after) || v.Report.Stopped != "" || v.Report.Round != newest || v.Reported != newest && newest > 0 {
			return false
		}
	}
	return true
}
