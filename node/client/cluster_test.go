package client_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/client"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
)

// cluster is a set of nodes in this process, on loopback.
type cluster struct {
	dir   string
	ports []*node.Reservation
	nodes []*node.Node
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// startCluster panics on errors, since examples have no *testing.T.
func startCluster(size int) *cluster {
	c := &cluster{dir: must(os.MkdirTemp("", "lockstep-client-"))}
	var peers []node.Peer
	for i := range size {
		raftPort, httpPort := must(node.Reserve()), must(node.Reserve())
		c.ports = append(c.ports, raftPort, httpPort)
		peers = append(peers, node.Peer{ID: fmt.Sprint("n", i+1), Raft: raftPort.Addr, HTTP: httpPort.Addr})
	}
	for i, p := range peers {
		c.nodes = append(c.nodes, must(node.Start(node.Config{
			ID: p.ID, ClusterID: "test", DataDir: filepath.Join(c.dir, p.ID), Peers: peers,
			LogStore: []string{"bolt", "wal"}[i%2], ElectionTimeout: 250 * time.Millisecond,
		})))
	}
	return c
}

func (c *cluster) stop() {
	var errs []error
	for _, n := range c.nodes {
		errs = append(errs, n.Stop())
	}
	for _, port := range c.ports {
		errs = append(errs, port.Close())
	}
	if err := errors.Join(append(errs, os.RemoveAll(c.dir))...); err != nil {
		panic(err)
	}
}

func (c *cluster) client(t *testing.T, order ...int) *client.Client {
	cfg := client.Config{Timeout: time.Minute}
	for _, i := range order {
		cfg.Addresses = append(cfg.Addresses, c.nodes[i].HTTPAddr())
	}
	out := must(client.New(cfg))
	t.Cleanup(out.Close)
	return out
}

// The leader stops under two streams, one of them through a follower. Each message of a session still runs once.
func TestStreamsOutliveTheLeader(t *testing.T) {
	longtest.Require(t, "starts a TCP cluster")
	c := startCluster(3)
	t.Cleanup(c.stop)
	var callers sync.WaitGroup
	defer callers.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	eventually := func(what string, ok func() bool) {
		t.Helper()
		for !ok() {
			if !ctxwait.Sleep(ctx, 5*time.Millisecond) {
				t.Fatalf("gave up waiting for: %s", what)
			}
		}
	}
	asker := c.client(t, 0, 1, 2)
	install := fsm.Message{Kind: fsm.KindInstall, Module: []byte(nodetest.CounterWAT)}
	installed := must(must(asker.OpenSession(ctx)).Change(ctx, "counter", install))
	for _, n := range c.nodes {
		eventually("all agree", func() bool {
			s := n.Status()
			return !s.Joining && s.Root == c.nodes[0].Status().Root
		})
	}
	leader := slices.IndexFunc(c.nodes, func(n *node.Node) bool { return n.Status().Node == installed.Node })
	follower := (leader + 1) % 3
	clients := []*client.Client{c.client(t, leader, follower), c.client(t, follower)}
	var acknowledged atomic.Uint64
	var over atomic.Bool
	for i := range 8 {
		callers.Go(func() {
			session, err := clients[i%2].OpenSession(ctx)
			for ; err == nil && !over.Load(); acknowledged.Add(1) {
				_, err = session.Update(ctx, "counter", "add", []byte("x"))
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	streaming := func() bool { return client.Streamed(clients[0]) > 50 && client.Streamed(clients[1]) > 50 }
	eventually("both clients stream", streaming)
	if err := c.nodes[leader].Stop(); err != nil {
		t.Error(err)
	}
	before := acknowledged.Load()
	eventually("they go on", func() bool { return acknowledged.Load() > before+100 && streaming() })
	over.Store(true)
	callers.Wait()
	if r, err := asker.Query(ctx, "counter", "get", nil); err != nil || nodetest.Count(r) != acknowledged.Load() {
		t.Errorf("%+v, %v; %d were acknowledged", r, err, acknowledged.Load())
	}
}
