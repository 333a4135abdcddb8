package node

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

const devOrigin = "http://localhost:5173"

// The Internet Computer's interface, on one node. The parts build on each other's state.
func TestIC(t *testing.T) {
	c := configureCluster(t, 1, func(cfg *Config) { cfg.AllowOrigins = []string{devOrigin} })
	c.http.Transport.(*http.Transport).ExpectContinueTimeout = testTimeout // so a long body is refused unsent
	c.start(0)
	c.installProbe(c.client())
	for _, part := range []func(*cluster){
		icCalls, icPolling, icQueries, icBadRequests, icStateTree, icPages, icStandIns, icManagement,
	} {
		part(c)
	}
}

func icCalls(c *cluster) {
	u := c.user(0, alice)
	first := u.request(envelope.Call, "increment")
	for _, version := range []string{"v4", "v4", "v3"} {
		c.want(u.send(at(first, "v4", version)), counted(1))
	}
	c.want(u.call("later"), counted(2))
	c.want(u.call("whoami"), "replied "+string(alice.Principal()))
	c.want(u.call("fail"), "rejected 5 IC0502", "unreachable")
	c.want(u.call("refuse"), "rejected 4 IC0406 canister is stopped")
	c.want(u.call("mute"), "rejected 5 IC0506")
	c.want(u.call("absent"), "rejected 5 IC0536")
	hidden := u.request(envelope.Call, "hidden")
	c.want(u.send(hidden), "uncertified 4 IC0406")
	if sync, async := u.post(hidden), u.post(at(hidden, "v4", "v2")); sync.Status != "non_replicated_rejection" ||
		async.Status != "" || async.RejectCode != 4 || u.status(hidden) != "" {
		c.t.Errorf("a call that the canister refuses: %+v, in version 2: %+v", sync, async)
	}
	c.want(u.candid(envelope.Call, canister.Principal(9), canister.Principal(9), "m", "()"), "uncertified 3 IC0301")

	var clients sync.WaitGroup // their certificates share signatures
	for i := range 16 {
		clients.Go(func() {
			id := envelope.NewIdentity(envelope.Ed25519, fmt.Sprint(i))
			c.want(c.user(0, id).call("whoami"), "replied "+string(id.Principal()))
		})
	}
	clients.Wait()
}

func icPolling(c *cluster) {
	u := c.user(0, alice)
	slow := u.request(envelope.Call, "wait")
	c.want(u.send(at(slow, "v4", "v2")), "202")
	c.want(u.status(slow), "processing")
	impatient := c.user(0, alice, "Lockstep-Timeout", "100ms")
	c.eventually("202 at the timeout", func() bool { return impatient.send(slow) == "202 " })
	c.want(c.user(0, bob).status(slow), "403", "only the sender")
	c.want(c.user(0, nil).status(slow), "403")
	c.want(u.lookup(u.reading(canister.Principal(2), "request_status", string(slow.ID[:]))), "403", "was sent to")
	delegate := func(target []byte) *icUser {
		d := envelope.Delegation{Expiration: 1 << 63, Targets: []envelope.Blob{target}}
		return c.user(0, alice.Delegate(bob, d))
	}
	c.want(delegate(canister.Principal(2)).status(slow), "403", "targets")
	c.want(delegate(probe).call("release"), "replied")
	c.want(u.send(slow), counted(2))
	c.want(delegate(probe).status(slow), counted(2))
}

