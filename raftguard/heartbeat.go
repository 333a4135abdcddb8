package raftguard

import "github.com/hashicorp/raft"

// SetHeartbeatHandler implements raft.Transport, but withholds raft's handler from the network. The handler would run
// appendEntries concurrently with raft's main goroutine, which is unsafe in hashicorp/raft 1.7.3. On a candidate, a
// slow write of the heartbeat's term can overwrite a newer term in which the replica has voted. It may then vote twice
// and accept entries from the old leader. On a follower that has just timed out, a heartbeat leaves a candidate with a
// known leader, which refuses all votes.
func (t *transport) SetHeartbeatHandler(func(raft.RPC)) { t.Transport.SetHeartbeatHandler(t.beat) }

// beat answers a heartbeat of the term in which the replica follows at once, as raft's handler is there to do: a leader
// is to keep its lease while the disks of others are slow. It says no more than that no other term has begun here. That
// the leader was heard of, and everything about any other heartbeat, is raft's to find out in its own time.
func (t *transport) beat(rpc raft.RPC) {
	req, ok := rpc.Command.(*raft.AppendEntriesRequest)
	r := t.guard.attached()
	if !ok || r == nil || t.term.lost.Load() || r.State() != raft.Follower || r.CurrentTerm() != req.Term {
		go func() { // who calls is not to wait: raft may have ended, and what ends after it wait for the caller
			select {
			case t.beats <- rpc:
			case <-t.closed:
			}
		}()
		return
	}
	answer := &raft.AppendEntriesResponse{RPCHeader: rpcHeader(), Term: req.Term, LastLog: r.LastIndex(), Success: true}
	t.cfg.Tell(&answer.RPCHeader)
	rpc.Respond(answer, nil)
	select {
	case t.beats <- raft.RPC{Command: req, RespChan: make(chan raft.RPCResponse, 1)}:
	default: // raft has not come to the one before
	}
}
