package real

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/proxy"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/node"
)

// Live is a local cluster that runs without a plan, and takes faults one at a time. It has no clients and no checks.
// It is safe for concurrent use.
type Live struct {
	// run holds what the injectors need: members, proxies, tracker and clock. Its plan is empty.
	run     *run
	cluster *localcluster.Cluster
	log     *slog.Logger
	watcher *statusWatcher
	// lifetime is canceled by Close.
	lifetime context.Context
	cancel   context.CancelFunc
	running  sync.WaitGroup

	mu     sync.Mutex
	begun  int // the number of the newest fault
	active []*activeFault
}

// LiveConfig configures StartLive.
type LiveConfig struct {
	// Cluster is as for localcluster.StartCluster. Its program must take the flags of "cluster node".
	Cluster localcluster.ClusterConfig
	// Faults routes the links between replicas through proxies, and enables Live.Inject. The proxies' addresses are not
	// stored, so the data directory does not depend on this setting.
	Faults bool
	// Record receives the faults, and the changes in the replicas' statuses, which are polled. It is called from several
	// goroutines, and must not block. Required.
	Record func(history.Event)
}

// StartLive starts the replicas' processes. The caller must call Close.
func StartLive(c LiveConfig) (*Live, error) {
	l := &Live{log: c.Cluster.Log}
	r := &run{plan: &plan.Plan{}, began: time.Now(), effectCounts: map[uint32]uint64{}}
	r.cycleStart, l.run = r.began, r
	r.divert = func(e history.Event) {
		if e.Kind == history.Note {
			l.noteError(e)
		}
		c.Record(e)
	}
	var err error
	var flagsOf func([]localcluster.Member) ([][]string, error)
	if c.Faults {
		flagsOf = l.openProxies
	}
	if l.cluster, err = localcluster.StartWithFlags(c.Cluster, flagsOf); err != nil {
		l.closeProxies()
		return nil, err
	}
	l.lifetime, l.cancel = context.WithCancel(context.Background())
	var addresses []string
	for i, peer := range l.cluster.Members() {
		m := &member{run: r, number: i + 1, dir: l.cluster.DataPath(i)}
		m.control = &supervised{live: l, member: m}
		r.members, addresses = append(r.members, m), append(addresses, peer.HTTP)
	}
	r.tracker = newTracker(len(r.members), nil)
	client, err := node.NewClient(node.ClientConfig{Addresses: addresses, Timeout: statusTimeout})
	if err != nil {
		l.cancel()
		l.closeProxies()
		return nil, errors.Join(err, l.cluster.Close())
	}
	l.watcher = &statusWatcher{run: r, cluster: l.cluster, client: client, isPaused: l.isPaused,
		last: make([]*node.StatusReport, len(addresses)), answers: make([]*node.StatusReport, len(addresses))}
	l.running.Go(func() { l.watcher.watch(l.lifetime) })
	return l, nil
}

// openProxies opens a proxy for each link, and returns the flags that make the replicas dial them.
func (l *Live) openProxies(members []localcluster.Member) (flags [][]string, err error) {
	var targets []string
	for _, m := range members {
		targets = append(targets, m.Raft)
	}
	if l.run.net, err = proxy.New(targets, uint64(time.Now().UnixNano())); err != nil {
		return nil, err
	}
	flags = make([][]string, len(members))
	l.run.net.Each(func(p proxy.Pair) {
		flags[p.From-1] = append(flags[p.From-1], "--raft-proxy", targets[p.To-1]+"="+l.run.net.Address(p))
	})
	return flags, nil
}

func (l *Live) closeProxies() {
	if l.run.net != nil {
		l.run.net.Close()
	}
}

// Cluster returns the cluster's directory and processes. Only Live.Close may stop them.
func (l *Live) Cluster() *localcluster.Cluster { return l.cluster }

// Close ends all faults, without restarting the replicas that they keep down. It then stops the cluster, and kills the
// replicas that are still running when ctx ends.
func (l *Live) Close(ctx context.Context) error {
	l.mu.Lock()
	l.cancel() // under the lock, so that no fault begins afterwards
	l.mu.Unlock()
	l.running.Wait()
	l.run.readers.Wait()
	l.watcher.client.Close()
	defer l.closeProxies()
	return errors.Join(l.cluster.Stop(ctx), l.cluster.Close())
}

// supervised is the processControl of a replica whose process belongs to the supervisor of a local cluster.
type supervised struct {
	live   *Live
	member *member
	held   bool
}

// alive also reports true while the supervisor is about to restart the process, so that a fault prevents the restart.
func (s *supervised) alive() bool {
	return !s.held && !s.live.cluster.Process(s.member.number-1).Final()
}

func (s *supervised) startLocked() error {
	if s.live.lifetime.Err() != nil {
		return nil
	}
	s.held = false
	if err := s.live.cluster.Release(s.member.number - 1); err != nil {
		return fmt.Errorf("restart %v: %w", s.member, err)
	}
	if s.member.paused > 0 { // a pause outlasts the fault that kept the replica down
		s.signalLocked(syscall.SIGSTOP)
	}
	return nil
}

func (s *supervised) stopLocked(_ int, gently bool) {
	grace := time.Duration(0)
	if gently {
		grace = defaultStopTimeout
	}
	s.held = true
	s.logError(s.live.cluster.Hold(s.member.number-1, grace))
}

func (s *supervised) signalLocked(signal syscall.Signal) {
	s.logError(s.live.cluster.Signal(s.member.number-1, signal))
}

func (s *supervised) logError(err error) {
	if err != nil {
		s.live.log.Warn("signal replica", "replica", s.member.number, "err", err)
	}
}
