package httpapi

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const siteID = "rrkah-fqaaa-aaaaa-aaaaq-cai"

// reply returns a reply of http_request in Candid text. Each header has the form "NAME: VALUE".
func reply(status int, body string, headers ...string) string {
	var list string
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		list += fmt.Sprintf("record { %q; %q };", name, value)
	}
	return fmt.Sprintf("(record { status_code = %d : nat16; body = blob %q; headers = vec { %s } })",
		status, body, list)
}

func part(byteRange, body string, headers ...string) string {
	return reply(http.StatusPartialContent, body, append(headers, "Content-Range: bytes "+byteRange)...)
}

func withField(reply, field string) string {
	return strings.TrimSuffix(reply, " })") + "; " + field + " })"
}

// visited is the result of a request to a site.
type visited struct {
	*http.Response
	body   string
	cutOff bool
	calls  string // "CANISTER/METHOD [RANGE]" for each call, or "api" for a request that reached the API itself
}

var rangeInArgument = regexp.MustCompile(`bytes=\d+-`)

// visit sends "METHOD HOST/PATH [HEADER=VALUE]…" to a node whose canisters give the replies in turn, and then trap.
func visit(t *testing.T, request string, replies ...string) visited {
	t.Helper()
	f := &fakeNode{id: "n1", leader: "n1"}
	server := httptest.NewServer(serve(t, f).guarded(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !fromPage(r) {
			f.record("api")
			return
		}
		arg, _ := io.ReadAll(r.Body)
		path := strings.Split(r.URL.Path, "/")
		f.record("%s", strings.TrimSpace(path[3]+"/"+path[5]+" "+string(rangeInArgument.Find(arg))))
		response := wire.Response{Status: fsm.StatusTrapped}
		if len(replies) > 0 {
			encoded, err := candid.Encode(replies[0], nil)
			if err != nil {
				t.Error(err)
			}
			response, replies = wire.Response{Status: fsm.StatusReplied, Reply: encoded}, replies[1:]
		}
		writeJSON(w, http.StatusOK, response)
	})))
	defer server.Close()
	words := strings.Fields(strings.ReplaceAll(request, "ID", siteID))
	host, path, _ := strings.Cut(words[1], "/")
	r, err := http.NewRequestWithContext(t.Context(), words[0], server.URL+"/"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Host = host
	for _, header := range words[2:] {
		name, value, _ := strings.Cut(header, "=")
		r.Header.Set(name, value)
	}
	response, err := server.Client().Transport.RoundTrip(r)
	if err != nil {
		t.Fatalf("%s: %v", request, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return visited{response, string(body), err != nil, strings.ReplaceAll(f.recorded(), siteID, "ID")}
}

func TestSite_JoinsRanges(t *testing.T) {
	const get, first = "GET a.localhost/file", "a/http_request"
	const second = first + "; a/http_request bytes=4-"
	left, right := part("0-3/8", "left", "ETag: 1"), part("4-7/8", "rite", "ETag: 1")
	streamed := withField(part("0-3/8", "le"), `streaming_strategy = opt variant { Callback = record {
		callback = func "`+siteID+`".more; token = 1 : nat } }`)
	for name, test := range map[string]struct {
		replies []string
		calls   string
	}{
		"one part":  {[]string{part("0-7/8", "leftrite")}, first},
		"two parts": {[]string{left, right}, second},
		"overlaps": {[]string{left, part("2-5/8", "ftri"), part("0-7/8", "leftrite")},
			second + "; a/http_request bytes=6-"},
		"a part in chunks": {[]string{streamed, `(record { body = blob "ft"; token = null })`, right},
			first + "; a/more; a/http_request bytes=4-"},
		"after an update": {[]string{withField(reply(200, ""), "upgrade = opt true"), left, right},
			first + "; a/http_request_update; a/http_request bytes=4-"},
	} {
		got := visit(t, get, test.replies...)
		if got.StatusCode != 200 || got.body != "leftrite" || got.cutOff || got.ContentLength != 8 ||
			got.Header.Get("Content-Range") != "" || got.calls != test.calls {
			t.Errorf("%s: %+v, %+v", name, got.Response, got)
		}
	}
	if got := visit(t, "HEAD a.localhost/file", left); got.StatusCode != 200 || got.ContentLength != 8 ||
		got.calls != first {
		t.Errorf("HEAD: %+v, %+v", got.Response, got)
	}
	for _, request := range []string{get + " Range=bytes=0-", get + " If-Range=1", "POST a.localhost/file"} {
		got := visit(t, request, left, right)
		if got.StatusCode != 206 || got.body != "left" || got.Header.Get("Content-Range") != "bytes 0-3/8" {
			t.Errorf("%s: %+v, %+v", request, got.Response, got)
		}
	}
}

// A file with a bad part never looks complete, and has no byte of that part.
func TestSite_RefusesBadRanges(t *testing.T) {
	const get = "GET a.localhost/file"
	for _, first := range []string{
		reply(206, "left"), part("0-3/*", "left"), part("3-0/8", "left"), part("0-3/3", "left"),
		part("4-7/8", "rite"), part("0-3/8", "lef"), part("0-3/"+strings.Repeat("9", 19), "left"),
	} {
		if got := visit(t, get, first); got.StatusCode != http.StatusBadGateway || !strings.Contains(got.body, refused) {
			t.Errorf("%s: %s, %+v", first, got.Status, got)
		}
	}
	left := part("0-3/8", "left", "ETag: 1")
	for name, rest := range map[string][]string{
		"a trap":       nil,
		"no progress":  {left},
		"a gap":        {part("5-7/8", "ite")},
		"short":        {part("4-7/8", "rit")},
		"long":         {part("4-7/8", "rites")},
		"other length": {part("4-7/9", "rite")},
		"other ETag":   {part("4-7/8", "rite", "ETag: 2")},
		"other status": {reply(200, "rite", "Content-Range: bytes 4-7/8")},
		"an update":    {withField(part("4-7/8", "rite"), "upgrade = opt true")},
	} {
		got := visit(t, get, append([]string{left}, rest...)...)
		if !got.cutOff || got.body != "left" || got.calls != "a/http_request; a/http_request bytes=4-" {
			t.Errorf("%s: %s, %+v", name, got.Status, got)
		}
	}
}

func TestSite_BoundsItsCalls(t *testing.T) {
	var parts []string
	for i := range maxPageCalls + 1 {
		parts = append(parts, part(fmt.Sprintf("%d-%d/%d", i, i, maxPageCalls+1), "x"))
	}
	if got := visit(t, "GET a.localhost/", parts...); !got.cutOff || len(got.body) != maxPageCalls {
		t.Errorf("got %d bytes, cut off: %t", len(got.body), got.cutOff)
	}
}

func TestSite_Addresses(t *testing.T) {
	const site, fromSite = "ID/http_request", " Referer=http://ID.localhost:1/"
	for _, test := range []struct {
		request, calls string
		code           int
		confined       bool
	}{
		{"GET ID.localhost/", site, 200, false},
		{"GET ID.raw.localhost:1/v1/status", site, 200, false},
		{"GET a.raw.localhost/", "a.raw/http_request", 200, false},
		{"GET a.localhost/?canisterId=ID", "a/http_request", 200, false},
		{"GET localhost/?canisterId=ID", site, 200, true},
		{"POST 127.0.0.1/metrics?canisterId=ID", site, 200, true},
		{"GET 127.0.0.2/?canisterId=ID Sec-Fetch-Mode=navigate", site, 200, true},
		{"GET localhost/app.js Referer=http://localhost/?canisterId=ID", site, 200, true},
		{"GET localhost/app.js" + fromSite, site, 200, true},

		{"GET localhost/v1/status?canisterId=ID", "api", 200, false},
		{"GET localhost/v1/other" + fromSite, "api", 200, false},
		{"GET localhost/" + fromSite, "api", 200, false},
		{"GET localhost/metrics" + fromSite, "api", 200, false},
		{"GET localhost/app.js Referer=http://a.localhost/", "api", 200, false},
		{"GET localhost/app.js Referer=%", "api", 200, false},

		{"GET localhost/?canisterId=a", "", 400, false},
		{"GET localhost/?canisterId=", "", 400, false},
		{"GET other.test/?canisterId=ID", "", 403, false},
		{"GET ID.raw.other.test/", "", 403, false},
		{"GET other.test/app.js" + fromSite, "", 403, false},
		{"POST localhost/?canisterId=ID Sec-Fetch-Site=cross-site", "", 403, false},
		{"POST ID.raw.localhost/ Origin=http://other.test", "", 403, false},
	} {
		got := visit(t, test.request, reply(200, "here", "set-cookie: a=1", "Cache-Control: max-age=60"))
		if got.StatusCode != test.code || got.calls != test.calls {
			t.Errorf("%s: %s with calls %q, want %d with %q", test.request, got.Status, got.calls, test.code, test.calls)
		}
		h := got.Header
		if sandboxed := strings.HasPrefix(h.Get("Content-Security-Policy"), "sandbox "); sandboxed != test.confined ||
			got.body == "here" && ((h.Get("Set-Cookie") == "") != test.confined ||
				(h.Get("Cache-Control") == "no-store") != test.confined) {
			t.Errorf("%s: headers %v, want confined: %t", test.request, h, test.confined)
		}
	}
}

func TestSite_RedirectsABrowserToItsOwnOrigin(t *testing.T) {
	const path = "//a%2Fb?canisterId=" + siteID
	got := visit(t, "GET localhost:8001"+path+" Sec-Fetch-Mode=navigate")
	if want := "http://" + siteID + ".localhost:8001" + path; got.StatusCode != http.StatusTemporaryRedirect ||
		got.Header.Get("Location") != want || got.calls != "" {
		t.Errorf("%+v with calls %q, want a redirect to %s", got.Response, got.calls, want)
	}
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "https://[::1]/page", nil)
	r.Header.Set("Sec-Fetch-Mode", "navigate")
	(&Server{cfg: Config{Keys: new(access.Keys)}}).serveAtNodeHost(nil, siteID, w, r)
	if got, want := w.Header().Get("Location"), "https://"+siteID+".canister.localhost/page"; got != want {
		t.Errorf("with TLS: redirect to %s, want %s", got, want)
	}
}
