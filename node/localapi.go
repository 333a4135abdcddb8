package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/propose"
	"github.com/lockstep-raft/lockstep/node/internal/raftconfig"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// Submit proposes a message and waits for its result. It fails unless this node is the leader. After an error,
// [OutcomeOf] reports whether the message may have run.
func (n *Node) Submit(ctx context.Context, m fsm.Message) (Answer, error) {
	r, err := n.leading()
	if err != nil {
		return Answer{}, wire.Refused(err)
	}
	if err := m.Validate(); err != nil {
		return Answer{}, wire.Refused(err)
	}
	if err := preflight.ListInvariants(&m); err != nil {
		return Answer{}, wire.Refused(err)
	}
	if m.Kind == fsm.KindCharter || m.Kind == fsm.KindRestore {
		return Answer{}, wire.Refused(errors.New("a bootstrap entry is proposed by leaders, not by clients"))
	}
	if m.Kind == fsm.KindOutcall {
		return Answer{}, wire.Refused(errors.New("the result of an outcall is proposed by leaders, not by clients"))
	}
	return r.batcher.Submit(ctx, m)
}

// Query runs a linearizable query. It fails unless this node is the leader. [OutcomeOf] reports every error as refused.
func (n *Node) Query(ctx context.Context, q fsm.Query) (Answer, error) {
	r, err := n.leading()
	if err != nil {
		return Answer{}, wire.Refused(err)
	}
	if err := r.waitLinearizable(ctx); err != nil {
		return Answer{}, err
	}
	return r.readLinearized(ctx, q)
}

// QueryStale runs a query on this replica's current state, which may lag behind the leader's.
func (n *Node) QueryStale(q fsm.Query) (Answer, error) {
	r, err := n.serving()
	if err != nil {
		return Answer{}, wire.Refused(err)
	}
	return r.read(q)
}

// Raft returns the running replica's Raft instance, or nil if no replica is running.
func (n *Node) Raft() *raft.Raft {
	if r := n.current(); r != nil {
		return r.raft
	}
	return nil
}

// leading returns the replica if it is the leader, and an error otherwise.
func (n *Node) leading() (*replica, error) {
	r, err := n.serving()
	if err != nil {
		return nil, err
	}
	if r.raft.State() != raft.Leader {
		return nil, wire.ErrNotLeader
	}
	return r, nil
}

// waitLinearizable waits until the state machine has applied everything that was committed when it was called.
func (r *replica) waitLinearizable(ctx context.Context) error {
	return r.waitReadIndex(ctx, r.reader.Begin())
}

// waitReadIndex waits for a read index, and until the state machine has applied it.
func (r *replica) waitReadIndex(ctx context.Context, read *propose.ReadIndex) error {
	index, err := read.Wait(ctx)
	if err != nil {
		return err
	}
	if err := r.machine.WaitIndex(ctx, index); err != nil {
		return r.refuseRead(err)
	}
	return nil
}

// refuseRead returns the error for a read whose wait for a round has failed. It names an upgrade that holds up rounds.
func (r *replica) refuseRead(err error) error {
	for _, running := range r.machine.Status().Running {
		if name, found := strings.CutSuffix(running, ":"+fsm.KindUpgrade.String()); found {
			err = fmt.Errorf("the upgrade of %s holds up all rounds; only a query with consistency=stale is answered "+
				"meanwhile: %w", name, err)
		}
	}
	return wire.Refused(err)
}

// read runs one query on the current state.
func (r *replica) read(q fsm.Query) (Answer, error) {
	result, err := r.query(q)
	return answerOf(result), err
}

// query runs a client's query, with fresh entropy unless it has some.
func (r *replica) query(q fsm.Query) (fsm.QueryResult, error) {
	if q.Entropy == (fsm.Entropy{}) {
		q.Entropy = r.parts.Entropy()
	}

	r.machine.queries.begin(&q)
	defer r.machine.queries.end(&q)
	result, err := r.machine.Query(q)
	if err != nil {
		return fsm.QueryResult{}, wire.Refused(err)
	}
	return result, nil
}

func answerOf(r fsm.QueryResult) Answer {
	return Answer{Result: r.Result, Index: r.Index, Time: r.Time, Root: r.Root, IsRandom: r.IsRandom}
}

// Audit compares each canister's live memory with the pages that the replica's state records for it. A difference is an
// *fsm.AuditError and stops the replica.
func (n *Node) Audit(ctx context.Context) (AuditReport, error) {
	r, err := n.serving()
	if err != nil {
		return AuditReport{}, err
	}
	if r.parts.Audit == nil {
		return AuditReport{}, fmt.Errorf("the state machine of node %s has no memory audit", n.cfg.ID)
	}
	result, err := r.parts.Audit(ctx)
	return AuditReport{Node: n.cfg.ID, AuditResult: result}, err
}

// ChangeMembers starts a membership change. It fails unless this node is the leader. On success the intent is
// committed, and the current or a later leader completes it. After an error, [OutcomeOf] reports whether the change
// may have started.
func (n *Node) ChangeMembers(ctx context.Context, c MemberChange) (MembersReport, error) {
	if err := wire.ValidateChange(c); err != nil {
		return MembersReport{}, wire.Refused(wire.BadRequest("%w", err))
	}
	r, err := n.leading()
	if err == nil {
		err = r.waitLinearizable(ctx)
	}
	if err != nil {
		return MembersReport{}, wire.Refused(err)
	}
	if !r.members.Hello().Settled && r.machine.Status().Rules != 0 {
		return MembersReport{}, wire.Refused(errors.New("the cluster has no identity yet: try again"))
	}
	request := raftconfig.Request{
		Action: c.Action, ID: c.ID, Place: raftconfig.Place{Raft: c.Raft, HTTP: c.HTTP}, Old: cmp.Or(c.Old, c.ID),
	}
	_, known := n.peers.Peer(c.ID)
	if !known && (c.Action == raftconfig.Add || request.Old != c.ID) && c.Raft == "" && n.server != nil {
		err := wire.BadRequest("%s is new and needs its addresses: %s=RAFTHOST:PORT,HTTPHOST:PORT", c.ID, c.ID)
		return MembersReport{}, wire.Refused(err)
	}
	if err := r.members.Change(ctx, request); err != nil {
		return MembersReport{}, err
	}
	return r.members.Report(), nil
}
