package node

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// The charter is the first round of a new cluster, and the only one: a restart and another leader keep it.
func TestANewClusterBeginsWithItsCharter(t *testing.T) {
	c, client := startCounting(t, 3, 1, nil)
	c.agree()
	first := c.nodes[0].machine().Status()
	if first.Cluster == (fsm.ClusterIdentity{}) || first.Rules != fsm.NewestRules {
		t.Fatalf("cluster %s under rules %d", first.Cluster, first.Rules)
	}
	for i := range c.nodes {
		c.stop(i)
	}
	for i := range c.nodes {
		c.start(i)
	}
	c.add(client, "counter", 1)
	c.agree()
	for i, n := range c.nodes {
		if s := n.machine().Status(); s.Cluster != first.Cluster {
			t.Errorf("n%d after a restart: cluster %s, want %s", i+1, s.Cluster, first.Cluster)
		}
		if rounds := c.charters(i); len(rounds) != 1 || rounds[0] != 1 {
			t.Errorf("the log of n%d has charters in rounds %v, want 1", i+1, rounds)
		}
	}
}

// charters are the rounds of a node's log that have a charter.
func (c *cluster) charters(i int) (rounds []int) {
	log := c.nodes[i].current().guards.Log()
	last, err := log.LastIndex()
	round := 0
	for index := uint64(1); err == nil && index <= last; index++ {
		var entry raft.Log
		if err = log.GetLog(index, &entry); err != nil || entry.Type != raft.LogCommand {
			continue
		}
		round++
		var decoded *fsm.Round
		if decoded, err = fsm.DecodeRound(entry.Data); err == nil && len(decoded.Messages) > 0 && decoded.Messages[0].Kind == fsm.KindCharter {
			rounds = append(rounds, round)
		}
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return rounds
}

// Clients cannot give a cluster its charter.
func TestClientsSendNoCharter(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.leader()
	_, err := c.nodes[0].Submit(c.ctx, fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.Rules1}.Message())
	if OutcomeOf(err) != OutcomeRefused || err == nil {
		t.Errorf("error %v, want a refusal", err)
	}
}

// What a new leader has to say first leaves alone, and is applied before anything else leaves.
func TestTheFirstMessageOfALeader(t *testing.T) {
	cfg := roomyConfig
	r, leads, say := &fakeRaft{proposed: make(chan *fakeRound, 16)}, make(chan bool), make(chan string)
	first := func(ctx context.Context) (fsm.Message, bool) {
		select {
		case text := <-say:
			return message(text), text != ""
		case <-ctx.Done():
			return fsm.Message{}, false
		}
	}
	b := newBatcher(cfg, r, newMetrics("n1", slog.New(slog.DiscardHandler)),
		batcherHooks{attest: func() fsm.Attestation { return fsm.Attestation{} }, leads: leads, first: first})
	b.start()
	for _, first := range []string{"first", ""} {
		leads <- true
		done := make(chan error)
		go func() {
			_, err := b.submit(context.Background(), message("other"))
			done <- err
		}()
		queued(b, 1)
		want := []string{"other"}
		if first != "" {
			want = []string{first, "other"}
		}
		say <- first
		for i, want := range want {
			round := <-r.proposed
			if got := round.round.Messages; len(got) != 1 || string(got[0].Arg) != want {
				t.Errorf("round %d: %+v, want %s", i, got, want)
			}
			round.applied(fsm.RoundNumber(i + 1))
			if want == first {
				say <- "" // it is asked again, before others have their turn
			}
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	leads <- true // which ends with the batcher
	if err := b.close(t.Context(), errStopping); err != nil {
		t.Error(err)
	}
}

// beginning is a state machine that applies its charter late.
type beginning struct {
	round atomic.Uint64
}

func (b *beginning) Latest() fsm.Attestation {
	return fsm.Attestation{Round: fsm.RoundNumber(b.round.Load())}
}

func (b *beginning) Status() fsm.MachineStatus { return fsm.MachineStatus{Rules: fsm.Rules1} }

// A module waits for the rules that the cluster begins with: those of a state machine without a round are older ones.
func TestModulesWaitForTheCharter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &beginning{}
		r := &manager{cfg: managerConfig{Machine: m, Fence: raftguard.NewFence()}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := r.awaitCharter(ctx); OutcomeOf(err) != OutcomeRefused {
			t.Errorf("without a charter: %v", err)
		}
		time.AfterFunc(time.Second, func() { m.round.Store(1) })
		if err := r.awaitCharter(t.Context()); err != nil || m.round.Load() != 1 {
			t.Errorf("in round %d: %v", m.round.Load(), err)
		}
	})
}
