package ctl

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
)

// pipeSockets connects every dial to its one listener, in memory.
type pipeSockets chan net.Conn

func (s pipeSockets) Listen(string) (net.Listener, error) { return s, nil }
func (s pipeSockets) Addr() net.Addr                      { return &net.TCPAddr{} }
func (s pipeSockets) Close() error                        { close(s); return nil }

func (s pipeSockets) Accept() (net.Conn, error) {
	if conn, ok := <-s; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (s pipeSockets) DialContext(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	s <- server
	return client, nil
}

// slowReplica takes the given times to open a session and to run any other message.
func slowReplica(session, message time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		delay := message
		switch {
		case r.Method == http.MethodGet:
			delay = 0
		case r.URL.Path == "/v1/sessions":
			delay = session
		case strings.HasPrefix(r.URL.Path, "/v1/states"):
			http.NotFound(w, r)
			return
		}
		select {
		case <-time.After(delay):
			fmt.Fprint(w, `{"status": "replied", "round": 7, "session": 1, "newest_rules": 10}`)
		case <-r.Context().Done():
		}
	}
}

// Compiling a large module on a busy machine takes longer than the timeout of other commands.
func TestModuleCommandsWaitForCompilation(t *testing.T) {
	module := filepath.Join(t.TempDir(), "m.wat")
	if err := os.WriteFile(module, []byte("(module)"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name             string
		flags            []string
		session, message time.Duration
		want             string
	}{
		{name: "slow compilation", message: 2 * time.Minute, want: "done in round 7"},
		{name: "no leader", session: 40 * time.Second, want: "it did not happen"},
		{name: "short timeout", flags: []string{"--timeout=1m"}, message: 2 * time.Minute, want: "is not known"},
		{name: "long timeout", flags: []string{"--timeout=1m"}, session: 40 * time.Second, want: "done in round 7"},
	} {
		for _, c := range []*cobra.Command{NewInstallCommand(), NewUpgradeCommand(nil)} {
			synctest.Test(t, func(t *testing.T) {
				sockets := make(pipeSockets)
				server := &http.Server{Handler: slowReplica(test.session, test.message)}
				go func() { _ = server.Serve(sockets) }()
				defer server.Close()
				var out strings.Builder
				c.SetOut(&out)
				c.SetErr(&out)
				c.SetArgs(append([]string{"--node=replica:1", "m", module}, test.flags...))
				_ = c.ExecuteContext(WithSockets(t.Context(), sockets)) // the error is in out
				if !strings.Contains(out.String(), test.want) {
					t.Errorf("%s, %s: got %q, want %q", c.Name(), test.name, out.String(), test.want)
				}
			})
		}
	}
}