func icQueries(c *cluster) {
	u, subnet := c.user(0, bob), string(envelope.Principal(certificate.RootKey()))
	r := u.request(envelope.Query, "whoami")
	got := u.post(at(r, "v3", "v2"))
	if !bytes.Equal(got.Reply.Arg, bob.Principal()) || len(got.Signatures) != 1 {
		c.t.Fatalf("%+v", got)
	}
	s := got.Signatures[0]
	key := u.read("subnet", subnet, "node", string(s.Identity), "public_key")
	hash := envelope.HashMap(envelope.Bytes("status", "replied"), envelope.Nat("timestamp", s.Timestamp),
		envelope.Bytes("request_id", r.ID[:]),
		envelope.Value("reply", envelope.HashMap(envelope.Bytes("arg", got.Reply.Arg))))
	key, found := strings.CutPrefix(key, "found "+string(envelope.Ed25519))
	if !found || !ed25519.Verify([]byte(key), append([]byte("\x0bic-response"), hash[:]...), s.Signature) {
		c.t.Error("the node's key in the state tree has not signed the answer")
	}
	c.want(u.query("absent"), "uncertified 5 IC0536")
	data, _ := u.verify(u.post(u.request(envelope.Query, "certificate")).Reply.Arg).
		Lookup("canister", string(probe), "certified_data")
	c.want("replied "+string(data), counted(2))
}

func icBadRequests(c *cluster) {
	u := c.user(0, alice)
	valid := u.request(envelope.Call, "increment")
	with := func(body []byte) string { return u.send(agent.Request{Path: valid.Path, Body: body}) }
	forged := bytes.Clone(valid.Body)
	forged[len(forged)-1] ^= 1
	c.want(with(forged), "400", "invalid signature")
	c.want(with(valid.Body[:40]), "400", "CBOR")
	c.want(with(bytes.Repeat([]byte{0x81}, 1<<20)), "400", "nested")
	c.want(u.send(at(valid, "call", "query")), "404")
	c.want(u.send(at(at(valid, "call", "query"), "v4", "v3")), "400", "request_type is call")
	c.want(u.send(at(valid, "rrkah", "rrkaa")), "400", "checksum")
	c.want(u.send(at(valid, canister.PrincipalText(probe), "aaaaa-aa")), "400", "the path names")
	c.want(c.user(0, alice, "Content-Type", "text/plain").send(valid), "415")
	long := agent.Request{Path: valid.Path, Body: make([]byte, 3<<20)}
	c.want(c.user(0, alice, "Expect", "100-continue").send(long), "413")
	content := envelope.Content{Type: envelope.Call, Canister: probe, Method: "increment", Arg: make([]byte, 2<<20+1)}
	c.want(u.send(u.Sign(probe, content)), "413", "ArgBytes")
	content.Arg = nil
	for _, expiry := range []uint64{1, uint64(time.Now().Add(time.Hour).UnixNano()), 1<<64 - 1} {
		content.Expiry = expiry
		for _, content.Type = range []envelope.Type{envelope.Call, envelope.Query} {
			c.want(u.send(u.Sign(probe, content)), "400 Invalid request expiry: ")
		}
	}
	content.Method = "count"
	anonymous := c.user(0, nil)
	c.want(anonymous.send(anonymous.Sign(probe, content)), counted(2)) // nothing above has run
}

func icStateTree(c *cluster) {
	owner, other, id := c.user(0, nil), c.user(0, bob), string(probe)
	c.want(other.read("canister", id, "metadata", "greeting"), "found hello")
	c.want(other.read("canister", id, "metadata", "secret"), "403")
	c.want(owner.read("canister", id, "metadata", "secret"), "found hush")
	c.want(other.read("canister", id, "metadata", "none"), "absent")
	c.want(other.read("canister", id, "controllers"), "found \xd9\xd9\xf7\x81\x41\x04")
	hash := strings.TrimPrefix(other.read("canister", id, "module_hash"), "found ")
	c.want(fmt.Sprintf("%x", hash), c.nodes[0].Status().Canisters[0].Module)
	subnet := envelope.Principal(certificate.RootKey())
	for _, path := range [][]string{
		{}, {"canister"}, {"canister", id}, {"canister", id, "certified_data"}, {"canister", id, "metadata"},
		{"canister", "other", "controllers"}, {"canister", id, "metadata", "\xff"}, {"request_status"},
		{"request_status", "short"}, {"time", "more"}, {"canister_ranges", string(subnet)},
		{"subnet", string(subnet), "metrics"},
	} {
		c.want(owner.read(path...), "400")
	}
	atSubnet := func(path ...string) agent.Request { return at(other.reading(subnet, path...), "canister", "subnet") }
	c.want(other.lookup(atSubnet("subnet"), "subnet", string(subnet), "public_key"),
		"found "+string(certificate.RootKey()))
	c.want(other.lookup(atSubnet("canister_ranges", string(subnet)), "canister_ranges", string(subnet), ""), "found")
	metrics := []string{"subnet", string(subnet), "metrics"}
	c.want(other.lookup(atSubnet(metrics...), metrics...), "found", "num_canisters\x01")
	c.want(other.lookup(at(other.reading(probe, "time"), "canister", "subnet")), "400", "there is no subnet")
}

