package raftguard

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A replica's term is its promise to refuse older leaders. Without it, the replica would help a deposed leader to
// commit over acknowledged entries. So a joining replica whose stores had no term refuses every leader until a survey
// of the other voters has found the term. A replica that takes part in a cluster's first election needs no survey.

// termLostKey is a key in the stable store. Its value is 1 from the creation of a joining replica's stores until the
// replica has learned the current term from the other voters.
var termLostKey = []byte("LockstepTermLost")

var errTermLost = errors.New("replica has new stores, and waits for the other voters to report the current term")

// KnownTerm returns the Raft term in a stable store. It returns 0 if the term is unreadable, or if the replica started
// with empty stores and has not yet learned the term from the other voters.
func KnownTerm(stable raft.StableStore) uint64 {
	if lost, err := stable.GetUint64(termLostKey); lost != 0 || err != nil && !isMissing(err) {
		return 0
	}
	term, err := stable.GetUint64(termKey)
	if err != nil {
		return 0
	}
	return term
}

// RestoreTerm initialises an empty stable store with term, which is the KnownTerm of the store that it replaces. The
// replica then need not ask the other voters for the term. Its vote is not restored, so it must not vote until it has
// caught up: call JoinStrictly on its Marker first.
func RestoreTerm(stable raft.StableStore, term uint64) error {
	if term == 0 {
		return nil
	}
	if err := initStable(stable, false); err != nil {
		return err
	}
	return stable.SetUint64(termKey, term)
}

// termGuard records whether the replica has lost its term. In the zero value, the term is not lost.
type termGuard struct {
	lost   atomic.Bool
	stable *guardedStable
	survey *termSurvey
}

func (g *termGuard) open(stable *guardedStable, joining bool) error {
	g.stable = stable
	marked, err := stable.GetUint64(termLostKey)
	if err != nil && !isMissing(err) {
		return err
	}
	g.lost.Store(marked != 0)
	if !joining {
		g.markRecovered()
	} else if marked == 0 && KnownTerm(stable) == 0 {
		g.lost.Store(true)
		_ = stable.SetUint64(termLostKey, 1) // a failed write stops the replica through the fence
		return stable.fence.Err()
	}
	return nil
}

// markRecovered records that the replica knows its term again. It does nothing if the replica is fenced, because the
// write of the term may then have failed.
func (g *termGuard) markRecovered() {
	if g.lost.Load() && g.stable.fence.Err() == nil && g.lost.Swap(false) {
		_ = g.stable.SetUint64(termLostKey, 0) // a failed write stops the replica through the fence
	}
}

// TermWait explains why a replica that has lost its term refuses leaders. It returns "" if the replica knows its term,
// or may be about to bootstrap a cluster.
func (g *Guards) TermWait() string {
	term := &g.transport.term
	if !term.lost.Load() || g.install.attached() == nil {
		return ""
	}
	return term.survey.explain(g.joiner.strict.Load())
}

func (t *transport) handleTermQuery(rpc raft.RPC) {
	answer := &raft.RequestPreVoteResponse{RPCHeader: rpcHeader()}
	if t.guard.attached() == nil {
		rpc.Respond(answer, errNotAttached)
		return
	}
	if !t.term.lost.Load() {
		answer.Term = t.guard.term()
	}
	rpc.Respond(answer, nil)
}

// handleWithoutTerm handles a leader's request while this replica has lost its term, usually by starting the survey of
// the other voters and refusing the request. It returns true if it has responded, and false if the term has just been
// recovered and the request should be handled normally. The caller must hold t.deliverMu.
func (t *transport) handleWithoutTerm(rpc raft.RPC, req *raft.AppendEntriesRequest) bool {
	switch {
	case t.guard.attached() == nil:
	case t.cfg.Voters == nil && isHeartbeat(req):
	case t.cfg.Voters == nil && t.acceptCommitted(rpc, req):
		return true
	default:
		t.term.survey.start(raft.Server{ID: raft.ServerID(req.ID), Address: t.DecodePeer(req.Addr)})
	}
	if t.adoptTerm() {
		return false
	}
	rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: rpcHeader()}, errTermLost)
	return true
}

// acceptCommitted passes a leader's request to raft although this replica has lost its term, so that a replica without
// Config.Voters can find the voters in the leader's log. It forwards raft's response only if that cannot help the
// leader to commit anything new, and reports whether it did.
//
// Raft does not get the commit index. Otherwise the state machine would catch up before the replica can vote, and an
// operator who watches it would empty the next replica too early.
func (t *transport) acceptCommitted(rpc raft.RPC, req *raft.AppendEntriesRequest) bool {
	uncommitted := *req
	uncommitted.LeaderCommitIndex = 0
	rpc.Command = &uncommitted
	answer, _ := t.call(rpc)
	response, ok := answer.Response.(*raft.AppendEntriesResponse)
	if !ok || response.Success && (len(req.Entries) == 0 || lastIndexOf(req) > req.LeaderCommitIndex) {
		return false
	}
	if response.Term == req.Term {
		// Clear the term, so that the leader does not count this response as confirming its leadership for a read (see
		// contacts).
		response.Term = 0
	}
	rpc.RespChan <- answer
	return true
}

// adoptTerm makes raft store the term that the other voters have reported, and reports whether the replica now knows
// its term. If the survey has just started, it waits briefly for the result: otherwise the leader gets an error, and
// may back off for ten seconds.
func (t *transport) adoptTerm() bool {
	s := t.term.survey
	if wait := time.Until(s.deadline); wait > 0 {
		select {
		case <-s.done:
		case <-time.After(wait):
		case <-t.closed:
		}
	}
	select {
	case <-s.done:
	default:
		return false
	}
	if s.term > t.guard.term() {
		answer, ok := t.call(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: rpcHeader(), Term: s.term}})
		if !ok || answer.Error != nil {
			return false
		}
	}
	t.term.markRecovered()
	t.cfg.Logger.Info("learned the term from the other voters", "term", s.term)
	return !t.term.lost.Load()
}

// decide is like installGuard.decide, but refuses snapshots while this replica has lost its term. The exception is a
// replica without Config.Voters, which needs the snapshot's configuration to find the voters. That is safe, since a
// snapshot holds only committed entries.
func (t *transport) decide(term, index uint64) (bool, *raft.InstallSnapshotResponse, error) {
	if t.term.lost.Load() && t.cfg.Voters != nil {
		return true, &raft.InstallSnapshotResponse{RPCHeader: rpcHeader()}, errTermLost
	}
	return t.guard.decide(term, index)
}
