package real

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/proxy"
	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// injection is one fault of the plan while it is being injected: its number, its target replicas and its effects so
// far.
type injection struct {
	*run
	id      int
	fault   *plan.Fault
	targets []*member
	numbers []int           // of the targets
	ctx     context.Context // canceled when the fault ends
	effects uint64
	links   int    // the number of links that it degrades
	inPlace func() // if not nil, called when the fault has taken hold
}

// announce reports that the fault has taken hold.
func (s *injection) announce() {
	if s.inPlace != nil {
		s.inPlace()
	}
}

// awaitEnd reports that the fault has taken hold, and waits for its end.
func (s *injection) awaitEnd() {
	s.announce()
	<-s.ctx.Done()
}

// injectors implement the kinds of faults. Each blocks until its fault is over, and cleans up after it.
var injectors = map[plan.Kind]func(*injection){
	plan.Delay: func(s *injection) {
		s.degradeLinks(s.named, proxy.Condition{Delay: s.fault.Delay, Jitter: s.fault.Jitter})
	},
	plan.SlowLink:    func(s *injection) { s.degradeLinks(s.named, proxy.Condition{Rate: s.fault.Bytes}) },
	plan.CorruptLink: func(s *injection) { s.degradeLinks(s.named, proxy.Condition{Corrupt: s.fault.Rate}) },
	plan.SlowInstall: func(s *injection) { s.degradeLinks(s.inbound, proxy.Condition{BurstRate: s.fault.Bytes}) },

	plan.Cut: (*injection).cut, plan.Partition: (*injection).partition, plan.Ring: (*injection).ring,
	plan.Bridge: (*injection).bridge, plan.Swizzle: (*injection).swizzle,
	plan.TruncatedInstall: (*injection).truncateInstalls,

	plan.Kill: (*injection).kill, plan.Restart: (*injection).kill, plan.Rolling: (*injection).rollingRestart,
	plan.Crash: (*injection).crash, plan.Pause: (*injection).pause, plan.Starve: (*injection).starve,

	plan.DiskError: (*injection).injectDiskFault, plan.FsyncError: (*injection).injectDiskFault,
	plan.SlowDisk: (*injection).injectDiskFault, plan.HungDisk: (*injection).injectDiskFault,
	plan.FullDisk: (*injection).injectDiskFault, plan.CrashIn: (*injection).injectDiskFault,
	plan.CorruptCkpt: (*injection).corrupt, plan.CorruptLog: (*injection).corrupt, plan.Wipe: (*injection).wipe,
	plan.DeleteLog: (*injection).deleteLog, plan.Backup: (*injection).backUp, plan.Restore: (*injection).restore,
	plan.Members: (*injection).changeMembers, plan.Transfer: (*injection).transfer,
	plan.CorruptPage: (*injection).corruptPages,
}

// inject starts a fault now and undoes it when ctx ends. A momentary fault returns as soon as it is done.
func (r *run) inject(ctx context.Context, id int) {
	f := &r.plan.Faults[id-1]
	s := &injection{run: r, id: id, fault: f, ctx: ctx}
	s.numbers = s.resolve(f.Nodes, nil)
	for _, n := range s.numbers {
		s.targets = append(s.targets, r.members[n-1])
	}
	r.mu.Lock()
	delete(r.effectCounts, uint32(id)) // of an earlier repetition
	r.mu.Unlock()
	r.begun.Add(1)
	r.record(history.Event{Kind: history.FaultBegin, Fault: uint32(id), Text: f.String()})
	began := time.Now()
	injectors[f.Kind](s)
	r.mu.Lock()
	if s.effects += r.effectCounts[uint32(id)]; s.effects > 0 {
		r.command.recordFaultLocked(r.plan, f, began)
	}
	r.mu.Unlock()
	r.record(history.Event{Kind: history.FaultEnd, Fault: uint32(id), Text: f.String(), Count: s.effects})
	if s.effects > 0 {
		r.effective.Add(1)
		r.tracker.faultEnded()
	}
}

func (s *injection) resolve(t plan.Target, excluded []int) []int {
	if t.IsZero() {
		return nil
	}
	return t.Resolve(plan.Roles{Replicas: len(s.members), Leader: s.tracker.view().leader, Besides: excluded})
}

func (s *injection) isTarget(number int) bool { return slices.Contains(s.numbers, number) }

func (s *injection) mark(m history.MarkName, node int) {
	s.record(history.Event{Kind: history.Mark, Text: string(m), Node: uint8(node)})
}

// recordError records err in the history, unless it is nil.
func (s *injection) recordError(node int, err error) {
	if err != nil {
		s.record(history.Event{Kind: history.Note, Node: uint8(node), Fault: uint32(s.id), Text: err.Error()})
	}
}