func icPages(c *cluster) {
	_, port, _ := strings.Cut(c.nodes[0].HTTPAddr(), ":")
	site := canister.PrincipalText(probe) + ".localhost:" + port
	program := c.user(0, nil)
	own := program.request(envelope.Call, "controller")
	c.want(program.send(own), "replied 1")
	for _, headers := range [][]string{
		{"Host", site},
		{"Host", "localhost:" + port, "Origin", "http://" + site, "Sec-Fetch-Site", "cross-site"},
		{"Origin", devOrigin, "Sec-Fetch-Site", "cross-site"},
		{"Origin", "http://localhost:3000", "Sec-Fetch-Site", "same-origin"}, // through a development server's proxy
	} {
		page := c.user(0, nil, headers...)
		c.want(page.call("controller"), "replied 0")
		c.want(page.query("controller"), "replied 0")
		c.want(page.read("canister", string(probe), "metadata", "secret"), "403")
		c.want(page.status(own), "403")
		c.want(page.send(own), "403")
		c.want(page.manage(envelope.Query, "canister_status", ""), "403")
		c.want(c.user(0, alice, headers...).manage(envelope.Call, "stop_canister", ""), "403")
		c.want(page.candid(envelope.Call, ledger, ledger, "create_canister", "(record { amount = 1 })"), "403")
	}
	for _, origin := range []string{"http://evil.example", "http://probe.localhost:1", "https://" + site, "null"} {
		c.want(c.user(0, nil, "Origin", origin).call("increment"), "403", "--allow-origin")
		c.want(c.browse("OPTIONS", "", own.Path, origin), "403 allows , ")
	}
	c.want(c.user(0, nil, "Host", "evil.example").call("increment"), "403", "--allow-host")
	for _, origin := range []string{devOrigin, "http://" + site} {
		c.want(c.browse("OPTIONS", "", own.Path, origin), "204 allows "+origin)
		c.want(c.browse("GET", "", "/api/v2/status", origin), "200 allows "+origin,
			string(certificate.RootKey()), "healthy")
		c.want(c.browse("GET", "", "/v1/status", origin), "200 allows , ")
		c.want(c.browse("POST", "", "/v1/canisters/probe/stop", origin), "403")
	}
	for _, path := range []string{"/", "/v1/status", "/api/v2/users"} {
		c.want(c.browse("GET", site, path, ""), "200 allows , 0")
	}
}

// browse sends a request without a body, and returns "CODE allows ORIGIN, BODY".
func (c *cluster) browse(method, host, path, origin string) string {
	r, err := http.NewRequestWithContext(c.ctx, method, "http://"+c.nodes[0].HTTPAddr()+path, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	if r.Host = host; origin != "" {
		r.Header.Set("Origin", origin)
	}
	answer, err := c.http.Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body) // a short body fails the comparison
	return fmt.Sprintf("%d allows %s, %s", answer.StatusCode, answer.Header.Get("Access-Control-Allow-Origin"), body)
}

var ledger = canister.Principal(0x2100002)

