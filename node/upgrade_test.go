//go:build cgo

package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
)

// sizedProgram returns a module with the given MiB of memory. Its update "work" makes it hot.
func sizedProgram(mib int) []byte {
	return fmt.Appendf(nil, `(module (memory %d)
  (func (export "canister_query get"))
  (func (export "canister_update work") (local $i i32)
    (loop $next
      (local.set $i (i32.add (local.get $i) (i32.const 1)))
      (br_if $next (i32.lt_u (local.get $i) (i32.const 1000000))))))`, mib*16)
}

// slowOptimizer is a state machine whose optimizing compiler waits until done is closed.
type slowOptimizer struct {
	Machine
	done <-chan struct{}
}

func (m slowOptimizer) Compile(code fsm.Code) (canister.ModuleHash, string, error) {
	if code.Optimize {
		<-m.done
	}
	return m.Machine.Compile(code)
}

func TestUpgradeOfALargeBusyProgramWaitsForOptimizedCode(t *testing.T) {
	optimized := make(chan struct{})
	finish := sync.OnceFunc(func() { close(optimized) })
	defer finish()
	c := startCluster(t, 3, func(cfg *Config) {
		cfg.Tracker = ""
		cfg.Wrap.Machine = func(m Machine) Machine { return slowOptimizer{m, optimized} }
	})
	client := c.client()
	session := c.session(client)
	work := func(name string) {
		t.Helper()
		if _, err := session.Update(c.ctx, name, "work", nil); err != nil {
			t.Fatal(err)
		}
	}
	upgrade := func(mib int) fsm.Message { return fsm.Message{Kind: fsm.KindUpgrade, Module: sizedProgram(mib)} }

	c.installModule(client, "small", sizedProgram(1))
	c.installModule(client, "large", sizedProgram(64))
	work("small")
	c.mustChange(client, "small", upgrade(2))
	c.mustChange(client, "large", upgrade(65)) // it is not hot yet

	work("large")
	upgraded, other := make(chan error, 1), c.session(client)
	go func() {
		_, err := other.Change(c.ctx, "large", upgrade(66))
		upgraded <- err
	}()
	for _, n := range c.nodes {
		c.eventually("the optimization", func() bool { return slices.Equal(n.Status().Optimizing, []string{"large"}) })
	}
	if work("large"); len(upgraded) > 0 {
		t.Fatal("the upgrade has not waited")
	}

	// Another request has little time, and goes ahead when half of it is over.
	ctx, cancel := context.WithTimeout(c.ctx, 10*time.Second)
	defer cancel()
	if r, err := session.Change(ctx, "large", upgrade(67)); err != nil || r.Status != fsm.StatusReplied {
		t.Fatalf("without optimized code: %+v, %v", r, err)
	}

	finish()
	if err := <-upgraded; err != nil {
		t.Error(err)
	}
}

// pausingTracker holds up the creation of a program's second instance for updates, which is within its upgrade.
type pausingTracker struct {
	memstore.Tracking
	instances       *int
	paused, resumed chan struct{}
}

func (p pausingTracker) Track(m *memstore.Memory, c memstore.MemoryConfig) (memstore.Mechanism, error) {
	if !c.Query {
		if *p.instances++; *p.instances == 2 {
			close(p.paused)
			<-p.resumed
		}
	}
	return p.Tracking.Track(m, c)
}

func TestReadsDuringAnUpgrade(t *testing.T) {
	tracker := pausingTracker{instances: new(int), paused: make(chan struct{}), resumed: make(chan struct{})}
	defer close(tracker.resumed)
	c := startCluster(t, 1, func(cfg *Config) {
		cfg.Wrap.Tracking = func(under memstore.Tracking) memstore.Tracking {
			tracker.Tracking = under
			return tracker
		}
	})
	client, address := c.client(), c.addresses(0)[0]
	c.installModule(client, "shop", sizedProgram(1))
	session := c.session(client)
	go func() {
		_, _ = session.Change(c.ctx, "shop", fsm.Message{Kind: fsm.KindUpgrade, Module: sizedProgram(2)})
	}()
	<-tracker.paused

	q := fsm.Query{Canister: "shop", Method: "get"}
	c.eventually("a refusal that names the upgrade", func() bool { // the wait for the read index may time out first
		ctx, cancel := context.WithTimeout(c.ctx, 100*time.Millisecond)
		defer cancel()
		_, err := c.nodes[0].Query(ctx, q)
		if err == nil {
			t.Fatal("a linearizable query is answered")
		}
		return strings.Contains(err.Error(), "upgrade of shop") && strings.Contains(err.Error(), "consistency=stale")
	})

	if _, err := client.InterfaceStale(c.ctx, address, "shop"); err != nil {
		t.Error(err)
	}
	if _, err := client.QueryStale(c.ctx, address, q); err != nil {
		t.Error(err)
	}
}
