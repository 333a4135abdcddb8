package raftguard

import (
	"errors"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// transport screens incoming requests before raft sees them. hashicorp/raft installs any snapshot of the current term,
// even one older than its state, and gets stuck after a snapshot that conflicts with its log.
type transport struct {
	Transport
	cfg        *Config // optional functions are set to their defaults
	guard      *installGuard
	joiner     *joiner
	stall      *stallDetector
	pending    *pendingWrite
	consumer   chan raft.RPC
	closed     chan struct{}
	once       sync.Once
	goroutines sync.WaitGroup

	heartbeats chan raft.RPC

	contacts contacts
	term     termGuard
	commits  *commitGuard

	// deliverMu is held while raft handles a request, so no other request is delivered during a snapshot installation.
	deliverMu sync.Mutex
}

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil)
	_ raft.WithClose   = (*transport)(nil)
)

func newTransport(cfg *Config, guard *installGuard, j *joiner) *transport {
	return &transport{Transport: cfg.Transport, cfg: cfg, guard: guard, joiner: j, consumer: make(chan raft.RPC), heartbeats: make(chan raft.RPC, 1),
		closed: make(chan struct{}), stall: new(stallDetector), pending: new(pendingWrite)}
}

// start begins to receive requests. It is called before raft is started.
func (t *transport) start() { t.goroutines.Go(t.receiveLoop) }

// Consumer implements raft.Transport.
func (t *transport) Consumer() <-chan raft.RPC { return t.consumer }

// Close implements raft.WithClose.
func (t *transport) Close() error {
	t.once.Do(func() { close(t.closed) })
	err := t.Transport.Close()
	t.goroutines.Wait()
	return err
}

// disconnect closes every connection without blocking. Any of raft's goroutines may call it.
func (t *transport) disconnect() {
	t.once.Do(func() { close(t.closed) })
	_ = t.Transport.Close() // Close reports any error
}

func (t *transport) receiveLoop() {
	for {
		select {
		case rpc := <-t.Transport.Consumer():
			t.handleRPC(rpc)
		case rpc := <-t.heartbeats:
			t.handleRPC(rpc)
		case <-t.closed:
			return
		}
	}
}

// handleRPC passes an incoming request through the install guard and the joiner to raft.
func (t *transport) handleRPC(rpc raft.RPC) {
	switch req := rpc.Command.(type) {
	case *raft.InstallSnapshotRequest:
		t.handleInstallSnapshot(rpc, req)
	case *raft.AppendEntriesRequest:
		t.handleAppendEntries(rpc, req)
	case *raft.RequestVoteRequest:
		t.handleRequestVote(rpc, req)
	default:
		t.deliverMu.Lock()
		defer t.deliverMu.Unlock()
		if preVote, ok := req.(*raft.RequestPreVoteRequest); ok {
			if preVote.Term == 0 {
				t.handleTermQuery(rpc)
				return
			}
			t.clearStaleLeader()
		}
		if !t.joiner.rejectVote(rpc, t.guard.term()) {
			t.deliver(rpc)
		}
	}
}

func (t *transport) handleAppendEntries(rpc raft.RPC, req *raft.AppendEntriesRequest) {
	t.deliverMu.Lock()
	defer t.deliverMu.Unlock()
	t.cfg.Led(raft.ServerID(req.ID))
	if err := t.checkCommitted(leaderLogOf(req)); err != nil {
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: rpcHeader()}, err)
		return
	}
	req = t.guard.trimCompacted(req)
	rpc.Command = capCommit(req)
	//lint:ignore SA1019 older versions of raft send only this field
	t.joiner.observeElection(&t.joiner.voted, candidacyOf(req.Term, req.RPCHeader, req.Leader))
	if !t.joiner.joining.Load() {
		t.deliver(rpc)
		return
	}
	if t.term.lost.Load() && t.handleWithoutTerm(rpc, req) {
		return
	}
	if answer, ok := t.call(rpc); ok {
		// Trust only a current leader's commit index: a deposed one may not know of all committed entries.
		if req.Term >= t.guard.term() {
			t.joiner.observeCommit(req.LeaderCommitIndex, req.Term)
		}
		rpc.RespChan <- answer
	}
}

// handleRequestVote handles a vote request, and records the vote of a joining replica.
func (t *transport) handleRequestVote(rpc raft.RPC, req *raft.RequestVoteRequest) {
	t.deliverMu.Lock()
	defer t.deliverMu.Unlock()
	rpc = t.withPiggyback(rpc)
	t.clearStaleLeader()
	if t.joiner.rejectVote(rpc, t.guard.term()) {
		return
	}
	if !t.joiner.joining.Load() {
		t.deliver(rpc)
		return
	}
	if answer, ok := t.call(rpc); ok {
		if vote, ok := answer.Response.(*raft.RequestVoteResponse); ok && vote.Granted {
			//lint:ignore SA1019 older versions of raft send only this field
			backed := candidacyOf(req.Term, req.RPCHeader, req.Candidate)
			t.joiner.recordElection(&t.joiner.voted, req.LastLogIndex, backed)
		}
		rpc.RespChan <- answer
	}
}

