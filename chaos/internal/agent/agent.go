package agent

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// Agent tells the parent of a replica's process what the replica does, as events of a history: its log and votes, what its state machine
// answers to each message, and the roots of its rounds.
type Agent struct {
	config  *ReplicaConfig
	out     *emitter
	faults  *storeFaults
	journal *journal
	// ignored are checkpoints that an earlier life has set aside.
	ignored []string
}

// New writes to a pipe that the parent reads. Of the configuration it needs Number, Replicas, Dir and Peers, in the order of their
// numbers. It must be made before the node is started.
func New(c ReplicaConfig, to io.Writer) (*Agent, error) {
	out, err := newEmitter(to, c)
	if err != nil {
		return nil, err
	}
	a := &Agent{config: &c, out: out, faults: newStoreFaults(c.Dir, out.emit), ignored: quarantined(c.Dir)}
	a.journal = newJournal(&c, a.faults, out.emit)
	return a, nil
}

// Wrap is what the node must be given.
func (a *Agent) Wrap() node.Wrap {
	return node.Wrap{Logs: a.journal.wrapLogs, Stable: a.journal.wrapStable, Machine: a.journal.wrapMachine}
}

// Follow reports what the node shows until the function that it gives is called, before the node is stopped: that tells the newest rounds and,
// if the node has ended by itself, why.
func (a *Agent) Follow(n *node.Node) (finish func()) {
	ctx, stop := context.WithCancel(context.Background())
	r := newReporter(n, a.config, a.journal, a.out.emit)
	r.ignore(a.ignored)
	ended := make(chan struct{})
	go func() { defer close(ended); r.run(ctx) }()
	return func() {
		stop()
		<-ended
		r.last(n)
	}
}

// last tells the node's end.
func (r *reporter) last(n *node.Node) {
	reason := n.Err()
	if n.Status().State != node.StateStopped {
		r.asked = time.Time{}
		r.poll() // what it applied last
	}
	var diverged *fsm.DivergedError
	var mismatch *fsm.AuditError
	switch {
	case errors.As(reason, &mismatch):
		r.emit(history.Event{Kind: history.Diverged, Round: uint64(mismatch.Round), Text: mismatch.Error()})
	case errors.As(reason, &diverged):
		r.emit(history.Event{Kind: history.Diverged, Round: uint64(diverged.Round), Root: diverged.Own, Text: diverged.Error()})
	case reason != nil:
		r.emit(history.Event{Kind: history.Stopped, Text: reason.Error()})
	}
}
