package inspect

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/node"
)

// lie replaces a pattern in the answers to the paths that end with a suffix.
type lie struct{ suffix, pattern, with string }

// testbed is a cluster of two replicas with the site's canister, behind proxies that tell a lie.
type testbed struct {
	*Inspector
	lie    atomic.Pointer[lie]
	told   atomic.Bool // the lie has changed an answer
	forges atomic.Bool // a changed certificate gets a valid signature
	events []history.Event
}

func newTestbed(t *testing.T) *testbed {
	t.Helper()
	longtest.Require(t, "starts a cluster over TCP")
	b := &testbed{}
	c := Config{Cluster: "test", Site: true, Record: func(e history.Event) { b.events = append(b.events, e) }}
	peers := []node.Peer{reserve(t, 1), reserve(t, 2)}
	for _, p := range peers {
		n, err := node.Start(node.Config{ID: p.ID, ClusterID: c.Cluster, DataDir: t.TempDir(), Peers: peers,
			ElectionTimeout: 300 * time.Millisecond, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Stop() })
		proxy := &httputil.ReverseProxy{ModifyResponse: b.tell, Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", p.HTTP
			r.Out.Header.Del("Accept-Encoding") // the transport then decompresses
		}}
		server := httptest.NewServer(proxy)
		t.Cleanup(server.Close)
		c.Client.Addresses = append(c.Client.Addresses, server.Listener.Addr().String())
	}
	var err error
	if b.Inspector, err = New(c); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	b.installSite(t)
	return b
}

func reserve(t *testing.T, number int) node.Peer {
	var addresses [2]string
	for i := range addresses {
		r, err := node.Reserve()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close() })
		addresses[i] = r.Addr
	}
	return node.Peer{ID: replicahooks.ReplicaName(number), Raft: addresses[0], HTTP: addresses[1]}
}

