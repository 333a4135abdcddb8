package node

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
)

// slowMachine lags behind the commit index, as that of a new member does.
type slowMachine struct{ Machine }

func (m slowMachine) Apply(entry *raft.Log) any {
	time.Sleep(20 * time.Millisecond)
	return m.Machine.Apply(entry)
}

func TestCatchingUpIsNoFailureOfCheckpoints(t *testing.T) {
	c := startCluster(t, 1, func(cfg *Config) { cfg.Wrap.Machine = func(m Machine) Machine { return slowMachine{m} } })
	c.session(c.client())
	n := c.nodes[0]
	r := n.current()
	empty, err := (&fsm.Round{}).Encode()
	if err != nil {
		t.Fatal(err)
	}

	// Each entry is committed by itself, so that raft can take the snapshot between two of them.
	commit := func(propose func()) {
		next := r.raft.LastIndex() + 1
		propose()
		for r.raft.CommitIndex() < next && c.ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
	}
	self := r.raft.GetConfiguration().Configuration().Servers[0]
	c.eventually("a checkpoint before a change of members is applied", func() bool {
		for range 10 {
			commit(func() { r.raft.Apply(empty, 0) })
		}
		commit(func() { r.raft.AddVoter(self.ID, self.Address, 0, 0) })
		return r.checkpointer.now(c.ctx, false) != nil
	})

	if s := n.Status().Checkpoints; s.Failure != "" || s.Failed > 0 {
		t.Errorf("the status has %+v", s)
	}
}
