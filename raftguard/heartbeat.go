package raftguard

import "github.com/hashicorp/raft"

// SetHeartbeatHandler implements raft.Transport, but withholds raft's handler from the network. The handler would run
// appendEntries concurrently with raft's main goroutine, which is unsafe in hashicorp/raft 1.7.3. On a candidate, a
// slow write of the heartbeat's term can overwrite a newer term in which the replica has voted. It may then vote twice
// and accept entries from the old leader. On a follower that has just timed out, a heartbeat leaves a candidate with a
// known leader, which refuses all votes.
func (t *transport) SetHeartbeatHandler(func(raft.RPC)) {
	t.Transport.SetHeartbeatHandler(t.handleHeartbeat)
}

// handleHeartbeat handles a heartbeat. If the replica is a follower in the heartbeat's term, it responds at once, as
// raft's own handler would, so that a leader keeps its lease while followers' disks are slow. The response only
// confirms that no newer term has begun here. Raft learns of the contact later, and handles all other heartbeats
// itself.
func (t *transport) handleHeartbeat(rpc raft.RPC) {
	req, ok := rpc.Command.(*raft.AppendEntriesRequest)
	r := t.guard.attached()
	if !ok || r == nil || t.term.lost.Load() || r.State() != raft.Follower || r.CurrentTerm() != req.Term {
		go func() { // must not block: raft may have stopped, and the rest of the shutdown waits for the caller
			select {
			case t.heartbeats <- rpc:
			case <-t.closed:
			}
		}()
		return
	}
	answer := &raft.AppendEntriesResponse{RPCHeader: rpcHeader(), Term: req.Term, LastLog: r.LastIndex(), Success: true}
	t.cfg.Tell(&answer.RPCHeader)
	rpc.Respond(answer, nil)
	select {
	case t.heartbeats <- raft.RPC{Command: req, RespChan: make(chan raft.RPCResponse, 1)}:
	default: // raft has not handled the previous one yet
	}
}
