package wire

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/ctxwait"
)

// A frozen process accepts connections and answers nothing, and so does a machine behind a cut cable. Nobody can tell it from a slow one
// by waiting for the answer to a long call. So who waits asks the same node a quick question beside it.

const (
	// QuietTime is how long an answer is waited for before the node is asked whether it answers at all.
	QuietTime = 500 * time.Millisecond
	// ProbeTime is how long it has to say so.
	ProbeTime = time.Second
	// MaxProbeTime bounds the longer times that a client gives when all nodes were too slow.
	MaxProbeTime = 16 * time.Second
)

// ErrSilent marks a node that takes connections and answers nothing.
var ErrSilent = errors.New("it takes connections and gives no answer")

// Probe asks a node a quick question. The error is ErrSilent, or says why the node cannot be reached; any HTTP status is an answer.
func Probe(ctx context.Context, client *http.Client, addr string, within time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, within, ErrSilent)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/v1/roots?max=1", nil)
	if err != nil {
		return Refused(err)
	}
	_, _, err = Exchange(client, request)
	if err != nil && errors.Is(context.Cause(ctx), ErrSilent) {
		return Refused(fmt.Errorf("%w within %v", ErrSilent, within))
	}
	return err
}

// Watch ends what waits for a node's answer, by cancel, once ask finds that the node answers nothing. It begins after QuietTime, and asks
// again and again, but only while there is doubt. stop ends the watch.
func Watch(ctx context.Context, cancel context.CancelCauseFunc, doubt func() bool, ask func(context.Context) error) (stop func()) {
	timer := time.AfterFunc(QuietTime, func() {
		for pause := QuietTime / 5; ctxwait.Sleep(ctx, pause); {
			if !doubt() {
				pause = QuietTime / 5
				continue
			}
			if err := ask(ctx); err != nil && ctx.Err() == nil {
				cancel(err)
				return
			}
			pause = 2 * QuietTime
		}
	})
	return func() { timer.Stop() }
}
