package outcall

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
)

func get(url string, headers ...fsm.HTTPHeader) *fsm.HTTPRequest {
	return &fsm.HTTPRequest{Method: "GET", URL: url, Headers: headers, MaxResponseBytes: 100}
}

func client(allowed string, replicas ...string) *Client {
	return &Client{Allowed: []string{allowed}, Replicas: func() []string { return replicas }}
}

// serve starts a server, and counts its connections.
func serve(t *testing.T, h http.HandlerFunc) (address string, connections *atomic.Int64) {
	s, connections := httptest.NewUnstartedServer(h), new(atomic.Int64)
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), connections
}

func TestParseHost(t *testing.T) {
	for text, want := range map[string]string{
		"Example.TEST.:0443": "example.test:443", "[::ffff:127.0.0.1]:80": "127.0.0.1:80", "[::1]:1": "[::1]:1",
		"example.test": "", "https://example.test:443": "", "*.example.test:443": "", ":443": "",
		"a:0": "", "a:65536": "",
	} {
		if got, err := ParseHost(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestRefusedRequestsOpenNoConnection(t *testing.T) {
	address, connections := serve(t, nil)
	_, port, _ := net.SplitHostPort(address)
	byName, target := "localhost:"+port, "http://"+address
	for _, c := range []struct {
		client  *Client
		request *fsm.HTTPRequest
		want    string
	}{
		{&Client{}, get(target), "outcalls are off: start the replicas with --allow-outcall " + address},
		{client("127.0.0.1:1"), get(target), "is not allowed"},
		{client(address), get("http://" + address + "@" + byName), byName + " is not allowed"},
		{client(address, address), get(target), "is a replica's"},
		{client(byName, address), get("http://" + byName), "is a replica's"},
		{client(address, ":"+port), get(target), "is a replica's"},
		{client(address), get("ftp://" + address), "must begin with https://"},
		{client(address), get(target, fsm.HTTPHeader{Name: "a", Value: "b\r\nc: d"}), "invalid name or value"},
	} {
		_, err := c.client.Send(t.Context(), c.request)
		if !errors.Is(err, fsm.ErrOutcallRefused) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v; want %q", c.request.URL, err, c.want)
		}
	}
	if connections.Load() != 0 {
		t.Errorf("%d connections", connections.Load())
	}
}

// admit only decides; nothing is dialed. The addresses are those for documentation.
func TestAdmit(t *testing.T) {
	c := client("", "[2001:db8::1]:443", "[2001:db8::1]:7000", ":443")
	for request, want := range map[string]string{
		"https [2001:db8::2]:443":  "",
		"https [2001:db8::1]:443":  "is a replica's",
		"https 127.0.0.1:443":      "is a replica's",
		"https [2001:db8::2]:7000": "is a replica's",
		"http [2001:db8::2]:80":    "only for servers on loopback",
		"https [fe80::1]:444":      "link-local",
	} {
		scheme, address, _ := strings.Cut(request, " ")
		err := c.admit(t.Context(), &url.URL{Scheme: scheme, Host: "example.test"}, address)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v; want %q", request, err, want)
		}
	}
}

func TestARedirectIsReturnedAndTheBodyIsBounded(t *testing.T) {
	other, followed := serve(t, nil)
	address, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Date"], w.Header()["Content-Type"] = nil, nil
		w.Header().Set("Location", "http://"+other)
		w.Header().Set("Echo", r.Host+" "+r.UserAgent()+r.Header.Get("Accept-Encoding"))
		w.WriteHeader(http.StatusFound)
		_, _ = w.Write(make([]byte, 1<<20))
	})
	c := client(address)
	c.Allowed = append(c.Allowed, other)
	got, err := c.Send(t.Context(), get("http://"+address, fsm.HTTPHeader{Name: "host", Value: "elsewhere"}))
	if err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("[{echo %s ic/1.0} {location http://%s}]", address, other)
	if got.Status != 302 || fmt.Sprint(got.Headers) != want || len(got.Body) != 101 || followed.Load() != 0 {
		t.Errorf("status %d, headers %v, %d bytes, followed %d",
			got.Status, got.Headers, len(got.Body), followed.Load())
	}
}

