package membership

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/raftguard"
)

func TestBootstrapperDecides(t *testing.T) {
	own := link.Hello{Cluster: "c", Rules: link.OldestRules, From: "n1", Members: []string{"n1", "n2", "n3"}}
	hello := func(change func(*link.Hello)) handshakeResult {
		h := own
		change(&h)
		return handshakeResult{hello: &h}
	}
	refused := func(h handshakeResult, why string) handshakeResult {
		h.err = &link.RefusedError{Reason: why}
		return h
	}
	fresh := hello(func(*link.Hello) {})
	for name, tc := range map[string]struct {
		n2, n3 handshakeResult
		want   bootstrapStep
		why    string
	}{
		"nobody answers": {
			want: stepWait, why: "no answer from n2, n3: the cluster begins when a majority of n1, n2, n3 is running",
		},
		"a majority is new": {n2: fresh, want: stepBootstrap},
		"all are new":       {n2: fresh, n3: fresh, want: stepBootstrap},
		"one has founded":   {n2: hello(func(h *link.Hello) { h.Holding = link.HoldsMembers }), want: stepBootstrap},
		"one has rounds": {n2: fresh, n3: hello(func(h *link.Hello) {
			h.Holding = link.HoldsRounds
		}), want: stepJoin, why: "node n3"},
		"one had rounds": {n2: fresh, n3: hello(func(h *link.Hello) {
			h.Holding = link.LostRounds
		}), want: stepJoin, why: "node n3"},
		"another list": {n2: fresh, n3: refused(hello(func(h *link.Hello) {
			h.Members = []string{"n1", "n3"}
		}), "lists"), want: stepWait, why: "lists"},
		"another program": {
			n2: refused(hello(func(h *link.Hello) { h.Engine = "x" }), "engines"), want: stepWait, why: "n2 (engines)",
		},
		"another cluster": {n2: fresh, n3: refused(hello(func(h *link.Hello) {
			h.Cluster, h.Members = "d", nil
		}), "names"), want: stepBootstrap},
		"an older program": {n2: refused(handshakeResult{}, "version"), want: stepWait, why: "n2 (version)"},
	} {
		f := &bootstrapper{
			members: own.Members, self: "n1", known: link.NewAcquaintances(own, nil),
			logger: slog.New(slog.DiscardHandler),
		}
		step, why := f.decide(map[string]handshakeResult{"n2": tc.n2, "n3": tc.n3})
		if step != tc.want || !strings.Contains(why, tc.why) {
			t.Errorf("%s: %d, %q", name, step, why)
		}
	}
}

// A member with a different member list may have bootstrapped that cluster. If it then goes silent, as in a restart,
// that still counts.
func TestBootstrapperRemembersAnotherList(t *testing.T) {
	three := []string{"n1", "n2", "n3"}
	known := link.NewAcquaintances(link.Hello{Cluster: "c", Rules: link.OldestRules, From: "n1",
		Members: three}, func(link.Mismatch) {})
	f := &bootstrapper{members: three, self: "n1", known: known}
	onlyN2 := map[string]handshakeResult{"n2": {hello: &link.Hello{Cluster: "c", Rules: link.OldestRules, From: "n2",
		Members: three}}}

	known.Judge(&link.Hello{Cluster: "c", Rules: link.OldestRules, From: "n3",
		Members: []string{"n1", "n2", "n3", "n4", "n5"}})
	if step, why := f.decide(onlyN2); step != stepWait ||
		!strings.Contains(why, "node n3 is configured with the members n1, n2, n3, n4, n5") {
		t.Errorf("n3 is silent after another list: step %d, %q", step, why)
	}
	// n2 has never heard n3, and has begun. It gets no majority if n3 has begun too.
	begun := map[string]handshakeResult{"n2": {
		hello: &link.Hello{Cluster: "c", Rules: link.OldestRules, From: "n2",
			Members: three, Holding: link.HoldsMembers},
	}}
	for holding, want := range map[link.Holding]bootstrapStep{link.HoldsNothing: stepBootstrap,
		link.HoldsMembers: stepWait, link.HoldsRounds: stepWait} {
		known.Judge(&link.Hello{Cluster: "c", Rules: link.OldestRules, From: "n3",
			Members: []string{"n3", "n4"}, Holding: holding})
		if step, why := f.decide(begun); step != want {
			t.Errorf("n2 has begun, and n3 holds %d: step %d, %q", holding, step, why)
		}
	}
	known.Judge(&link.Hello{Cluster: "c", Rules: link.OldestRules, From: "n3", Members: three})
	if step, why := f.decide(onlyN2); step != stepBootstrap {
		t.Errorf("n3 is silent after the same list: step %d, %q", step, why)
	}
}

// beginning is a state machine that applies its bootstrap entry late.
type beginning struct {
	round atomic.Uint64
}

func (b *beginning) Latest() fsm.Attestation {
	return fsm.Attestation{Round: fsm.RoundNumber(b.round.Load())}
}

func (b *beginning) Status() fsm.MachineStatus { return fsm.MachineStatus{Rules: fsm.Rules1} }

// Compiling a module waits for the cluster's initial rule set, because a state machine without a round has an older
// one.
func TestModulesWaitForTheCharter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &beginning{}
		r := &Manager{cfg: Config{Machine: m, Fence: raftguard.NewFence()}}
		r.identity = &clusterIdentity{known: link.NewAcquaintances(link.Hello{}, nil)}
		r.newestRules.Store(true) // Only the first entry is awaited, which needs no Raft.
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := r.AwaitBootstrap(ctx); wire.OutcomeOf(err) != wire.OutcomeRefused {
			t.Errorf("without a charter: %v", err)
		}
		time.AfterFunc(time.Second, func() { m.round.Store(1) })
		if err := r.AwaitBootstrap(t.Context()); err != nil || m.round.Load() != 1 {
			t.Errorf("in round %d: %v", m.round.Load(), err)
		}
	})
}
