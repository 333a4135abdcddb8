package node

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
)

// frozen is a process that accepts connections and never responds. asked receives the first line of each connection.
func frozen(t *testing.T, asked chan string) (addr string) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer connection.Close()
				in := bufio.NewReader(connection)
				line, _ := in.ReadString('\n')
				asked <- strings.TrimSpace(line)
				_, _ = in.WriteTo(nowhere{}) // until the client leaves
			}()
		}
	}()
	return listener.Addr().String()
}

type nowhere struct{}

func (nowhere) Write(p []byte) (int, error) { return len(p), nil }

// The first node of a client's list is frozen. Each call goes on to the next, and one that must not run twice is
// never sent to the first.
func TestClientPassesAFrozenNode(t *testing.T) {
	c, _ := startCounting(t, 1, 0, nil)
	asked := make(chan string, 1000)
	addr := frozen(t, asked)
	fresh := func() *Client {
		client, err := NewClient(ClientConfig{Addresses: []string{addr, c.nodes[0].HTTPAddr()}, Timeout: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		return client
	}
	if r, err := fresh().Update(c.ctx, "counter", "add", []byte{1}); err != nil || nodetest.Count(r) != 1 {
		t.Errorf("update outside a session: count %d, %v", nodetest.Count(r), err)
	}
	for len(asked) > 0 {
		if line := <-asked; !strings.HasPrefix(line, "GET ") {
			t.Errorf("the frozen node was sent %q", line)
		}
	}
	if r, err := fresh().Query(c.ctx, "counter", "get", nil); err != nil || nodetest.Count(r) != 1 {
		t.Errorf("query: count %d, %v", nodetest.Count(r), err)
	}
	session, err := fresh().OpenSession(c.ctx)
	if err != nil {
		t.Fatal(err)
	}
	if r, err := session.Change(c.ctx, "counter", fsm.Message{Kind: fsm.KindStop}); err != nil ||
		r.Status != fsm.StatusReplied && r.Status != fsm.StatusNoReply {
		t.Errorf("stop in a session: %+v, %v", r, err)
	}
}

// The leader freezes with a request that a follower has passed on. The follower ends it when another node leads,
// though its client has an hour: a query is refused, and a message may have run.
func TestForwardedRequestEndsWithItsLeader(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.ElectionTimeout = time.Second })
	addresses, arrived := make([]string, 3), make(chan string, 1000)
	for i := range c.cfgs { // each is reached by clients, but its peers reach a frozen process in its place
		addresses[i] = c.cfgs[i].Peers[i].HTTP
		c.cfgs[i].HTTPAddr = addresses[i]
	}
	peers := append([]Peer(nil), c.cfgs[0].Peers...)
	for i := range peers {
		peers[i].HTTP = frozen(t, arrived)
	}
	for i := range c.cfgs {
		c.cfgs[i].Peers = peers
		c.start(i)
	}
	for i, n := range c.nodes { // a joining replica has no vote, so two are left for the next election
		c.eventually(c.cfgs[i].ID+" has joined", func() bool { return !n.Status().Joining })
	}
	follower := c.follower()
	ends := make(chan error, 2)
	send := func(path string) {
		for {
			err := c.postOnce(addresses[follower], path, nil)
			var failed *CallError
			if !errors.As(err, &failed) || failed.Outcome == OutcomeUnknown ||
				strings.Contains(failed.Reason, "another node leads now") {
				ends <- err
				return
			}
		}
	}
	go send("/v1/canisters/counter/update/add")
	go send("/v1/canisters/counter/query/get")
	for range 2 {
		for line := ""; !strings.HasPrefix(line, "POST "); {
			select {
			case line = <-arrived:
			case <-c.ctx.Done():
				t.Fatal("nothing was passed on to the leader")
			}
		}
	}
	if leader := c.leader(); leader != follower {
		c.stop(leader)
	}
	codes := map[int]Outcome{}
	for range 2 {
		var failed *CallError
		if err := <-ends; !errors.As(err, &failed) || !strings.Contains(failed.Reason, "another node leads now") {
			t.Fatalf("a request to a frozen leader: %v", err)
		}
		codes[failed.Code] = failed.Outcome
	}
	if codes[http.StatusGatewayTimeout] != OutcomeUnknown || codes[http.StatusServiceUnavailable] != OutcomeRefused {
		t.Errorf("outcomes %v; want the update unknown, the query refused", codes)
	}
}

// deadlines is a state machine that notes how long a linearizable query may wait for it.
type deadlines struct {
	Machine
	left chan time.Duration
}

func (m *deadlines) WaitIndex(ctx context.Context, index uint64) error {
	if end, set := ctx.Deadline(); set { // nodes wait by themselves, too
		m.left <- time.Until(end)
	}
	return m.Machine.WaitIndex(ctx, index)
}

// A client's deadline travels with its request, even through a follower.
func TestTimeOfAClientIsKeptOnTheWay(t *testing.T) {
	left := make(chan time.Duration, 100)
	c := startCluster(t, 3, func(cfg *Config) {
		cfg.Wrap.Machine = func(m Machine) Machine { return &deadlines{m, left} }
	})
	c.leader()
	client, err := NewClient(ClientConfig{
		Addresses: []string{c.nodes[c.follower()].HTTPAddr()}, Timeout: 30 * time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Limits(context.WithoutCancel(c.ctx)); err != nil {
		t.Fatal(err)
	}
	if got := <-left; got < 20*time.Minute || got > 30*time.Minute {
		t.Errorf("the leader has %v for a request with half an hour", got)
	}
}