func TestTLSIsVerifiedAndPresentsNoCertificate(t *testing.T) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, len(r.TLS.PeerCertificates))
	}))
	s.TLS, s.Config.ErrorLog = &tls.Config{ClientAuth: tls.RequestClientCert}, log.New(io.Discard, "", 0)
	s.StartTLS()
	defer s.Close()
	c := client(s.Listener.Addr().String())
	if _, err := c.Send(t.Context(), get(s.URL)); !strings.Contains(fmt.Sprint(err), "certificate") {
		t.Errorf("an unknown authority: %v", err)
	}
	c.tls = s.Client().Transport.(*http.Transport).TLSClientConfig
	if got, err := c.Send(t.Context(), get(s.URL)); err != nil || string(got.Body) != "0" {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestAnswers(t *testing.T) {
	answers, err := ParseAnswers([]byte("\uFEFF" + `{"url": "https://a.test/x", "method": "post", "status": 201}` +
		"\r\n\r\n" +
		`{"url": "https://a.test/*", "headers": {"X-Id": "${replica}", "a": "b"}, "body": "from ${replica}"}
		{"url": "https://b.test", "base64": "AAE="} {"url": "https://c.test", "error": "connection reset"}`))
	if err != nil {
		t.Fatal(err)
	}
	for request, want := range map[string]string{
		"POST https://a.test/x": `&{201 [] []} <nil>`,
		"GET https://a.test/x":  fmt.Sprintf(`&{200 [{a b} {x-id n2}] %v} <nil>`, []byte("from n2")),
		"HEAD https://a.test/":  `&{200 [{a b} {x-id n2}] []} <nil>`,
		"GET https://b.test":    `&{200 [] [0 1]} <nil>`,
		"GET https://b.test/":   `<nil> refused: the file of --outcalls has no answer for GET https://b.test/`,
		"GET https://c.test":    `<nil> connection reset`,
	} {
		method, url, _ := strings.Cut(request, " ")
		if got := fmt.Sprintln(answers.Respond("n2", &fsm.HTTPRequest{Method: method, URL: url})); got != want+"\n" {
			t.Errorf("%s: %s", request, got)
		}
	}
	for file, want := range map[string]string{
		"":                                 "no answer",
		"{\"url\": \"*\"}\n\n{\"uri\": 1}": `line 3: json: unknown field "uri"`,
		`{"body": "x"}`:                    `"url" is missing`,
		`{"url": "*", "status": 7}`:        "invalid status",
		`{"url": "*", "method": "got"}`:    "invalid method",
		`{"url": "*", "error": "x", "body": "y"}`: "has no status",
		`{"url": "*"`: "line 1: unexpected EOF",
	} {
		if _, err := ParseAnswers([]byte(file)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v; want %q", file, err, want)
		}
	}
}

func TestAlternativesHaveTheURLAndMethodOfTheFirstMatch(t *testing.T) {
	answers, err := ParseAnswers([]byte(`{"url": "https://b.test/*", "status": 201}
		{"url": "https://a.test/*", "method": "get", "status": 202}
		{"url": "https://a.test/*", "status": 203}
		{"url": "*", "method": "GET", "status": 204}
		{"url": "https://a.test/*", "method": "GET", "status": 429}`))
	if err != nil {
		t.Fatal(err)
	}
	h := &fsm.HTTPRequest{Method: "GET", URL: "https://a.test/x"}
	var statuses []uint64
	for _, respond := range answers.Alternatives(h) {
		response, err := respond("n1", h)
		if err != nil {
			t.Fatal(err)
		}
		statuses = append(statuses, response.Status)
	}
	if got := fmt.Sprint(statuses); got != "[202 429]" {
		t.Errorf("statuses %s, want [202 429]", got)
	}
	if n := len(answers.Alternatives(&fsm.HTTPRequest{Method: "POST", URL: "https://c.test"})); n != 1 {
		t.Errorf("%d alternatives without a match, want 1, which refuses", n)
	}
}
