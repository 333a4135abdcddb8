package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/internal/tcpnet"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/link"
)

// compiled holds compiled modules for all tests of a run: each node gets the folder as its own.
var compiled string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "lockstep-node-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	compiled = dir
	code := m.Run()
	_ = os.RemoveAll(dir)
	if code == 0 {
		if err := goleak.Find(); err != nil {
			fmt.Fprintln(os.Stderr, "goroutines were left behind:", err)
			code = 1
		}
	}
	os.Exit(code)
}

// cluster is some nodes in this process, on loopback.
type cluster struct {
	t     *testing.T
	cfgs  []Config
	nodes []*Node // nil where stopped
	log   *nodetest.Log
	ctx   context.Context
	http  *http.Client // for raw requests
}

// testTimeout limits a test. It is far more than any needs on a slow machine, and less than the package's timeout.
const testTimeout = 4 * time.Minute

// newCluster makes the configuration of n nodes without starting any.
func newCluster(t *testing.T, n int, change func(*Config)) *cluster {
	t.Helper()
	longtest.Require(t, "starts a TCP cluster")
	return configureCluster(t, n, change)
}

// configureCluster is newCluster for the few tests that also run with -short.
func configureCluster(t *testing.T, n int, change func(*Config)) *cluster {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	c := &cluster{t: t, nodes: make([]*Node, n), log: &nodetest.Log{}, ctx: ctx}
	c.http = &http.Client{Transport: &http.Transport{}}
	t.Cleanup(c.http.CloseIdleConnections)
	var peers []Peer
	for i := range n {
		peers = append(peers, Peer{ID: fmt.Sprintf("n%d", i+1), Raft: reserve(t), HTTP: reserve(t)})
	}
	logger := slog.New(slog.NewTextHandler(c.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	for i := range n {
		cfg := Config{ID: peers[i].ID, ClusterID: "test", DataDir: filepath.Join(t.TempDir(), peers[i].ID),
			Peers:   peers,
			Tracker: memstore.TrackerCompare, ElectionTimeout: 250 * time.Millisecond, PeerTimeout: 10 * time.Second,
			RequestTimeout: time.Minute, Logger: logger}
		if i%2 == 1 { // every cluster test covers both stores
			cfg.LogStore = "wal"
		}
		if change != nil {
			change(&cfg)
		}
		c.cfgs = append(c.cfgs, cfg)
	}
	t.Cleanup(func() {
		for i := range c.nodes {
			c.stop(i)
		}
		cancel()
		if t.Failed() {
			t.Log(c.log.String())
		}
	})
	return c
}

func reserve(t *testing.T) string {
	t.Helper()
	r, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r.Addr
}

// startCluster starts n nodes.
func startCluster(t *testing.T, n int, change func(*Config)) *cluster {
	t.Helper()
	c := newCluster(t, n, change)
	for i := range n {
		c.start(i)
	}
	return c
}

// startCounting starts n nodes with a canister "counter" that has been called a given number of times.
func startCounting(t *testing.T, n, calls int, change func(*Config)) (*cluster, *Client) {
	t.Helper()
	c := startCluster(t, n, change)
	client := c.client()
	c.install(client, "counter")
	if calls > 0 {
		c.add(client, "counter", calls)
	}
	return c, client
}

// run runs a subtest, to which the cluster's helpers report their failures meanwhile.
func (c *cluster) run(name string, test func(*testing.T)) {
	parent := c.t
	defer func() { c.t = parent }()
	parent.Run(name, func(t *testing.T) {
		c.t = t
		test(t)
	})
}

// forLargeEntries keeps the leader while a slow host copies, hashes and stores megabytes. After an election the client
// would send them again, which adds to the load that caused it.
func forLargeEntries(cfg *Config) { cfg.ElectionTimeout = 3 * time.Second }

func (c *cluster) start(i int) {
	c.t.Helper()
	c.shareCompiled(i)
	n, err := Start(c.cfgs[i])
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes[i] = n
}

// shareCompiled lets the node's module cache be the common one: compiling is not what is tested here.
func (c *cluster) shareCompiled(i int) {
	c.t.Helper()
	link := filepath.Join(c.cfgs[i].DataDir, datadir.ModulesDir)
	if _, err := os.Lstat(link); err == nil {
		return
	}
	dir, err := datadir.Open(c.cfgs[i].DataDir, datadir.Meta{
		Format: datadir.Format, Cluster: c.cfgs[i].ClusterID, Node: c.cfgs[i].ID,
	})
	if err == nil {
		err = dir.Close()
	}
	if err == nil {
		err = os.Symlink(compiled, link)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) stop(i int) {
	c.t.Helper()
	if c.nodes[i] == nil {
		return
	}
	if err := c.nodes[i].Stop(); err != nil {
		c.t.Errorf("stop %s: %v", c.cfgs[i].ID, err)
	}
	c.nodes[i] = nil
}

// comeBack restarts a stopped node, sends one more message, and waits until the node has caught up.
func (c *cluster) comeBack(i int, client *Client) {
	c.t.Helper()
	c.start(i)
	c.add(client, "counter", 1)
	c.agree()
}

// wipe forgets a stopped node's data.
func (c *cluster) wipe(i int) {
	c.t.Helper()
	if err := os.RemoveAll(c.cfgs[i].DataDir); err != nil {
		c.t.Fatal(err)
	}
}

// addresses returns the client ports of the given nodes, or of all if none is given.
func (c *cluster) addresses(order ...int) []string {
	var addrs []string
	if len(order) == 0 {
		for i := range c.cfgs {
			order = append(order, i)
		}
	}
	for _, i := range order {
		addrs = append(addrs, c.cfgs[i].Peers[i].HTTP)
	}
	return addrs
}

// client returns a client for c.addresses(order...).
func (c *cluster) client(order ...int) *Client {
	c.t.Helper()
	client, err := NewClient(ClientConfig{Addresses: c.addresses(order...), Timeout: time.Minute})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(client.Close)
	return client
}

// eventually waits until ok holds; the test's own context is the only limit.
func (c *cluster) eventually(what string, ok func() bool) {
	c.t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-tick.C:
		case <-c.ctx.Done():
			c.t.Fatalf("gave up waiting for: %s; %s", what, c.describe())
		}
	}
}

// describe returns what the nodes are doing.
func (c *cluster) describe() string {
	var out []string
	for i, n := range c.nodes {
		if n == nil {
			out = append(out, c.cfgs[i].ID+" is stopped")
			continue
		}
		s := n.Status()
		out = append(out, fmt.Sprintf("%s is %s, %s of term %d, at round %d, raft %+v, checkpoints %+v, "+
			"set aside %q, reason %q",
			s.Node, s.State, s.Role, s.Term, s.Round, s.Raft, s.Checkpoints, s.SetAside, s.Reason))
	}
	return strings.Join(out, "; ")
}

// ended waits until a node's replica has ended for good.
func (c *cluster) ended(i int) {
	c.t.Helper()
	c.eventually(c.cfgs[i].ID+" has ended", func() bool {
		select {
		case <-c.nodes[i].Done():
			return true
		default:
			return false
		}
	})
}

// addUntil adds 1 until ok holds, and returns the number of additions. That number varies, because checkpoints are
// taken concurrently with rounds.
func (c *cluster) addUntil(client *Client, name string, ok func() bool) (added int) {
	c.t.Helper()
	for ; !ok(); added++ {
		c.add(client, name, 1)
		c.agree()
	}
	return added
}

// logBegins returns the first index of a running node's log, or 0 if it is empty.
func (c *cluster) logBegins(i int) uint64 {
	c.t.Helper()
	first, err := c.nodes[i].current().guards.Log().FirstIndex()
	if err != nil {
		c.t.Fatal(err)
	}
	return first
}

// cutBehind reports whether all running nodes have compacted away the entry after the given one.
func (c *cluster) cutBehind(index uint64) bool {
	c.t.Helper()
	for i, n := range c.nodes {
		if n != nil && c.logBegins(i) <= index+1 {
			return false
		}
	}
	return true
}

// rest waits until a node has no checkpoint to take.
func (c *cluster) rest(i int) {
	c.t.Helper()
	c.eventually(c.cfgs[i].ID+" has no checkpoint to take", func() bool {
		s := c.nodes[i].Status()
		return s.Round < s.Checkpoints.Round+s.Checkpoints.Every
	})
}

// rely adds until an idle node needs a valid checkpoint to start, because its log begins at the older checkpoint. It
// returns the number of additions.
func (c *cluster) rely(client *Client, name string, i int) (added int) {
	c.t.Helper()
	return c.addUntil(client, name, func() bool {
		c.rest(i)
		return c.logBegins(i) > 1
	})
}

// leader waits for a leader and returns its index.
func (c *cluster) leader() int {
	c.t.Helper()
	leader := -1
	c.eventually("a leader", func() bool {
		for i, n := range c.nodes {
			if n != nil && n.Status().Role == "leader" {
				leader = i
				return true
			}
		}
		return false
	})
	return leader
}

// follower returns a running node that is not the leader.
func (c *cluster) follower() int {
	c.t.Helper()
	leader := c.leader()
	for i, n := range c.nodes {
		if n != nil && i != leader {
			return i
		}
	}
	c.t.Fatal("no follower runs")
	return -1
}

// agree waits until all running nodes are at one round, and compares their roots of every round that they keep.
func (c *cluster) agree() {
	c.t.Helper()
	leader := c.leader()
	want := c.nodes[leader].Status()
	for i, n := range c.nodes {
		if n == nil || i == leader {
			continue
		}
		c.eventually(fmt.Sprintf("%s at round %d", c.cfgs[i].ID, want.Round), func() bool {
			return n.Status().Round >= want.Round || n.Status().State != StateRunning
		})
		if s := n.Status(); s.State != StateRunning {
			c.t.Fatalf("%s is %s: %s", s.Node, s.State, s.Reason)
		}
		mine, theirs := map[uint64]string{}, n.machine().Roots(1, 1<<20)
		for _, a := range wire.RootReports(c.nodes[leader].machine().Roots(1, 1<<20)) {
			mine[a.Round] = a.Root
		}
		for _, a := range wire.RootReports(theirs) {
			if root, known := mine[a.Round]; known && root != a.Root {
				c.t.Fatalf("round %d: %s has root %s, %s has %s",
					a.Round, c.cfgs[leader].ID, root, c.cfgs[i].ID, a.Root)
			}
		}
	}
}

// session opens a session. On a busy machine an election can begin at any time, and leaves the outcome of a message
// outside a session unknown. So tests write in sessions, unless such messages are their subject.
func (c *cluster) session(client *Client) *Session {
	c.t.Helper()
	session, err := client.OpenSession(c.ctx)
	if err != nil {
		c.t.Fatal(err)
	}
	return session
}

// mustChange sends a change in a session of its own, and requires a reply.
func (c *cluster) mustChange(client *Client, name string, m fsm.Message) Response {
	c.t.Helper()
	r, err := c.session(client).Change(c.ctx, name, m)
	if err != nil || r.Status != fsm.StatusReplied {
		c.t.Fatalf("%s %s: %+v, %v", m.Kind, name, r, err)
	}
	return r
}

// installModule installs a Wasm binary or WAT text.
func (c *cluster) installModule(client *Client, name string, module []byte) {
	c.t.Helper()
	c.mustChange(client, name, fsm.Message{Kind: fsm.KindInstall, Module: module})
}

// install installs the counter.
func (c *cluster) install(client *Client, name string) {
	c.t.Helper()
	c.installModule(client, name, []byte(nodetest.CounterWAT))
}

// add sends updates that each add 1, in a session of their own.
func (c *cluster) add(client *Client, name string, times int) {
	c.t.Helper()
	session := c.session(client)
	for range times {
		r, err := session.Update(c.ctx, name, "add", []byte{1})
		if err != nil {
			c.t.Fatal(err)
		}
		if len(r.Reply) != 8 {
			c.t.Fatalf("update: %s: %s", r.Status, r.Text)
		}
	}
}

// self returns the node's own entry in Peers.
func (c *Config) self() Peer { return c.initialPeers().Self() }

// postOnce sends one request to one node, without retries. A failed call is a *CallError.
func (c *cluster) postOnce(addr, path string, body []byte) error {
	request, err := http.NewRequestWithContext(c.ctx, http.MethodPost, "http://"+addr+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	wire.SetTimeout(request)
	code, answer, err := wire.Exchange(c.http, request)
	if err != nil {
		return &CallError{Outcome: OutcomeOf(err), Address: addr, Reason: err.Error(), Err: err}
	}
	if code == http.StatusOK {
		return json.Unmarshal(answer, new(Response))
	}
	var failed wire.Failure
	if err := json.Unmarshal(answer, &failed); err != nil {
		return err
	}
	return &CallError{Outcome: failed.Outcome, Code: code, Address: addr, Reason: failed.Error}
}

// posing returns the handshake of a node that pretends to be in a running node's cluster.
func posing(id string, of *Node) func() *link.Acquaintances {
	own := *of.current().members.Hello()
	own.From = id
	known := link.NewAcquaintances(own, func(link.Mismatch) {})
	return func() *link.Acquaintances { return known }
}

// posingAs returns a separate network on which the test acts as a node.
func (c *cluster) posingAs(i int) *tcpnet.Transport {
	c.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		c.t.Fatal(err)
	}
	network := newNode(c.cfgs[i]).newNetwork(listener)
	network.Introduce(posing(c.cfgs[i].ID, c.nodes[i])())
	return network
}