func (b *testbed) installSite(t *testing.T) {
	site, err := Site()
	if err != nil {
		t.Fatal(err)
	}
	session, err := b.client.OpenSession(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if r, err := session.Change(t.Context(), site.Name, site.Installation()); err != nil || r.Text != "" {
		t.Fatal(r, err)
	}
}

func (b *testbed) tell(r *http.Response) error {
	l := b.lie.Load()
	if l == nil || !strings.HasSuffix(r.Request.URL.Path, l.suffix) || r.Request.Method == http.MethodHead {
		return nil
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	changed := regexp.MustCompile(l.pattern).ReplaceAll(body, []byte(l.with))
	if !bytes.Equal(changed, body) {
		b.told.Store(true)
	}
	if b.forges.Load() {
		changed = certifyAgain(changed)
	}
	r.Body = io.NopCloser(bytes.NewReader(changed))
	r.Header.Set("Content-Length", strconv.Itoa(len(changed)))
	return err
}

// inspect repeats an inspection until it is answered, with the lie if there is one. It returns the last event.
func (b *testbed) inspect(t *testing.T, name string, l *lie) history.Event {
	t.Helper()
	i := b.all[slices.IndexFunc(b.all, func(i *inspection) bool { return i.name == name })]
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for b.lie.Store(l); ; time.Sleep(retryPause) {
		b.told.Store(l == nil)
		err := b.run(ctx, i)
		if err == nil && b.told.Load() {
			return b.events[len(b.events)-1]
		}
		if ctx.Err() != nil {
			t.Fatalf("%s with the lie %v: no answer: %v", name, l, err)
		}
	}
}

func TestTrueAnswersPassAndLiesAreFound(t *testing.T) {
	b := newTestbed(t)
	repeats := map[string]int{"requests": len(b.fixed) / requestsAtOnce, "call": 5,
		"changes": len((&probe{Inspector: b.Inspector}).invalidChanges(absentPrincipal)) / changesAtOnce}
	for _, i := range b.all {
		for range 1 + max(1, repeats[i.name]) {
			if e := b.inspect(t, i.name, nil); e.Outcome != history.OK {
				t.Error(e.Words())
			}
		}
	}
	for _, c := range []struct {
		inspection string
		lie        lie
		want       string
	}{
		{"cluster", lie{"/cluster", `"node":"n2"`, `"node":"n1"`}, "listed with the status"},
		{"roots", lie{"/roots", `"round":\d+`, `"round":0`}, "is due"},
		{"roots", lie{"/status", `"cluster":"test"`, `"cluster":"other"`}, "names the cluster"},
		{"metrics", lie{"/metrics", `(lockstep_round\{.*\}) `, "$1 9999"}, "lockstep_round is"},
		{"logs", lie{"/logs", `"number":2,`, `"number":3,`}, "in the place of"},
		{"audit", lie{"/audit", `"node":"n`, `"node":"m`}, "names the replica"},
		{"limits", lie{"/limits", `Fuel`, `Oil`}, "the limits are"},
		{"states", lie{"/states", `("node":"n1".*"next_session":)`, "${1}1"}, "differently"},
		{"site", lie{"/visit", `^[\x01-\x7f]\x00`, "\x00\x00"}, "counts 0 visits"},
		{"site", lie{"/", `(visits: )[\x01-\x7f]`, "${1}\x00"}, "counts 0 visits"},
		{"interface", lie{"/interface", `service`, ``}, "the interface of"},
		{"requests", lie{"", `"error":".*"`, `"error":""`}, "want status"},
		{"members", lie{"/members", `"id":"n2"`, `"id":"inspect-absent"`}, "no replica of the run"},
		{"members", lie{"/members", `"refused"`, `"unknown"`}, "want status 409"},
		{"stream", lie{"/messages", `"id":2,`, `"id":1,`}, "repeated ID"},
		{"stream", lie{"/messages", `"code":400`, `"code":200`}, "want code 400"},
		{"subnet", lie{"/status", `"time":\d`, `"time":8`}, "after a status"},
		{"subnet", lie{"/read_state", `application`, `applicatioN`}, "has not signed"},
		{"subnet", lie{"/query", `IC0301`, `IC0302`}, "no node of the subnet"},
		{"metadata", lie{"/read_state", `is private`, ``}, "want status 403"},
		{"call", lie{"/read_state", `only the sender|a web page`, ``}, "want status 403"},
		{"upgrade", lie{"/upload_chunk", `"reply":"[^"]*"`, `"reply":""`}, "want the hash"},
		{"upgrade", lie{"/install_chunked_code", `the chunks make`, ``}, "want status 200"},
		{"upgrade", lie{"/install_chunked_code", `"replied"`, `"trapped"`}, "want a reply"},
		{"upgrade", lie{"/", `(visits: )[\x01-\x7f]`, "${1}\x00"}, "counts 0 visits"},
		{"changes", lie{"/stop", `not a controller`, ``}, "want status 200"},
		{"changes", lie{"/http_request_update", `"reply":"[^"]*"`, `"reply":""`}, "has the count"},
	} {
		if e := b.inspect(t, c.inspection, &c.lie); e.Outcome != history.Refused || !strings.Contains(e.Text, c.want) {
			t.Errorf("%v: %s, want %q", c.lie, e.Words(), c.want)
		}
	}
}

// A certificate can be valid and still wrong, since every replica has the root key.
func TestCertifiedLiesAreFound(t *testing.T) {
	b := newTestbed(t)
	b.forges.Store(true)
	for _, c := range []struct {
		inspection string
		forgery    lie
		want       string
	}{
		{"metadata", lie{"/read_state", siteSecret, strings.ToUpper(siteSecret)}, "metadata/secret"},
		{"metadata", lie{"/read_state", `module_hash`, `module_hasH`}, "module_hash"},
		{"subnet", lie{"/read_state", `canister_ranges`, `canister_rangeS`}, "canister_ranges"},
		{"subnet", lie{"/read_state", `num_canisters`, `num_canisterS`}, "metrics are"},
		{"call", lie{"/call", `plain`, `plaiN`}, "the call has replied"},
		{"call", lie{"/read_state", `request_status`, `request_statuS`}, `the status ""`},
	} {
		e := b.inspect(t, c.inspection, &c.forgery)
		if e.Outcome != history.Refused || !strings.Contains(e.Text, c.want) {
			t.Errorf("%v: %s, want %q", c.forgery, e.Words(), c.want)
		}
	}
}

// certifyAgain replaces the signature of the certificate in a response by a valid one.
func certifyAgain(body []byte) []byte {
	var response agent.Response
	if cbor.Unmarshal(body, &response) != nil {
		return body
	}
	tree, old, err := certificate.Decode(response.Certificate)
	if err != nil {
		return body
	}
	valid := certificate.Sign(tree)
	return bytes.Replace(body, old[:], valid[:], 1)
}

func TestAClientMustRefuseAnUnknownAuthority(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "{}")
	}))
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	defer server.Close()
	for _, careless := range []bool{false, true} {
		in, err := New(Config{Client: node.ClientConfig{Addresses: []string{server.Listener.Addr().String()},
			TLS: &tls.Config{InsecureSkipVerify: careless}}})
		if err != nil {
			t.Fatal(err)
		}
		p := &probe{Inspector: in, ctx: t.Context(), replica: 1}
		if err := p.trust(); isWrong(err) != careless || !careless && err != nil {
			t.Errorf("careless is %v, and the inspection returns %v", careless, err)
		}
		in.Close()
	}
}

