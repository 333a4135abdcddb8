package sim

import (
	"errors"
	"strconv"
	"strings"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim/internal/stepcheck"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// checkpointState is the round and root that a checkpoint claims.
type checkpointState struct {
	round uint64
	root  pagetrie.Hash
}

type checkpointKey struct {
	node  int
	index uint64
}

func (c *cluster) setCheckpointState(node int, index uint64, s checkpointState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checkpoints[checkpointKey{node, index}] = s
}

func (c *cluster) checkpointState(node int, index uint64) checkpointState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.checkpoints[checkpointKey{node, index}]
}

func entryDigest(e *raft.Log) history.Digest {
	return history.DigestOfParts(byte(e.Type), e.Data, e.Extensions)
}

// recordApplied records a round that the replica has applied, and the messages that the round has completed.
func (inc *incarnation) recordApplied(entry *raft.Log, data []byte, result *fsm.RoundResult) {
	c := inc.m.c
	round := c.log.add(entry, data, result)
	if t := c.opts.test; t != nil {
		t.applied(inc, round, result)
	}

	c.heartbeat.beat()
	c.stopAtRound(result.Round)
	inc.recordSoleLeader()
	inc.observe(stepcheck.Applied{Index: entry.Index})
	inc.m.setApplied(entry.Index)
	inc.record(history.Event{Kind: history.Applied, Index: entry.Index, Term: entry.Term, Round: uint64(result.Round),
		Root: result.Root, Digest: round.digest})

	for i := range min(len(result.Results), len(round.ids)) {
		if r := &result.Results[i]; r.Status == fsm.StatusPending {
			c.log.setPending(r.Ref, round.ids[i])
		} else {
			inc.recordExecuted(entry.Index, result.Round, uint32(i), round.ids[i], r)
		}
	}
	for i := range result.Completed {
		done := &result.Completed[i]
		inc.recordExecuted(entry.Index, result.Round, uint32(done.Ref.Position), c.log.pendingID(done.Ref), &done.Result)
	}
}

// recordExecuted records the result of a completed message. A message that waited for inter-canister calls is recorded
// with the round that completed it.
func (inc *incarnation) recordExecuted(index uint64, round fsm.RoundNumber, slot uint32, id messageID, r *fsm.Result) {
	inc.m.c.canisterTrace.traceExecution(inc.m.number, round, id.message, r)
	if r.Status == fsm.StatusOutOfFuel {
		inc.record(history.Event{Kind: history.Mark, Index: index, Round: uint64(round), Text: string(history.MarkOutOfFuel)})
	}
	if id.session == 0 {
		return
	}
	inc.record(history.Event{Kind: history.Executed, Index: index, Round: uint64(round), Slot: slot, Session: id.session, Sequence: id.sequence,
		Ran: ranIn(r), Digest: digestOf(r)})
}

// ranIn returns the round in which a message first ran, or 0.
func ranIn(r *fsm.Result) uint64 {
	switch r.Status {
	case fsm.StatusRefused, fsm.StatusSessionExpired, fsm.StatusStale:
		return 0
	}
	return uint64(r.Round)
}

// digestOf hashes the response that a client receives.
func digestOf(r *fsm.Result) history.Digest {
	return sender.Digest(r.Status, r.Reply, r.Text)
}

// recordConfiguration records a Configured event with the voters of conf. It skips the bootstrap configuration at index
// 1.
func (inc *incarnation) recordConfiguration(index uint64, conf raft.Configuration) {
	if index <= 1 {
		return
	}
	var words []string
	for _, v := range stepcheck.Voters(conf) {
		words = append(words, strconv.Itoa(v))
	}
	inc.record(history.Event{Kind: history.Configured, Index: index, Text: strings.Join(words, ",")})
}

// Asked implements ground.Tap. It infers a replica's role from its requests.
func (inc *incarnation) Asked(command any) {
	switch req := command.(type) {
	case *raft.AppendEntriesRequest:
		// A leader has voted for itself. A candidate may ask others before its own vote is on the disk.
		if inc.m.recordRole(inc, history.Leader, req.Term) {
			inc.leaderTerm.Store(req.Term)
			inc.observe(stepcheck.Leading{Term: req.Term})
			inc.record(history.Event{Kind: history.Voted, Peer: uint8(inc.m.number), Term: req.Term})
		}
	case *raft.RequestVoteRequest:
		inc.m.recordRole(inc, history.Candidate, req.Term)
		defer inc.notifyMoment(plan.AtVote) // after the checks, since a fault may then crash the replica
	case *raft.TimeoutNowRequest:
		inc.m.c.alertReaders()
	}
	inc.observe(stepcheck.Requesting{Request: command})
}

// Answered implements ground.Tap.
func (inc *incarnation) Answered(command, answer any) {
	inc.observe(stepcheck.Responding{Request: command, Response: answer})

	switch req := command.(type) {
	case *raft.AppendEntriesRequest:
		inc.recordDeposed(req)
		if resp, ok := answer.(*raft.AppendEntriesResponse); ok && resp.Success {
			inc.recordFollowed(req)
		}
	case *raft.RequestVoteRequest:
		if resp, ok := answer.(*raft.RequestVoteResponse); ok && resp.Granted && !stepcheck.IsProbe(req) {
			inc.record(history.Event{Kind: history.Voted, Peer: uint8(ground.ReplicaOf(req.Addr)), Term: req.Term})
		}
	case *raft.RequestPreVoteRequest:
		if resp, ok := answer.(*raft.RequestPreVoteResponse); ok && resp.Granted {
			inc.m.c.alertReaders()
		}
	case *raft.TimeoutNowRequest:
		inc.notifyMoment(plan.AtTransfer)
	}
}

