package node

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	lockstep "github.com/lockstep-raft/lockstep/client"
	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/callline"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/link"
)

// issuer is an authority with a token for each role.
type issuer struct {
	*access.Authority
	t   *testing.T
	dir string
	tls *tls.Config

	read, backup, write string
}

func newIssuer(t *testing.T) *issuer {
	a := &issuer{t: t, dir: t.TempDir(), tls: &tls.Config{}}
	var err error
	a.Authority, err = access.Create(a.dir)
	a.check(err)
	t.Cleanup(func() { a.check(a.Close()) })
	a.tls.RootCAs, err = access.ReadAuthorities(filepath.Join(a.dir, access.AuthorityFile))
	a.check(err)
	for role, token := range map[access.Role]*string{
		access.Read: &a.read, access.Backup: &a.backup, access.Write: &a.write,
	} {
		path, err := a.AddToken(string(role), role)
		a.check(err)
		*token, err = access.ReadToken(path)
		a.check(err)
	}
	return a
}

func (a *issuer) check(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

// equip gives a node a new certificate and the list of tokens.
func (a *issuer) equip(cfg *Config) {
	a.check(a.Issue(access.Member{ID: cfg.ID, Hosts: []string{"db.test"}, Expires: time.Now().AddDate(1, 0, 0)}))
	cfg.CertsDir, cfg.TokensFile = filepath.Join(a.dir, cfg.ID), filepath.Join(a.dir, cfg.ID, access.TokensFile)
}

func (a *issuer) client(c *cluster, token string, order ...int) *Client {
	cfg := ClientConfig{Addresses: c.addresses(order...), Timeout: time.Minute}
	cfg.TLS, cfg.Token = a.tls, token
	client, err := NewClient(cfg)
	a.check(err)
	a.t.Cleanup(client.Close)
	return client
}

// visit sends "METHOD HOST/PATH" to a node as a browser does, and returns status, headers and body.
func (a *issuer) visit(n *Node, token, request string) string {
	method, target, _ := strings.Cut(request, " ")
	host, path, _ := strings.Cut(target, "/")
	r, err := http.NewRequestWithContext(a.t.Context(), method, "https://"+n.HTTPAddr()+"/"+path, nil)
	a.check(err)
	if r.Host = host; token != "" {
		r.SetBasicAuth("anybody", token)
	}
	answer, err := (&http.Transport{TLSClientConfig: &tls.Config{RootCAs: a.tls.RootCAs, ServerName: host},
		DisableKeepAlives: true}).RoundTrip(r)
	a.check(err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	a.check(err)
	return fmt.Sprint(answer.Status, answer.Header, string(body))
}

// A follower checks the role before it passes a request on. A canister's page is no way around that, and never sees
// the token.
func TestRolesOnAFollower(t *testing.T) {
	a := newIssuer(t)
	c := startCluster(t, 3, a.equip)
	writer := a.client(c, a.write)
	c.install(writer, "counter")
	c.site(writer, "plain", `(record { status_code = 200 : nat16; headers = vec {}; body = blob "hello" })`)
	c.site(writer, "asks",
		`(record { status_code = 200 : nat16; headers = vec {}; body = blob ""; upgrade = opt true })`,
		`(record { status_code = 200 : nat16; headers = vec {}; body = blob "updated" })`)
	n := c.nodes[c.follower()]
	const read, backup, write = access.Read, access.Backup, access.Write
	for request, needs := range map[string]access.Role{
		"GET /": read, "GET /metrics": read, "GET db.test/v1/cluster": read, "GET /v1/limits": read,
		"GET /v1/backup": backup, "GET /v1/backup/log": backup, "POST /v1/backup/hold": backup,
		"POST /v1/states":                      backup,
		"POST /v1/canisters/counter/query/get": read, "GET plain.canister.localhost/": read,
		"POST /v1/canisters/counter/update/add": write, "POST /v1/sessions": write,
		"POST /v1/canisters/counter/start": write,
		"GET asks.canister.localhost/":     write,

		"GET /v2/json": read, "POST /v2/json/sessions": write,

		"GET db.test/?canisterId=ryjl3-tyaaa-aaaaa-aaaba-cai": read,  // plain
		"GET db.test/?canisterId=r7inp-6aaaa-aaaaa-aaabq-cai": write, // asks
	} {
		wanted := map[string]string{"": "401", "mistyped": "401", a.read: "200", a.backup: "200", a.write: "200"}
		if needs != read {
			wanted[a.read] = "403"
		}
		if needs == write {
			wanted[a.backup] = "403"
		}
		for token, want := range wanted {
			var got string
			c.eventually("an answer outside elections", func() bool {
				got = a.visit(n, token, request)
				return got[0] != '5'
			})
			if !strings.HasPrefix(got, want) || want == "401" && !strings.Contains(got, "Basic realm") {
				t.Errorf("%s with token %q: want %s, got %.400s", request, token, want, got)
			}
		}
	}
	c.eventually("the dashboard has all replicas", func() bool {
		return strings.Count(a.visit(n, a.read, "GET /v1/cluster"), `"certificate_expires"`) == 3
	})
	c.agree()
	var log []byte
	for index := uint64(1); index <= n.Status().Index; index++ {
		var entry raft.Log
		a.check(n.current().guards.Log().GetLog(index, &entry))
		log = append(log, entry.Data...)
	}
	if text := string(log); !strings.Contains(text, "user-agent") || strings.Contains(text, "authorization") {
		t.Error("the Raft log must have a page's headers, and not the token")
	}
}

// A replica without TLS, or with another authority, is refused, and both sides log why. Clients continue with the
// others. With the right files it joins without a restart, and receives a checkpoint.
func TestAReplicaWithWrongKeys(t *testing.T) {
	a, other := newIssuer(t), newIssuer(t)
	c := startCluster(t, 3, func(cfg *Config) { a.equip(cfg); cfg.CheckpointEvery, cfg.TrailingLogs = 4, 1 })
	client := a.client(c, a.write)
	c.install(client, "counter")
	for i := range c.nodes {
		c.rely(client, "counter", i)
	}
	c.stop(2)
	left := c.nodes[c.leader()].Status().Raft.Last
	refusedWith := func(want string) {
		c.start(2)
		c.eventually(want, func() bool {
			return strings.Contains(fmt.Sprint(c.nodes[c.leader()].Status().Mismatches), want) &&
				strings.Contains(fmt.Sprint(c.nodes[2].Status().Mismatches), want)
		})
		c.add(a.client(c, a.write, 2, 0, 1), "counter", 1)
	}
	c.cfgs[2].CertsDir, c.cfgs[2].TokensFile = "", ""
	refusedWith("uses TLS and n3 does not")
	c.stop(2)
	other.equip(&c.cfgs[2])
	refusedWith("unknown authority")
	c.eventually("the logs are cut", func() bool {
		c.add(client, "counter", 1)
		return min(c.logBegins(0), c.logBegins(1)) > left+1
	})
	a.check(errors.Join(os.RemoveAll(c.cfgs[2].CertsDir), os.Rename(filepath.Join(a.dir, "n3"), c.cfgs[2].CertsDir)))
	c.eventually("a checkpoint arrives", func() bool { return c.nodes[2].Status().Installed > 0 })
	c.agree()
}

// A certificate from the right authority is not enough: it must belong to the member named in the handshake.
func TestACertificateOfNoMember(t *testing.T) {
	a := newIssuer(t)
	c := newCluster(t, 2, a.equip)
	c.start(0)
	former := newNode(c.cfgs[1])
	former.cfg.ID = "n9"
	a.equip(&former.cfg)
	a.check(former.loadKeys())
	n1 := c.cfgs[0].Peers[0]

	transport := &http.Transport{DialTLSContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return former.keys.Dial(ctx, conn, n1.ID)
	}}
	answer, err := (&http.Client{Transport: transport}).Get("https://" + n1.HTTP + "/v1/status")
	a.check(err)
	defer answer.Body.Close()
	if body, _ := io.ReadAll(answer.Body); !strings.Contains(string(body), "does not know node n9 as a member") {
		t.Errorf("client port: %s", body)
	}
	layer := link.NewLayer(link.Config{
		Self: "n2", Cluster: "test", Peers: map[string]string{"n1": n1.Raft}, Keys: former.keys,
	}, nil)
	if hello, err := layer.Ask("n1", testTimeout); hello != nil ||
		!strings.Contains(fmt.Sprint(err), "no certificate with its name") {
		t.Errorf("Raft port: %v, %v", hello, err)
	}
}

func TestAnOpenRaftPortIsWarnedOf(t *testing.T) {
	for ip, want := range map[string]int{"127.0.0.1": 0, "::1": 0, "192.0.2.1": 1, "::": 1} {
		c := newCluster(t, 1, nil)
		n := newNode(c.cfgs[0])
		n.warnOfOpenPort(&net.TCPAddr{IP: net.ParseIP(ip)})
		if got := n.Status().AccessWarnings; len(got) != want || strings.Count(c.log.String(), "has no TLS") != want {
			t.Errorf("%s: status %q, log %q", ip, got, c.log)
		}
	}
}

// A stream is one long request. It goes both ways through a follower with TLS, needs the role write, and ends when
// its token is revoked.
func TestAStreamEndsWithItsToken(t *testing.T) {
	for _, tc := range []struct{ name, path, line, want string }{
		{name: "messages", path: wire.StreamPath, line: addLine, want: `"replied"`},
		{name: "calls", path: callline.Path, line: "1 counter/query/get 0 0 - []", want: "is not a Go package"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a := newIssuer(t)
			c := startCluster(t, 2, func(cfg *Config) { a.equip(cfg); steady(cfg) })
			c.install(a.client(c, a.write), "counter")
			var send io.Writer
			var outcomes io.ReadCloser
			open := func(token string) error {
				r, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
					"https://"+c.nodes[c.follower()].HTTPAddr()+tc.path, nil)
				a.check(err)
				send, outcomes, err = wire.OpenStream(a.httpClient(token), r)
				return err
			}
			if err := open(a.read); !strings.Contains(fmt.Sprint(err), "403") {
				t.Errorf("with the role read: %v", err)
			}

			answers := func() bool {
				fmt.Fprintln(send, tc.line)
				line, _ := bufio.NewReader(outcomes).ReadString('\n')
				return strings.Contains(line, tc.want)
			}
			c.eventually("a stream answers", func() bool { return open(a.write) == nil && answers() && answers() })
			a.check(a.RevokeToken("write"))
			c.eventually("the stream ends", func() bool { return !answers() })
		})
	}
}

