package real

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// strike is one fault of the plan while it is being injected: its number, its target replicas and its effects so far.
type strike struct {
	*run
	id    int
	fault *plan.Fault
	nodes []*member
	ctx   context.Context // canceled when the fault ends
	hits  uint64
}

// injectors implement the kinds of faults. Each blocks until its fault is over, and cleans up after it.
var injectors = map[plan.Kind]func(*strike){
	plan.Delay: (*strike).links, plan.SlowLink: (*strike).links, plan.CorruptLink: (*strike).links, plan.Cut: (*strike).links,
	plan.Partition: (*strike).links, plan.Ring: (*strike).links, plan.Bridge: (*strike).links,
	plan.TruncatedInstall: (*strike).links, plan.SlowInstall: (*strike).links, plan.Swizzle: (*strike).swizzle,
	plan.Kill: (*strike).kill, plan.Restart: (*strike).kill, plan.Rolling: (*strike).rolling, plan.CrashIn: (*strike).disk,
	plan.Pause: (*strike).pause, plan.Starve: (*strike).starve, plan.Transfer: (*strike).transfer,
	plan.DiskError: (*strike).disk, plan.FsyncError: (*strike).disk, plan.SlowDisk: (*strike).disk, plan.HungDisk: (*strike).disk,
	plan.FullDisk:    (*strike).disk,
	plan.CorruptCkpt: (*strike).corrupt, plan.CorruptLog: (*strike).corrupt, plan.Wipe: (*strike).wipe,
	plan.DeleteLog: (*strike).deleteLog, plan.Members: (*strike).changeMembers,
	plan.Crash: (*strike).crash, plan.Backup: (*strike).backUp, plan.Restore: (*strike).restore,
}

// inject starts a fault now and undoes it when ctx ends. A momentary fault returns as soon as it is done.
func (r *run) inject(ctx context.Context, id int) {
	f := &r.plan.Faults[id-1]
	s := &strike{run: r, id: id, fault: f, ctx: ctx}
	for _, n := range s.resolve(f.Nodes, nil) {
		s.nodes = append(s.nodes, r.members[n-1])
	}
	r.mu.Lock()
	delete(r.struck, uint32(id)) // of an earlier repetition
	r.mu.Unlock()
	r.begun.Add(1)
	r.record(history.Event{Kind: history.FaultBegin, Fault: uint32(id), Text: f.String()})
	began := time.Now()
	injectors[f.Kind](s)
	r.mu.Lock()
	if s.hits += r.struck[uint32(id)]; s.hits > 0 {
		r.command.struckLocked(r.plan, f, began)
	}
	r.mu.Unlock()
	r.record(history.Event{Kind: history.FaultEnd, Fault: uint32(id), Text: f.String(), Count: s.hits})
	if s.hits > 0 {
		r.effective.Add(1)
		r.track.faultEnded()
	}
}

// wait sleeps, and returns false if ctx ends first.
func wait(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s *strike) resolve(t plan.Target, excluded []int) []int {
	if t.IsZero() {
		return nil
	}
	return t.Resolve(plan.Roles{Replicas: len(s.members), Leader: s.track.view().leader, Besides: excluded})
}

// numbers returns the numbers of the affected replicas.
func (s *strike) numbers() []int {
	var numbers []int
	for _, m := range s.nodes {
		numbers = append(numbers, m.number)
	}
	return numbers
}

func (s *strike) mark(m history.MarkName, node int) {
	s.record(history.Event{Kind: history.Mark, Text: string(m), Node: uint8(node)})
}

// note records err in the history, unless it is nil.
func (s *strike) note(node int, err error) {
	if err != nil {
		s.record(history.Event{Kind: history.Note, Node: uint8(node), Fault: uint32(s.id), Text: err.Error()})
	}
}

// links applies a condition to links for the fault's duration.
func (s *strike) links() {
	pairs, c := s.pairs(), s.condition()
	s.net.Set(s.id, pairs, c)
	if s.fault.Until == plan.Compacted {
		s.untilCompacted()
	} else {
		<-s.ctx.Done()
	}
	s.hits += s.net.Clear(s.id, pairs)
	if s.hits == 0 {
		return
	}
	leader := s.track.view().leader
	switch s.fault.Kind {
	case plan.Partition:
		if slices.Contains(s.numbers(), leader) || s.fault.Nodes.Who == plan.Leader || s.fault.Nodes.Who == plan.Minority {
			s.mark(history.MarkPartitionLeader, 0)
		}
	case plan.TruncatedInstall:
		s.mark(history.MarkInstallCut, 0)
	}
}

