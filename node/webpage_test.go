package node

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
)

// siteWAT answers http_request with %[1]s, http_request_update with its argument's method in a header-less page %[2]s,
// and more with %[3]s.
const siteWAT = `(module
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (memory 1)
  (data (i32.const 0) "%s") (data (i32.const 4096) "%s") (data (i32.const 8192) "%s")
  (func (export "canister_query http_request") (call $append (i32.const 0) (i32.const %d)) (call $reply))
  (func (export "canister_update http_request_update") (call $append (i32.const 4096) (i32.const %d)) (call $reply))
  (func (export "canister_query more") (call $append (i32.const 8192) (i32.const %d)) (call $reply)))`

// site installs a canister with these responses.
func (c *cluster) site(client *Client, name string, answers ...string) {
	c.t.Helper()
	var data, sizes []any
	for i := range 3 {
		var reply []byte
		if i < len(answers) && answers[i] != "" {
			var err error
			if reply, err = candid.Encode(answers[i], nil); err != nil {
				c.t.Fatal(err)
			}
		}
		data, sizes = append(data, strings.Trim(candid.Quote(reply), `"`)), append(sizes, len(reply))
	}
	module, err := canister.ParseWAT([]byte(fmt.Sprintf(siteWAT, append(data, sizes...)...)))
	if err != nil {
		c.t.Fatal(err)
	}
	c.installModule(client, name, module)
}

// A canister's site is below localhost, on every replica. An update runs where the canister asks for one, a long body
// comes in parts, and no path leads to the client protocol.
func TestCanistersAreWebSites(t *testing.T) {
	c, client := startCounting(t, 3, 0, nil)
	c.site(client, "plain",
		`(record { status_code = 201 : nat16;
		headers = vec { record { "Content-Type"; "text/html" }; record { "content-length"; "1" } };
		body = blob "<p>hello" })`)
	c.site(client, "asks",
		`(record { status_code = 200 : nat16; headers = vec {}; body = blob ""; upgrade = opt true })`,
		`(record { status_code = 200 : nat16; headers = vec {}; body = blob "updated" })`)
	c.site(client, "long", fmt.Sprintf(`(record { status_code = 200 : nat16; headers = vec {}; body = blob "first ";
		streaming_strategy = opt variant {
		Callback = record { callback = func %q.more; token = record { key = "a"; index = 1 : nat } } } })`,
		canister.PrincipalText(canister.Principal(4))), "",
		`(record { body = blob "second"; token = null })`)
	c.agree()
	get := func(replica int, host, path, method string) (*http.Response, string) {
		t.Helper()
		request, err := http.NewRequestWithContext(c.ctx, method, "http://"+c.nodes[replica].HTTPAddr()+path,
			strings.NewReader("x"))
		if err != nil {
			t.Fatal(err)
		}
		request.Host = host
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		if err != nil {
			t.Fatal(err)
		}
		return answer, string(body)
	}
	for i := range c.nodes {
		for _, path := range []string{"/", "/v1/status", "/v1/canisters/plain?mode=reinstall"} {
			answer, body := get(i, "plain.localhost:8001", path, http.MethodPost)
			if answer.StatusCode != 201 || body != "<p>hello" || answer.Header.Get("Content-Type") != "text/html" {
				t.Errorf("replica %d, %s: %s %v %q", i, path, answer.Status, answer.Header, body)
			}
		}
		if _, body := get(i, "asks.localhost", "/", http.MethodGet); body != "updated" {
			t.Errorf("replica %d, with an update: %q", i, body)
		}
		id := canister.PrincipalText(canister.Principal(3))
		for host, path := range map[string]string{id + ".raw.localhost": "/", "localhost": "/?canisterId=" + id} {
			if _, body := get(i, host, path, http.MethodGet); body != "updated" {
				t.Errorf("replica %d, %s%s: %q", i, host, path, body)
			}
		}
		if _, body := get(i, "long.localhost", "/", http.MethodGet); body != "first second" {
			t.Errorf("replica %d, in parts: %q", i, body)
		}
	}
	if answer, body := get(0, "nobody.localhost", "/", http.MethodGet); answer.StatusCode != http.StatusBadGateway ||
		!strings.Contains(body, "nobody") {
		t.Errorf("no canister: %s %s", answer.Status, body)
	}
	if answer, body := get(0, "counter.localhost", "/", http.MethodGet); answer.StatusCode != http.StatusBadGateway ||
		!strings.Contains(body, "http_request") {
		t.Errorf("a canister without pages: %s %s", answer.Status, body)
	}
}

// A proxy that repeats requests for pages must be able to rule out an update.
func TestAPageCanBeAskedWithoutAnUpdate(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.site(c.client(), "asks",
		`(record { status_code = 200 : nat16; headers = vec {}; body = blob ""; upgrade = opt true })`,
		`(record { status_code = 200 : nat16; headers = vec {}; body = blob "updated" })`)
	before := c.nodes[0].Status().Round
	request, err := http.NewRequestWithContext(c.ctx, http.MethodGet, "http://"+c.nodes[0].HTTPAddr(), nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Host, request.Close = "asks.localhost", true
	request.Header.Set("Lockstep-Query-Only", "true")
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if after := c.nodes[0].Status().Round; answer.StatusCode != http.StatusPreconditionFailed ||
		answer.Header.Get("Lockstep-Query-Only") == "" || after != before {
		t.Errorf("%s %v, rounds %d to %d", answer.Status, answer.Header, before, after)
	}
}