// clearStaleLeader is called before raft handles a vote request. If the replica is a candidate that knows a leader, it
// turns it into a follower without one. Otherwise it would refuse all votes forever if that leader is gone. In
// hashicorp/raft 1.7.3 this state arises when a replica receives a checkpoint during pre-vote, or when the target of a
// leadership transfer hears from another leader of its term.
func (t *transport) clearStaleLeader() {
	r := t.guard.attached()
	if r == nil || r.State() != raft.Candidate {
		return
	}
	// Nothing to do if it knows no leader, or has just been elected itself.
	if leader, _ := r.LeaderWithID(); leader == "" || leader == t.LocalAddr() {
		return
	}
	t.call(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: rpcHeader(), Term: r.CurrentTerm()}})
}

// deliver returns false if the transport is closed.
func (t *transport) deliver(rpc raft.RPC) bool {
	select {
	case t.consumer <- rpc:
		return true
	case <-t.closed:
		return false
	}
}

// errWholeSnapshot is returned to a peer that sends a checkpoint over raft's transport despite Config.SnapshotsBeside.
var errWholeSnapshot = errors.New("checkpoints are sent on a connection of their own: is the sender of another version?")

func (t *transport) handleInstallSnapshot(rpc raft.RPC, req *raft.InstallSnapshotRequest) {
	decided, response, err := t.cfg.SnapshotsBeside, &raft.InstallSnapshotResponse{}, errWholeSnapshot
	if !decided {
		decided, response, err = t.decide(req.Term, req.LastLogIndex)
	}
	if decided {
		t.drainAndRespond(rpc, raft.RPCResponse{Response: response, Error: err})
		return
	}
	answer, ok := t.install(rpc, req)
	if errors.Is(answer.Error, raft.ErrUnsupportedProtocol) { // the only error for which raft leaves the stream unread
		t.drainAndRespond(rpc, answer)
	} else if ok {
		rpc.RespChan <- answer
	}
}

// drainAndRespond drains the checkpoint's stream in the background and then responds. The stream must be drained
// because the next request follows it on the connection.
func (t *transport) drainAndRespond(rpc raft.RPC, answer raft.RPCResponse) {
	t.goroutines.Go(func() {
		if _, broken := io.Copy(io.Discard, rpc.Reader); answer.Error == nil {
			answer.Error = broken
		}
		rpc.RespChan <- answer
	})
}

// install passes a checkpoint to raft through the install guard, and waits for the result; raft handles no other
// request meanwhile anyway. It returns false if the transport is closed.
func (t *transport) install(rpc raft.RPC, req *raft.InstallSnapshotRequest) (raft.RPCResponse, bool) {
	t.deliverMu.Lock()
	defer t.deliverMu.Unlock()
	t.cfg.Led(raft.ServerID(req.ID))
	last := Position{req.LastLogIndex, req.LastLogTerm}
	if t.checkCommitted(leaderLog{id: raft.ServerID(req.ID), term: req.Term, previous: last}) != nil {
		// checkCommitted has stopped the replica, which closes the transport.
		return raft.RPCResponse{}, false
	}
	rpc.Reader = t.guard.checkedReader(rpc.Reader, req)
	answer, ok := t.call(rpc)
	if !ok {
		return answer, false
	}
	return t.guard.finishInstall(answer, req), true
}

// RequestVote implements raft.Transport. It sends nothing if the replica is joining and may not campaign.
func (t *transport) RequestVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if !t.joiner.mayCampaign(req.LastLogIndex) {
		*resp = raft.RequestVoteResponse{RPCHeader: rpcHeader(), Term: req.Term}
		return nil
	}
	t.joiner.recordElection(&t.joiner.campaigned, req.LastLogIndex, candidacy{term: req.Term})
	asked := time.Now()
	err := t.Transport.RequestVote(id, target, req, resp)
	if err == nil {
		t.cfg.Told(id, resp.RPCHeader, asked)
	}
	return err
}

// RequestPreVote implements raft.WithPreVote. It sends nothing if the replica is joining and may not campaign.
func (t *transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if !t.joiner.mayCampaign(req.LastLogIndex) {
		*resp = raft.RequestPreVoteResponse{RPCHeader: rpcHeader(), Term: req.Term}
		return nil
	}
	return t.Transport.RequestPreVote(id, target, req, resp)
}

// call delivers a request to raft and returns the response, without forwarding it to the sender. It returns false if
// the transport is closed.
func (t *transport) call(rpc raft.RPC) (raft.RPCResponse, bool) {
	done := make(chan raft.RPCResponse, 1)
	rpc.RespChan = done
	if !t.deliver(rpc) {
		return raft.RPCResponse{}, false
	}
	select {
	case answer := <-done:
		return answer, true
	case <-t.closed:
		return raft.RPCResponse{}, false
	}
}

// withPiggyback wraps a candidate's vote request so that Config.Tell can modify the header of raft's response before it
// is sent.
func (t *transport) withPiggyback(rpc raft.RPC) raft.RPC {
	asker, answered := rpc.RespChan, make(chan raft.RPCResponse, 1)
	rpc.RespChan = answered
	t.goroutines.Go(func() {
		select {
		case answer := <-answered:
			if vote, ok := answer.Response.(*raft.RequestVoteResponse); ok {
				t.cfg.Tell(&vote.RPCHeader)
			}
			asker <- answer
		case <-t.closed:
		}
	})
	return rpc
}