// untilCompacted waits until another running replica has compacted its log past the last entry of one of the target
// replicas, or the fault is over.
func (s *strike) untilCompacted() {
	s.track.wait(time.Until(s.when(s.fault.End())), s.ctx.Done(), func(v view) bool {
		for _, m := range s.nodes {
			for i, n := range v.nodes {
				if n.up && !slices.Contains(s.numbers(), i+1) && n.first > v.nodes[m.number-1].last+1 {
					return true
				}
			}
		}
		return false
	})
}

// kill stops the target replicas at the same time, gracefully for plan.Restart, and restarts them when the fault ends.
func (s *strike) kill() {
	var hits atomic.Uint64
	var ending sync.WaitGroup
	for _, m := range s.nodes {
		ending.Go(func() {
			if m.hold(s.id, s.fault.Kind == plan.Restart) {
				hits.Add(1)
			}
		})
	}
	ending.Wait()
	s.hits += hits.Load()
	<-s.ctx.Done()
	for _, m := range s.nodes {
		s.note(m.number, m.release())
	}
}

// rolling restarts all replicas one after the other, each with the options of the replica Fault.Shift places after it
// in the plan.
func (s *strike) rolling() {
	all := s.plan.Replicas
	for i, m := range s.members {
		if i > 0 && !wait(s.ctx, s.fault.Gap) {
			break
		}
		if m.hold(s.id, true) {
			s.hits++
		}
		m.mu.Lock()
		before := m.options
		m.options = all[(i+s.fault.Shift)%len(all)]
		changed := before != m.options
		m.mu.Unlock()
		s.note(m.number, m.release())
		if changed {
			s.mark(history.MarkOptionsChanged, m.number)
		}
	}
	<-s.ctx.Done()
}

// pause suspends processes for the fault's duration.
func (s *strike) pause() {
	leader := s.track.view().leader
	for _, m := range s.nodes {
		if m.pause() {
			s.hits++
		}
	}
	<-s.ctx.Done()
	for _, m := range s.nodes {
		m.goOn()
	}
	if slices.Contains(s.numbers(), leader) && s.fault.For > s.election() {
		s.mark(history.MarkPaused, leader)
	}
}

// election is the cluster's election timeout.
func (s *strike) election() time.Duration {
	if e := s.plan.Cluster.Election; e > 0 {
		return e
	}
	return time.Second
}

// starve suspends processes for a fraction of every 100 ms.
func (s *strike) starve() {
	const slice = 100 * time.Millisecond
	still := time.Duration(s.fault.Rate * float64(slice))
	for s.ctx.Err() == nil {
		for _, m := range s.nodes {
			if m.pause() {
				s.hits++
			}
		}
		wait(s.ctx, still)
		for _, m := range s.nodes {
			m.goOn()
		}
		wait(s.ctx, slice-still)
	}
}

// transfer asks the leader to transfer leadership to the target, or to any other replica if the target already leads.
// It waits up to two election timeouts for the leader to report the transfer.
func (s *strike) transfer() {
	leader := 0
	if !s.track.wait(2*s.election(), s.ctx.Done(), func(v view) bool { leader = v.leader; return leader != 0 }) {
		return
	}
	target := ""
	if to := s.resolve(s.fault.To, nil); len(to) > 0 && to[0] != leader {
		target = replicahooks.ReplicaName(to[0])
	}
	s.members[leader-1].command("%d transfer %s", s.id, target)
	for until := time.Now().Add(2 * s.election()); !s.struckYet() && time.Now().Before(until) && wait(s.ctx, transferPoll); {
	}
}

// transferPoll is the polling interval for the leader's report of a transfer.
const transferPoll = 10 * time.Millisecond

// hit counts an effect of the fault, so that struckYet sees it at once.
func (s *strike) hit() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.struck[uint32(s.id)]++
}

// struckYet reports whether the fault has had an effect so far, as counted by strike.hit or reported by a replica's
// process.
func (s *strike) struckYet() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.struck[uint32(s.id)] > 0
}

// disk injects a disk fault inside the replicas' processes.
func (s *strike) disk() {
	command, _ := json.Marshal(s.fault) // a valid fault always encodes
	for _, m := range s.nodes {
		crash := 0
		if s.fault.Kind == plan.CrashIn {
			crash = s.id
		}
		m.breakDisk(s.id, crash, string(command))
	}
	<-s.ctx.Done()
	for _, m := range s.nodes {
		s.note(m.number, m.clearDiskFault(s.id))
	}
}

// markInside records a history.Mark event for the rare code path that fault id leads to, if any. It is called when m's
// process first reports that the fault had an effect.
func (r *run) markInside(m *member, id int) {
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
