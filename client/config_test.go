package client

import (
	"bufio"
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func clearEnvironment(t *testing.T) {
	for _, name := range []string{"URL", "TOKEN", "TOKEN_FILE", "CA"} {
		t.Setenv("LOCKSTEP_"+name, "")
	}
}

func TestCredentials(t *testing.T) {
	echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"outcome":"ok","result":%q,"status":"replied"}`, r.Header.Get("Authorization"))
	})
	plain := httptest.NewServer(echo)
	defer plain.Close()
	secure := httptest.NewUnstartedServer(echo)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	redirecting := httptest.NewTLSServer(http.RedirectHandler(plain.URL, http.StatusTemporaryRedirect))
	defer redirecting.Close()

	dir := testfiles.Write(t, map[string]string{"token": "\ufefffiled\r\n",
		"ca": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}))})
	ca, tokenFile := filepath.Join(dir, "ca"), filepath.Join(dir, "token")

	for name, test := range map[string]struct{ url, token, tokenFile, ca, want string }{
		"the variable":           {url: secure.URL, ca: ca, want: "Bearer variable<nil>"},
		"the file":               {url: secure.URL, ca: ca, tokenFile: tokenFile, want: "Bearer filed<nil>"},
		"without TLS":            {url: plain.URL, ca: "missing", tokenFile: "missing", want: "<nil>"},
		"beside a URL with TLS":  {url: plain.URL + ", " + secure.URL, want: "<nil>"},
		"configured without TLS": {url: plain.URL, token: "own", want: "Bearer own<nil>"},
		"an unknown authority":   {url: secure.URL, want: "M: the call did not run: Post "},
		"a redirect":             {url: redirecting.URL, ca: ca, want: "M: the call did not run: https:"},
	} {
		t.Setenv("LOCKSTEP_URL", test.url)
		t.Setenv("LOCKSTEP_TOKEN", "variable")
		t.Setenv("LOCKSTEP_TOKEN_FILE", test.tokenFile)
		t.Setenv("LOCKSTEP_CA", test.ca)

		var header string
		err := newClient(t, Config{Token: test.token}).Query(t.Context(), "M", []any{}, &header)
		if got := header + fmt.Sprint(err); !strings.HasPrefix(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestInvalidConfig(t *testing.T) {
	clearEnvironment(t)
	t.Setenv("LOCKSTEP_CA", "config_test.go")
	for want, config := range map[string]Config{
		"set LOCKSTEP_URL":      {},
		"want http://HOST:PORT": {URLs: []string{"localhost:8000"}},
		"want at least 1s":      {URLs: []string{"http://a"}, WatchTimeout: 30},
		"invalid token":         {URLs: []string{"http://a"}, Token: "a\nb"},
		"has no certificate":    {URLs: []string{"https://a"}},
	} {
		if _, err := New(config, testProgram); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTokenFileIsReadAgainAfterADenial(t *testing.T) {
	var wanted atomic.Value
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := responses["ok"]
		switch token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "); {
		case token == "reader":
			answer = responses["forbidden"]
		case token != wanted.Load():
			answer = responses["forbidden"]
			answer.code = http.StatusUnauthorized
		}
		w.WriteHeader(answer.code)
		fmt.Fprint(w, answer.body)
	}))
	defer server.Close()
	file := filepath.Join(testfiles.Write(t, map[string]string{"token": "reader"}), "token")
	t.Setenv("LOCKSTEP_TOKEN_FILE", file)
	c := newClient(t, Config{URLs: []string{server.URL}, HTTPClient: server.Client()})

	for _, step := range []struct {
		inFile, accepted string
		want             error
	}{
		{inFile: "reader", accepted: "first", want: ErrRefused},
		{inFile: "first\n", accepted: "first"},
		{inFile: "second", accepted: "second"},
		{inFile: "", accepted: "third", want: ErrRefused},
		{inFile: "", accepted: "second"}, // an empty file has not replaced the token
	} {
		if err := os.WriteFile(file, []byte(step.inFile), 0o600); err != nil {
			t.Fatal(err)
		}
		wanted.Store(step.accepted)
		checkOutcome(t, c.Query(t.Context(), "M", []any{}), step.want)
	}
}

// serveInMemory makes h answer the default transport of c, and returns the count of open connections.
func serveInMemory(t *testing.T, c *Client, h func(net.Conn)) *atomic.Int64 {
	var open atomic.Int64
	transport := c.http.Transport.(*http.Transport)
	transport.Proxy = nil
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		open.Add(1)
		go func() {
			h(far)
			far.Close()
			open.Add(-1)
		}()
		return near, nil
	}
	t.Cleanup(c.Close)
	return &open
}

func TestAbandonedHandshakesTimeOut(t *testing.T) {
	clearEnvironment(t)
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, Config{URLs: []string{"https://a"}})
		open := serveInMemory(t, c, func(conn net.Conn) { io.Copy(io.Discard, conn) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		checkOutcome(t, c.Query(ctx, "M", []any{}), ErrRefused)

		if time.Sleep(time.Minute); open.Load() != 0 {
			t.Error("the connection is still open")
		}
	})
}

// Slow calls take all slots. The probes then need another connection, or the replica would seem to be frozen.
func TestConnectionsAreBoundedAndClosed(t *testing.T) {
	clearEnvironment(t)
	synctest.Test(t, func(t *testing.T) {
		const callers = 3 * maxCalls
		var calls atomic.Int64
		c := newClient(t, Config{URLs: []string{"http://a", "http://b"}})
		open := serveInMemory(t, c, func(conn net.Conn) {
			for reader := bufio.NewReader(conn); ; {
				r, err := http.ReadRequest(reader)
				if err != nil {
					return
				}
				if io.Copy(io.Discard, r.Body); r.Method == http.MethodPost {
					calls.Add(1)
					time.Sleep(5 * time.Second)
				}
				body := responses["ok"].body
				fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
			}
		})

		var done sync.WaitGroup
		for range callers {
			done.Go(func() { checkOutcome(t, c.Query(t.Context(), "M", []any{}), nil) })
		}
		if time.Sleep(4 * time.Second); open.Load() > maxCalls+1 {
			t.Errorf("%d connections are open", open.Load())
		}
		done.Wait()

		// A slow call may get a hedge, which this replica serves to its end.
		c.Close()
		if time.Sleep(6 * time.Second); open.Load() != 0 || calls.Load() > callers+10 {
			t.Errorf("%d connections stay open, after %d attempts", open.Load(), calls.Load())
		}
	})
}