func icStandIns(c *cluster) {
	u, minting := c.user(0, alice), canister.Principal(4)
	subnet := canister.PrincipalText(envelope.Principal(certificate.RootKey()))
	for id := range uint64(3) {
		c.want(u.candid(envelope.Query, minting, minting, "get_default_subnets", "()"), "replied", subnet)
		c.want(u.candid(envelope.Call, ledger, ledger, "create_canister", fmt.Sprintf(`(record { amount = 7;
			creation_args = opt record { settings = opt record { controllers = opt vec { principal %q } } } })`,
			canister.PrincipalText(bob.Principal()))), "replied", canister.PrincipalText(canister.Principal(2+id)))
	}
	c.want(u.candid(envelope.Query, minting, minting, "get_default_subnets", "()"), "replied", subnet)
	c.want(u.candid(envelope.Query, minting, minting, "other", "()"), "uncertified 5 IC0537")
	fourth := `principal "rkp4c-7iaaa-aaaaa-aaaca-cai" })`
	c.want(u.candid(envelope.Call, ledger, ledger, "withdraw", "(record { amount = 1000; to = "+fourth), "replied")
	c.want(c.user(0, bob).candid(envelope.Call, minting, nil, "canister_status", "(record { canister_id = "+fourth),
		"replied", fmt.Sprintf("%d = 1007", candid.Hash("cycles")))
	c.want(u.candid(envelope.Call, ledger, ledger, "withdraw", `(record { amount = 1; to = principal "2vxsx-fae" })`),
		"replied", "Canister 2vxsx-fae not found")
	c.want(u.candid(envelope.Call, ledger, ledger, "withdraw", "(1)"), "uncertified 5", "invalid argument")
	c.want(u.candid(envelope.Call, ledger, ledger, "icrc1_transfer", "()"), "uncertified 5 IC0536")
}

func icManagement(c *cluster) {
	owner, other := c.user(0, nil), c.user(0, bob)
	for _, method := range []string{"canister_status", "stop_canister"} {
		c.want(other.manage(envelope.Call, method, ""), "uncertified 5 IC0512")
	}
	c.want(other.manage(envelope.Query, "fetch_canister_logs", ""), "uncertified 4 IC0406")
	c.want(owner.manage(envelope.Call, "raw_rand", ""), "uncertified 4")
	c.want(owner.candid(envelope.Call, probe, nil, "stop_canister", "(1)"), "uncertified 4")
	c.want(owner.manage(envelope.Call, "install_code",
		`mode = variant { reinstall }; wasm_module = blob "no"; arg = blob ""`), "uncertified 5 IC0505")
	c.want(owner.send(owner.Sign(probe, envelope.Content{Type: envelope.Call, Canister: probe, Method: "say",
		Arg: []byte("spoken")})), "replied")
	c.want(owner.manage(envelope.Query, "fetch_canister_logs", ""), "replied", "[TRAP]", "spoken")
	oldest := owner.manage(envelope.Query, "fetch_canister_logs",
		"filter = opt variant { by_idx = record { start = 0; end = 1 } }")
	if c.want(oldest, "replied", "= 0 : nat64"); strings.Contains(oldest, "spoken") {
		c.t.Errorf("the filter has no effect: %s", oldest)
	}
	c.want(owner.manage(envelope.Call, "delete_canister", ""), "rejected 5 IC0510")
	before := owner.request(envelope.Call, "increment")
	c.want(owner.send(before), counted(3))
	c.want(owner.manage(envelope.Call, "stop_canister", ""), "replied")
	c.want(owner.call("increment"), "uncertified 5 IC0508")
	c.want(owner.query("count"), "uncertified 5 IC0508")
	c.want(owner.manage(envelope.Call, "delete_canister", ""), "replied")
	c.want(owner.manage(envelope.Call, "canister_status", ""), "uncertified 3 IC0301")
	c.want(owner.send(before), counted(3)) // it has run, so it must not be rejected
}
