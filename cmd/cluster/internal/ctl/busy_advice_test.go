package ctl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// An endless loop can hold its round for longer than a command's timeout. The error must then name it.
func TestTimeoutNamesTheSlowMethod(t *testing.T) {
	var polls atomic.Int32
	reported := make(chan struct{})
	replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if polls.Add(1) == 2 { // the first answer has been read
			close(reported)
		}
		fmt.Fprint(w, `{"node": "n1", "busy": {"methods": ["c.spin\n"]}}`)
	}))
	defer replica.Close()
	c := &cobra.Command{}
	c.SetContext(t.Context())
	o := ClientOptions{nodes: []string{replica.Listener.Addr().String()}, timeout: time.Minute}
	err := o.WithClient(c, func(ctx context.Context, _ *node.Client) error {
		select {
		case <-reported:
		case <-ctx.Done():
		}
		return callFailed("stop c", &node.CallError{Outcome: node.OutcomeUnknown, Err: context.DeadlineExceeded})
	})
	exit, ok := errors.AsType[*cli.ExitError](err)
	if !ok || exit.Code != cli.ExitUndecided || !strings.Contains(exit.Error(), `n1 was busy running c.spin\n.`) {
		t.Errorf("got %v, want an unknown outcome and the method's name", err)
	}
}
