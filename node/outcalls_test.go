package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// outcallCluster is a cluster of three with the canister relay, and a server that it may reach.
type outcallCluster struct {
	*cluster
	url string
	// requests counts the server's requests. Those to /held wait for release.
	requests atomic.Int64
	release  func()
	// Requests wait until there are gather of them, so that no replica is left out for being slow.
	gather atomic.Int64
}

func startOutcalling(t *testing.T) *outcallCluster {
	longtest.Require(t, "starts a cluster")
	held := make(chan struct{})
	c := &outcallCluster{release: sync.OnceFunc(func() { close(held) })}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := c.requests.Add(1)
		for c.requests.Load() < c.gather.Load() && r.Context().Err() == nil && c.requests.Load() >= n {
			time.Sleep(time.Millisecond)
		}
		w.Header()["Date"] = nil
		switch r.URL.Path {
		case "/held":
			<-held
		case "/numbered":
			w.Header().Set("X-Request-Id", fmt.Sprint(n))
		case "/large":
			_, _ = w.Write(make([]byte, 1_900_000))
		}
		fmt.Fprint(w, "hello")
	}))
	t.Cleanup(server.Close)
	t.Cleanup(c.release)
	c.url = server.URL
	c.cluster = startCluster(t, 3, func(cfg *Config) {
		cfg.ElectionTimeout = 500 * time.Millisecond
		cfg.AllowOutcalls = []string{server.Listener.Addr().String()}
		for _, p := range cfg.Peers {
			cfg.AllowOutcalls = append(cfg.AllowOutcalls, p.HTTP, strings.Replace(p.Raft, "127.0.0.1", "localhost", 1))
		}
	})
	module, err := os.ReadFile("../testdata/relay/relay.wat")
	if err != nil {
		t.Fatal(err)
	}
	c.installModule(c.client(), "relay", module)
	c.agree()
	return c
}

// relay calls the management canister through the relay, in a session. It returns the reply or the reject's text.
func (c *outcallCluster) relay(method, fields string) string {
	d, _ := candid.Parse(fsm.ManagementInterface)
	arg, err := candid.Encode("(record {"+fields+"})", d.Methods[method].Args)
	if err != nil {
		return err.Error()
	}
	session, err := c.client().OpenSession(c.ctx)
	if err != nil {
		return err.Error()
	}
	r, err := session.Update(c.ctx, "relay", method, arg)
	return fmt.Sprint(string(r.Reply), r.Text, " ", err)
}

// outcall starts an outcall. The returned function waits for its result, which must contain want.
func (c *outcallCluster) outcall(method, url, more string) (ends func(want string)) {
	result := make(chan string, 1)
	go func() {
		result <- c.relay("http_request", fmt.Sprintf("url = %q; method = variant { %s }; headers = vec {}; %s", url,
			method, more))
	}()
	return func(want string) {
		c.t.Helper()
		if got := <-result; !strings.Contains(got, want) {
			c.t.Fatalf("%s %s: got %.300q, want %q", method, url, got, want)
		}
	}
}

// sent waits until the server has had n more requests, and fails if there were more.
func (c *outcallCluster) sent(n int64) {
	c.t.Helper()
	c.eventually("the requests", func() bool { return c.requests.Load() >= n })
	if got := c.requests.Swap(0); got != n {
		c.t.Fatalf("%d requests, want %d", got, n)
	}
}

const alone = "is_replicated = opt false"

func TestReplicasAgreeOnAnOutcall(t *testing.T) {
	c := startOutcalling(t)
	c.gather.Store(3)
	c.outcall("get", c.url, "")("hello")
	c.sent(3)
	c.outcall("get", c.url+"/numbered", "")(`2 http_request: No consensus could be reached. ` +
		`Replicas had different responses, in header "x-request-id"`)
	c.sent(3)
	c.outcall("post", c.url+"/numbered", fmt.Sprintf(
		`transform = opt record { function = func %q.constant; context = blob "" }`,
		canister.PrincipalText(canister.Principal(1))))("DIDL")
	c.sent(3)
	c.outcall("get", c.url+"/large", "")("hello")
	c.sent(3)
	c.outcall("get", c.url+"/large", "max_response_bytes = opt 1000")("1 http_request: the response is too large")
	c.sent(3)
	c.gather.Store(0)
	c.outcall("put", c.url+"/numbered", alone)("hello")
	c.sent(1)
	for _, host := range c.cfgs[0].AllowOutcalls[1:] {
		c.outcall("get", "http://"+host, "")("is a replica's")
	}
	c.agree()

	// Neither a restart nor catching up from an empty disk sends anything, and both keep the keys.
	const key = `derivation_path = vec {}; key_id = record { curve = variant { secp256k1 }; name = "key_1" }`
	before, lost := c.relay("ecdsa_public_key", key), c.follower()
	c.stop(lost)
	c.outcall("get", c.url, "")("hello")
	c.sent(2)
	c.wipe(lost)
	c.start(lost)
	c.agree()
	for i := range c.nodes {
		c.stop(i)
	}
	for i := range c.nodes {
		c.start(i)
	}
	if after := c.relay("ecdsa_public_key", key); after != before || !strings.HasPrefix(before, "DIDL") {
		t.Errorf("the key was %q, and is %q", before, after)
	}
	c.agree()
	c.sent(0)
	if _, err := c.nodes[c.leader()].Submit(c.ctx, fsm.CallKey{}.ClaimMessage()); err == nil {
		t.Error("a client may propose the result of an outcall")
	}
	if other := startOutcalling(t).relay("ecdsa_public_key", key); other == before {
		t.Error("two clusters have the same key")
	}
}

func TestOutcallsOutliveTheirLeader(t *testing.T) {
	c := startOutcalling(t)
	replicated, get, post := c.outcall("post", c.url+"/held", ""), c.outcall("get", c.url+"/held", alone),
		c.outcall("post", c.url+"/held", alone)
	c.sent(5)
	c.stop(c.leader())
	post("is lost; it may have been sent")
	c.sent(1) // only the GET is sent again
	c.release()
	replicated("hello")
	get("hello")
	c.sent(0)
	c.agree()
}

func TestANewLeaderCollectsWhatTheOldOneSent(t *testing.T) {
	c := startOutcalling(t)
	post := c.outcall("post", c.url+"/held", alone)
	c.sent(1)
	old := c.leader()
	c.eventually("another leader", func() bool {
		_ = c.nodes[old].Raft().LeadershipTransfer().Error() // it fails on a follower
		return c.leader() != old
	})
	c.release()
	post("hello")
	c.sent(0)
}
