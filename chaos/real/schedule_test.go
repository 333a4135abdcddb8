package real

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// stepTimeout only keeps a broken test from hanging.
const stepTimeout = time.Minute

// Stepper is a schedule under which every fault strikes, however slow the machine is. It keeps the order of the plan's
// starts and ends and the gaps between them, but delays a start until the fault can strike and an end until it has.
type Stepper struct {
	t *testing.T
	*run
}

// RunStepped is Run under a Stepper. It calls last, if not nil, after the last fault and before the quiet period.
func RunStepped(t *testing.T, p *plan.Plan, o Options, last func(Stepper)) (Result, error) {
	return runScheduled(t.Context(), p, o, func(r *run, ctx context.Context, faults *sync.WaitGroup) {
		// Corruption waits one window at most for the other replicas. The checks keep the plan's own window.
		defer func(window time.Duration) { p.Time.Window = window }(p.Time.Window)
		p.Time.Window = stepTimeout
		r.stopTimeout = stepTimeout
		s := Stepper{t, r}
		s.walk(ctx, faults)
		if last != nil {
			last(s)
		}
	})
}

func (s Stepper) walk(ctx context.Context, faults *sync.WaitGroup) {
	type step struct {
		at time.Duration
		do func()
	}
	var steps []step
	for i, f := range s.plan.Faults {
		var end func()
		steps = append(steps, step{f.At, func() { end = s.begin(ctx, faults, i+1) }}, step{f.End(), func() { end() }})
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	var now time.Duration
	for _, next := range steps {
		ctxwait.Sleep(ctx, next.at-now)
		now = next.at
		next.do()
	}
	ctxwait.Sleep(ctx, s.plan.Time.Run-now)
}

// begin injects a fault once it can strike. The returned function ends the fault once it has struck.
func (s Stepper) begin(ctx context.Context, faults *sync.WaitGroup, id int) (end func()) {
	f := &s.plan.Faults[id-1]
	probe := &injection{run: s.run, id: id}
	var target *member
	s.await(f.String()+" can strike", func() bool {
		nodes := probe.resolve(f.Nodes, nil)
		if f.Kind == plan.Transfer || f.Kind == plan.Restore {
			nodes = probe.resolve(plan.Target{Who: plan.Leader}, nil)
		}
		if len(nodes) == 0 {
			return false
		}
		target = s.members[nodes[0]-1]
		return s.canInject(f, target)
	})
	if target == nil {
		return func() {}
	}
	before, done := target.running(), make(chan struct{})
	ctx, cancel := context.WithCancel(ctx)
	faults.Go(func() { defer close(done); s.inject(ctx, id) })
	if f.Kind == plan.Pause {
		s.await("a replica is paused", func() bool { return slices.ContainsFunc(s.members, (*member).isPaused) })
	}
	return func() {
		switch f.Kind {
		case plan.CorruptLog, plan.CorruptCkpt, plan.Backup, plan.Restore:
			<-done
		case plan.Kill, plan.Restart, plan.Pause: // they strike even if ctx has ended
		default:
			s.await(f.String()+" has struck", func() bool { return probe.hadEffect() || s.net.Hits(id) > 0 })
		}
		cancel()
		<-done
		if f.Kind == plan.FsyncError {
			s.awaitRestart(target, before)
		}
	}
}

func (s Stepper) canInject(f *plan.Fault, m *member) bool {
	switch f.Kind {
	case plan.CorruptCkpt:
		path, _ := newestPages(m.dir)
		return path != ""
	case plan.Restart: // a later CorruptPage needs a start from a checkpoint
		if slices.ContainsFunc(s.plan.Faults, func(f plan.Fault) bool { return f.Kind == plan.CorruptPage }) {
			path, _ := newestPages(m.dir)
			return path != ""
		}
	case plan.CorruptLog: // a replica that is starting may be replacing its log
		return s.isUp(m) || m.running() == nil
	case plan.FsyncError, plan.SlowDisk, plan.FullDisk:
		return s.isUp(m)
	case plan.DeleteLog, plan.Members:
		return s.othersCanVote(s.tracker.view(), m) && !m.absent.Load()
	case plan.Restore: // there must be rounds to roll back, enough for most clients to have opened a new session
		return s.tracker.view().newest > s.backups.taken.Round+200
	case plan.Transfer:
		v := s.tracker.view()
		return v.leader != 0 && v.minRound > 0
	}
	return f.Nodes.Who != plan.Leader || s.tracker.view().leader != 0
}

// FailAfterFault makes a replica exit from a disk fault only after that fault has ended, and waits for its restart.
func (s Stepper) FailAfterFault(replica, fault int) {
	m := s.members[replica-1]
	before := m.running()
	m.injectDiskFault(fault, 0, `{"Kind":"slow-disk"}`)
	if err := m.clearDiskFault(fault); err != nil {
		s.t.Error(err)
	}
	m.command(`%d {"Kind":"fsync-error"}`, fault)
	s.awaitRestart(m, before)
}

// AwaitRound waits until a replica has applied the round.
func (s Stepper) AwaitRound(round uint64) {
	s.await("enough rounds are applied", func() bool { return s.tracker.view().newest >= round })
}

func (s Stepper) awaitRestart(m *member, before *incarnation) {
	s.await(m.String()+" has exited and restarted", func() bool {
		now := m.running()
		return now != nil && now != before && s.isUp(m)
	})
}

// await polls a condition. Once the test has failed it no longer waits, so that the run can clean up.
func (s Stepper) await(what string, holds func() bool) {
	for deadline := time.Now().Add(stepTimeout); !holds() && !s.t.Failed(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Errorf("timed out waiting until %s", what)
		}
	}
}

func (s Stepper) isUp(m *member) bool { return s.tracker.view().nodes[m.number-1].up }

// running returns the replica's process, or nil if it has exited.
func (m *member) running() *incarnation {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.alive() {
		return nil
	}
	return m.proc
}

func (m *member) isPaused() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.paused > 0
}