// kill stops the target replicas at the same time, gracefully for plan.Restart, and restarts them when the fault ends.
func (s *injection) kill() {
	var hits atomic.Uint64
	var ending sync.WaitGroup
	for _, m := range s.targets {
		ending.Go(func() {
			if m.holdDown(s.id, s.fault.Kind == plan.Restart) {
				hits.Add(1)
			}
		})
	}
	ending.Wait()
	s.effects += hits.Load()
	s.awaitEnd()
	for _, m := range s.targets {
		s.recordError(m.number, m.release())
	}
}

// rollingRestart restarts all replicas one after the other, each with the options of the replica Fault.Shift places
// after it in the plan.
func (s *injection) rollingRestart() {
	all := s.plan.Replicas
	for i, m := range s.members {
		if i > 0 && !ctxwait.Sleep(s.ctx, s.fault.Gap) {
			break
		}
		if m.holdDown(s.id, true) {
			s.effects++
		}
		m.mu.Lock()
		before := m.options
		m.options = all[(i+s.fault.Shift)%len(all)]
		changed := before != m.options
		m.mu.Unlock()
		s.recordError(m.number, m.release())
		if changed {
			s.mark(history.MarkOptionsChanged, m.number)
		}
	}
	<-s.ctx.Done()
}

// pause suspends processes for the fault's duration.
func (s *injection) pause() {
	leader := s.tracker.view().leader
	for _, m := range s.targets {
		if m.pause() {
			s.effects++
		}
	}
	s.awaitEnd()
	for _, m := range s.targets {
		m.resume()
	}
	if s.isTarget(leader) && s.fault.For > s.electionTimeout() {
		s.mark(history.MarkPaused, leader)
	}
}

func (s *injection) electionTimeout() time.Duration {
	if e := s.plan.Cluster.Election; e > 0 {
		return e
	}
	return time.Second
}

// starve suspends processes for a fraction of every 100 ms.
func (s *injection) starve() {
	const slice = 100 * time.Millisecond
	still := time.Duration(s.fault.Rate * float64(slice))
	s.announce()
	for s.ctx.Err() == nil {
		for _, m := range s.targets {
			if m.pause() {
				s.effects++
			}
		}
		ctxwait.Sleep(s.ctx, still)
		for _, m := range s.targets {
			m.resume()
		}
		ctxwait.Sleep(s.ctx, slice-still)
	}
}

// transfer asks the leader to transfer leadership to the target, or to any other replica if the target already leads.
// It waits up to two election timeouts for the leader to report the transfer.
func (s *injection) transfer() {
	leader := 0
	if !s.tracker.wait(2*s.electionTimeout(), s.ctx.Done(), func(v view) bool { leader = v.leader; return leader != 0 }) {
		return
	}
	target := ""
	if to := s.resolve(s.fault.To, nil); len(to) > 0 && to[0] != leader {
		target = replicahooks.ReplicaName(to[0])
	}
	s.members[leader-1].command("%d transfer %s", s.id, target)
	for until := time.Now().Add(2 * s.electionTimeout()); !s.hadEffect() && time.Now().Before(until) && ctxwait.Sleep(s.ctx, transferPoll); {
	}
}

// transferPoll is the polling interval for the leader's report of a transfer.
const transferPoll = 10 * time.Millisecond

// countEffect counts an effect of the fault, so that hadEffect sees it at once.
func (s *injection) countEffect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.effectCounts[uint32(s.id)]++
}

// hadEffect reports whether the fault has had an effect so far, as counted by injection.countEffect or reported by a
// replica's process.
func (s *injection) hadEffect() bool { return s.reportedEffects() > 0 }

func (s *injection) reportedEffects() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.effectCounts[uint32(s.id)]
}

func (s *injection) injectDiskFault() {
	command, _ := json.Marshal(s.fault) // a valid fault always encodes
	for _, m := range s.targets {
		crash := 0
		if s.fault.Kind == plan.CrashIn {
			crash = s.id
		}
		m.injectDiskFault(s.id, crash, string(command))
	}
	<-s.ctx.Done()
	for _, m := range s.targets {
		s.recordError(m.number, m.clearDiskFault(s.id))
	}
}

// markFirstEffect records a history.Mark event for the rare code path that fault id leads to, if any. It is called when
// m's process first reports that the fault had an effect.
func (r *run) markFirstEffect(m *member, id int) {
	e := history.Event{Kind: history.Mark, Node: uint8(m.number)}
	switch f := &r.plan.Faults[id-1]; f.Kind {
	case plan.DiskError:
		e.Text = string(history.MarkDiskFailed)
	case plan.FsyncError:
		e.Text = string(history.MarkSyncFailed)
	case plan.FullDisk:
		e.Text = string(history.MarkDiskFull)
	case plan.Transfer:
		e.Text = string(history.MarkTransfer)
	case plan.CrashIn:
		if f.Mode != plan.InInstall && f.Mode != plan.InRestore {
			return
		}
		e.Text = string(history.MarkCrashedInInstall)
	default:
		return
	}
	r.record(e)
}