// recordFollowed is called when the replica acknowledges req. It records a history.Followed event if req's term is
// higher than any that the replica has acknowledged since Open. It records none for plain hashicorp/raft (Seams.Bare),
// which does not promise to remember its term when it loses its disk.
func (inc *incarnation) recordFollowed(req *raft.AppendEntriesRequest) {
	inc.mu.Lock()
	newer := req.Term > inc.followedTerm
	inc.followedTerm = max(inc.followedTerm, req.Term)
	inc.mu.Unlock()
	if newer && !inc.m.c.seams.Bare {
		inc.record(history.Event{Kind: history.Followed, Peer: uint8(ground.ReplicaOf(req.Addr)), Term: req.Term})
	}
}

// notifyMoment reports that moment m has occurred on this replica, unless the replica has crashed. The caller must hold
// no locks.
func (inc *incarnation) notifyMoment(m plan.Moment) {
	if inc.ctx.Err() == nil {
		inc.m.c.moments.notify(m, inc.m.number)
	}
}

// Sending implements ground.Tap.
func (inc *incarnation) Sending(to int, index, term uint64) uint64 {
	number := inc.m.c.streams.Add(1)
	inc.record(history.Event{Kind: history.InstallSent, Peer: uint8(to), Index: index, Term: term, Sequence: number})
	return number
}

// Sent implements ground.Tap.
func (inc *incarnation) Sent(to int, req *raft.InstallSnapshotRequest, read *ground.Body) {
	inc.m.c.faults.saveInstall(inc.m.number, to, req, read)
}

// Installing implements ground.Tap.
func (inc *incarnation) Installing(from int, req *raft.InstallSnapshotRequest, number uint64) {
	inc.mu.Lock()
	inc.sender = from
	inc.mu.Unlock()
	inc.record(history.Event{Kind: history.InstallBegin, Peer: uint8(from), Index: req.LastLogIndex, Term: req.LastLogTerm, Count: uint64(req.Size),
		Sequence: number})
	inc.notifyMoment(plan.AtInstall)
}

// RefusedInstall implements ground.Tap, which passes on only the text of the error.
func (inc *incarnation) RefusedInstall(from int, req *raft.InstallSnapshotRequest, reason string) {
	inc.record(history.Event{Kind: history.InstallFailed, Peer: uint8(from), Index: req.LastLogIndex, Text: reason})
	if strings.Contains(reason, "bad at offset") || strings.Contains(reason, "damaged") ||
		strings.Contains(reason, "is corrupt") {
		inc.record(history.Event{Kind: history.CheckpointRefused, Peer: uint8(from), Index: req.LastLogIndex, Text: reason})
	}
}

// onQuarantine is called by the checkpoint store when it quarantines a checkpoint.
func (inc *incarnation) onQuarantine(id string, err error) {
	inc.record(history.Event{Kind: history.CheckpointRefused, Index: checkpointIndex(id), Text: err.Error()})
	inc.mu.Lock()
	defer inc.mu.Unlock()
	select {
	case inc.quarantined <- struct{}{}:
	default:
	}
}

// recordRefusedCheckpoint records that the replica refused to write or start from a checkpoint, unless the cause is a
// disk fault, a crash or a closed store.
func (inc *incarnation) recordRefusedCheckpoint(index uint64, err error) {
	for _, external := range []error{ground.ErrIO, syscall.ENOSPC, ground.ErrDead, snapshot.ErrClosed} {
		if errors.Is(err, external) {
			return
		}
	}
	inc.record(history.Event{Kind: history.CheckpointRefused, Index: index, Text: err.Error()})
}

// checkpointIndex returns the log index in a checkpoint's name, or 0 if the name is malformed.
func checkpointIndex(id string) uint64 {
	c, _ := layout.ParseCheckpoint(id)
	return c.Index
}

// recordReadError reports whether err is an injected disk error (ground.ErrIO). If it is, and the replica is still
// starting, it also records that the checkpoint at index could not be read.
func (inc *incarnation) recordReadError(index uint64, err error) bool {
	if !errors.Is(err, ground.ErrIO) {
		return false
	}
	inc.mu.Lock()
	starting := !inc.startRecorded
	inc.mu.Unlock()
	if starting {
		inc.record(history.Event{Kind: history.CheckpointUnread, Index: index, Text: err.Error()})
	}
	return true
}

// optionsText formats a replica's options in plan syntax.
func optionsText(o plan.Options) string {
	p := plan.Plan{Replicas: []plan.Options{o}}
	for line := range strings.SplitSeq(p.String(), "\n") {
		if text, ok := strings.CutPrefix(line, "replica 1 "); ok {
			return text
		}
	}
	return "default options"
}
