package raftguard

import (
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// joinCheckInterval is how often a leader that started with empty stores checks whether an entry of its term is
// committed, which shows that it has caught up (see joiner). In a new cluster, that happens soon after the election.
const joinCheckInterval = 20 * time.Millisecond

// roleWatcher logs changes of this node's role and leader. It also tells the joiner when a leader that started with
// empty stores has committed an entry. A follower learns that from the leader's requests, but a leader gets none.
type roleWatcher struct {
	raft     *raft.Raft
	joiner   *joiner
	logger   *slog.Logger
	changes  chan raft.Observation
	observer *raft.Observer
	quit     chan struct{}
	loop     sync.WaitGroup
}

func newRoleWatcher(r *raft.Raft, j *joiner, logger *slog.Logger) *roleWatcher {
	w := &roleWatcher{raft: r, joiner: j, logger: logger, changes: make(chan raft.Observation, 16), quit: make(chan struct{})}
	w.observer = raft.NewObserver(w.changes, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation:
			return true
		}
		return false
	})
	return w
}

func (w *roleWatcher) start() {
	w.raft.RegisterObserver(w.observer)
	w.loop.Go(w.run)
}

func (w *roleWatcher) close() {
	w.raft.DeregisterObserver(w.observer)
	close(w.quit)
	w.loop.Wait()
}

func (w *roleWatcher) run() {
	look := time.NewTicker(joinCheckInterval)
	defer look.Stop()
	for {
		select {
		case <-look.C:
			if !w.joiner.joining.Load() {
				look.Stop()
			} else if w.raft.State() == raft.Leader {
				w.joiner.observeCommit(w.raft.CommitIndex(), w.raft.CurrentTerm())
			}
		case change := <-w.changes:
			switch data := change.Data.(type) {
			case raft.RaftState:
				w.logger.Info("role changed", "role", strings.ToLower(data.String()), "term", w.raft.CurrentTerm())
				if data == raft.Leader {
					w.joiner.observeElection(&w.joiner.campaigned, candidacy{term: w.raft.CurrentTerm()})
				}
			case raft.LeaderObservation:
				if data.LeaderID != "" {
					w.logger.Info("leader changed", "leader", string(data.LeaderID), "term", w.raft.CurrentTerm())
				}
			}
		case <-w.quit:
			return
		}
	}
}
