package real

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
)

// The interval between polls of a Live cluster, and the time after which a silent replica counts as down.
const (
	statusInterval = 250 * time.Millisecond
	statusTimeout  = 2 * time.Second
)

// statusWatcher polls the replicas of a Live cluster. It updates the tracker, and records changes as events. Unlike the
// hooks of a run, polling costs a replica nothing per round, but it misses what begins and ends between two polls.
type statusWatcher struct {
	run     *run
	cluster *localcluster.Cluster
	client  *node.Client
	// isPaused reports whether a fault keeps the replica with this number suspended.
	isPaused func(int) bool

	mu     sync.Mutex           // held during a poll
	polled bool                 // last is valid
	last   []*node.StatusReport // nil for a replica that did not answer
	// answers holds each replica's newest answer, however old.
	answers []*node.StatusReport
	newest  uint64 // the newest round in last
}

// watch polls until ctx ends.
func (w *statusWatcher) watch(ctx context.Context) {
	for ctxwait.Sleep(ctx, statusInterval) {
		w.poll(ctx)
	}
}

// poll asks all replicas for their status, and returns the answers.
func (w *statusWatcher) poll(ctx context.Context) []*node.StatusReport {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := make([]*node.StatusReport, len(w.last))
	var asking sync.WaitGroup
	for i, m := range w.cluster.Members() {
		if w.isPaused(i + 1) {
			continue // it would delay the poll
		}
		asking.Go(func() {
			if s, err := w.client.Status(ctx, m.HTTP); err == nil {
				now[i] = &s
			}
		})
	}
	if asking.Wait(); ctx.Err() != nil {
		return now
	}
	for i, s := range now {
		if !w.polled && s == nil {
			w.run.record(history.Event{Kind: history.Stopped, Node: uint8(i + 1)})
		}
		events := append(stateChanges(w.last[i], s), newCheckpoints(w.answers[i], s)...)
		w.answers[i] = cmp.Or(s, w.answers[i])
		for _, e := range events {
			e.Node = uint8(i + 1)
			w.run.record(e)
		}
	}
	w.polled, w.last = true, now
	w.track()
	return now
}

// track passes the last poll to the tracker. Its newest round is that of the poll before: under load the replicas never
// answer at the same round, so none would ever count as caught up.
func (w *statusWatcher) track() {
	nodes := make([]progress, len(w.last))
	var newest, term uint64
	leader := 0
	for i, s := range w.last {
		if !isRunning(s) {
			continue
		}
		nodes[i], newest = progress{up: true, round: s.Round}, max(newest, s.Round)
		if roleOf(s) == history.Leader && s.Term >= term {
			leader, term = i+1, s.Term
		}
	}
	w.run.tracker.replace(nodes, leader, w.newest)
	w.newest = newest
}

func isRunning(s *node.StatusReport) bool { return s != nil && s.State == node.StateRunning }

func roleOf(s *node.StatusReport) history.Role {
	roles := []history.Role{history.Leader, history.Candidate}
	if i := slices.IndexFunc(roles, func(r history.Role) bool { return r.String() == s.Role }); i >= 0 {
		return roles[i]
	}
	return history.Follower
}

// stateChanges returns the events that lead from one status of a replica to the next. nil is a missing answer.
func stateChanges(was, now *node.StatusReport) (events []history.Event) {
	switch {
	case now != nil && now.State == node.StateDiverged && (was == nil || was.State != now.State):
		return []history.Event{{Kind: history.Diverged, Text: now.Reason}}
	case !isRunning(now) && isRunning(was):
		return []history.Event{{Kind: history.Stopped}}
	case !isRunning(now):
		return nil
	}
	if !isRunning(was) || was.Role != now.Role || was.Term != now.Term {
		events = append(events, history.Event{Kind: history.RoleChanged, Role: roleOf(now), Term: now.Term})
	}
	if !isRunning(was) || was.Round != now.Round {
		events = append(events, history.Event{Kind: history.Applied, Round: now.Round})
	}
	return events
}

// newCheckpoints returns the events for the checkpoints that a replica has taken or installed between two answers.
func newCheckpoints(was, now *node.StatusReport) (events []history.Event) {
	if !isRunning(now) {
		return nil
	}
	if was == nil || !was.Started.Equal(now.Started) { // the counters belong to one process
		was = &node.StatusReport{}
	}
	checkpoint := history.Event{Index: now.Checkpoints.Index, Round: now.Checkpoints.Round}
	if now.Installed > was.Installed {
		checkpoint.Kind = history.Installed
		events = append(events, checkpoint)
	}
	if now.CheckpointsTaken > was.CheckpointsTaken {
		checkpoint.Kind = history.Published
		events = append(events, checkpoint)
	}
	return events
}
