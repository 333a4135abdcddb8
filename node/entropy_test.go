package node

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const randomQuery = `(module
  (import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 1)
  (func (export "canister_query key")
    (drop (call $random (i32.const 0) (i32.const 16)))
    (call $append (i32.const 0) (i32.const 16))
    (call $reply)))`

// wantFreshEntropy checks that each round after the bootstrap entry has entropy of its own.
func wantFreshEntropy(t *testing.T, n *Node) {
	t.Helper()
	seen := map[fsm.Entropy]bool{{}: true}
	err := apiReplica{n.current()}.Rounds(0, func(r wire.LogRound) error {
		round, err := fsm.DecodeRound(r.Data)
		if _, isBootstrap := fsm.CharterIn(r.Data); err != nil || isBootstrap {
			return err
		}
		if seen[round.Entropy] {
			t.Errorf("entry %d has the entropy %x", r.Index, round.Entropy)
		}
		seen[round.Entropy] = true
		return nil
	})
	if err != nil || len(seen) == 1 {
		t.Errorf("read %d rounds, error %v", len(seen)-1, err)
	}
}

func TestRoundsAndQueriesGetFreshEntropy(t *testing.T) {
	c := startCluster(t, 1, nil)
	client := c.client()
	c.installModule(client, "keys", []byte(randomQuery))
	c.session(client)
	wantFreshEntropy(t, c.nodes[0])

	keys := map[string]bool{}
	for range 5 {
		r, err := client.Query(c.ctx, "keys", "key", nil)
		if err != nil || !r.IsRandom || keys[string(r.Reply)] {
			t.Fatalf("got %+v, error %v", r, err)
		}
		keys[string(r.Reply)] = true
	}
}

// replayingMachine stands for a restarted machine whose checkpoint precedes the move to the newest rules. It reports
// the older rules while isBehind is set, and applies nothing meanwhile.
type replayingMachine struct {
	Machine
	isBehind *atomic.Bool
}

func (m replayingMachine) Status() fsm.MachineStatus {
	s := m.Machine.Status()
	if m.isBehind.Load() {
		s.Rules = fsm.EntropyRules - 1
	}
	return s
}

func (m replayingMachine) Apply(entry *raft.Log) any {
	for m.isBehind.Load() {
		time.Sleep(time.Millisecond)
	}
	return m.Machine.Apply(entry)
}

// While a member is absent, a new leader has no bootstrap entry to propose. It must still learn the rules first.
func TestALeaderThatIsBehindProposesNoRoundWithoutEntropy(t *testing.T) {
	var isBehind atomic.Bool
	defer isBehind.Store(false)
	c := startCluster(t, 3, func(cfg *Config) {
		cfg.Wrap.Machine = func(m Machine) Machine { return replayingMachine{m, &isBehind} }
	})
	for i := range 3 {
		c.eventually("the first round", func() bool { return c.nodes[i].Status().Round > 0 })
		if err := c.nodes[i].current().checkpointer.now(c.ctx, false); err != nil {
			t.Fatal(err)
		}
	}
	c.session(c.client())
	c.agree()
	for i := range 3 {
		c.stop(i)
	}

	isBehind.Store(true)
	c.start(0)
	c.start(1)
	r := c.nodes[c.leader()].current()
	c.eventually("the leader's first commit", func() bool { return r.raft.CommitIndex() == r.raft.LastIndex() })
	last := r.raft.LastIndex()
	proposal, err := r.batcher.SubmitOrdered(fsm.Message{Kind: fsm.KindOpenSession})
	if err != nil {
		t.Fatal(err)
	}

	// A leader that does not wait proposes the message at once.
	for i := 0; i < 100 && r.raft.LastIndex() == last; i++ {
		time.Sleep(time.Millisecond)
	}
	isBehind.Store(false)
	_, _ = proposal.Wait(c.ctx) // it may fail, since the leader can change
	c.session(c.client(0, 1))
	wantFreshEntropy(t, c.nodes[c.leader()])
}