// To the leader, a follower's requests have the role write. Its offer must not reach a client that may only read.
func TestOnlyAWriterIsOfferedAStream(t *testing.T) {
	a := newIssuer(t)
	c := startCluster(t, 2, func(cfg *Config) { a.equip(cfg); steady(cfg) })
	c.install(a.client(c, a.write), "counter")
	for _, n := range []*Node{c.nodes[c.leader()], c.nodes[c.follower()]} {
		for token, want := range map[string]string{a.read: "", a.write: callline.Header} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
				"https://"+n.HTTPAddr()+"/v2/json/counter/query/get", nil)
			a.check(err)
			r.Header.Set(callline.Header, "1")
			response, _, err := wire.ReadResponse(a.httpClient(token), r)
			a.check(err)
			if got := response.Header.Get("Connection"); got != want {
				t.Errorf("%s has offered %q, want %q", n.cfg.ID, got, want)
			}
		}
	}
}

// The replica refuses these calls, but in their sessions, which is enough for the client to stream them.
func TestAGeneratedClientStreamsOverTLS(t *testing.T) {
	a := newIssuer(t)
	c := startCluster(t, 2, func(cfg *Config) { a.equip(cfg); steady(cfg) })
	c.install(a.client(c, a.write), "counter")
	client, err := lockstep.New(lockstep.Config{URLs: []string{"https://" + c.nodes[c.follower()].HTTPAddr()},
		Token: a.write, HTTPClient: &http.Client{Transport: &http.Transport{TLSClientConfig: a.tls.Clone()}}},
		lockstep.Program{Name: "counter", Marshal: json.Marshal})
	a.check(err)
	defer client.Close()

	streamed := regexp.MustCompile(`(?m)^lockstep_requests_streamed_total\S* [1-9]`)
	c.eventually("a call is streamed", func() bool {
		if err := client.Update(c.ctx, "Add", nil); !strings.Contains(fmt.Sprint(err), "not a Go package") {
			t.Fatal(err)
		}
		return streamed.MatchString(a.visit(c.nodes[c.leader()], a.read, "GET /metrics"))
	})

	a.check(a.RevokeToken("write"))
	c.eventually("calls are denied", func() bool {
		return strings.Contains(fmt.Sprint(client.Update(c.ctx, "Add", nil)), "does not know the token")
	})
}

// httpClient returns a client for raw requests with TLS and a token.
func (a *issuer) httpClient(token string) *http.Client {
	client := &http.Client{Transport: &http.Transport{}}
	wire.SecureClient(client, token).TLSClientConfig = a.tls.Clone()
	a.t.Cleanup(client.CloseIdleConnections)
	return client
}