func TestAnInspectionWithoutAnAnswerIsReported(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error":"no leader","outcome":"refused"}`, http.StatusServiceUnavailable)
	}))
	defer server.Close()
	var outcomes []history.Outcome
	in, err := New(Config{Client: node.ClientConfig{Addresses: []string{server.Listener.Addr().String()}},
		Record: func(e history.Event) { outcomes = append(outcomes, e.Outcome) }})
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	in.Finish(ctx)
	if want := slices.Repeat([]history.Outcome{history.Unknown}, len(in.all)); !slices.Equal(outcomes, want) {
		t.Errorf("the outcomes are %v, want %v", outcomes, want)
	}
}

func TestAnEmptyListIsNoAnswer(t *testing.T) {
	round, err := (&fsm.Round{}).Encode()
	if err != nil {
		t.Fatal(err)
	}
	head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, 5), uint32(len(round)))
	entry := string(head) + string(round)
	for _, c := range []struct {
		inspection, log, count string
		checkpoint             int
		want                   string // in the error; "" if it is answered
	}{
		{inspection: "cluster", want: "no replica is listed"},
		{inspection: "roots", want: "no root is listed"},
		{inspection: "rounds", count: "1", want: "0 are sent"},
		{inspection: "rounds", count: "0", log: entry, want: "0 rounds are counted"},
		{inspection: "rounds", count: "1", log: entry},
		{inspection: "rounds", count: "0", checkpoint: 5},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/backup/log" {
				w.Header().Set("Lockstep-Rounds", c.count)
				fmt.Fprint(w, c.log, string(make([]byte, 12)))
				return
			}
			fmt.Fprintf(w, `{"node":"n1","round":3,"index":5,"root":"%064d","raft":{"last":5},"checkpoints":{"index":%d}}`,
				1, c.checkpoint)
		}))
		in, err := New(Config{Client: node.ClientConfig{Addresses: []string{server.Listener.Addr().String()}},
			Record: func(history.Event) {}})
		if err != nil {
			t.Fatal(err)
		}
		i := in.all[slices.IndexFunc(in.all, func(i *inspection) bool { return i.name == c.inspection })]
		if err := in.run(t.Context(), i); i.answered != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: answered is %v with the error %v, want %q", c.inspection, i.answered, err, c.want)
		}
		in.Close()
		server.Close()
	}
}
