package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/node/internal/ctxwait"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// call is one request.
type call struct {
	method            string // empty is POST
	path              string
	body              []byte
	session, sequence uint64
	// canister and name, which is its method, are set for a call that a stream can carry.
	canister, name string
	// repeatable: to run it twice is as good as once, so that an unknown outcome may be tried again. reads: it changes nothing at all.
	repeatable, reads bool
}

// Bounds of the pause between two tries.
const (
	minPause = 10 * time.Millisecond
	maxPause = 500 * time.Millisecond
)

// write is exchange for what has a Response.
func (c *Client) write(ctx context.Context, call call) (out Response, err error) {
	err = c.exchange(ctx, call, &out)
	return out, err
}

// exchange tries a call on one node after the other until it has a result, fails for good, or ctx ends. out is untouched unless
// there is a result.
func (c *Client) exchange(ctx context.Context, call call, out any) error {
	var seen *CallError // the worst outcome of the tries so far
	var refusals tlsFailures
	route := route{at: c.first(), probeTimeout: wire.ProbeTime}
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		err := c.tryProbing(ctx, route, call, out)
		if err == nil {
			c.prefer(route.at)
			return nil
		}
		var failed *CallError
		if !errors.As(err, &failed) {
			return err
		}
		if seen == nil || seen.Outcome == OutcomeRefused && (failed.Outcome == OutcomeUnknown || ctx.Err() == nil) {
			seen = failed // but not the end of ctx in place of what kept the tries from their end
		}
		if failed.permanent() && !route.badHint(failed, c.cfg.Addresses) {
			failed.Outcome = seen.Outcome // an earlier try may have run, but this one says why the call is wrong
			return failed
		}
		if seen.Outcome == OutcomeUnknown && !call.repeatable {
			return seen
		}
		if refusal := refusals.final(failed, c.cfg.Addresses); refusal != nil {
			return refusal
		}
		if c.cfg.OnRetry != nil {
			c.cfg.OnRetry(failed)
		}
		if follow := route.next(failed, c.cfg.Addresses); !follow && !ctxwait.Sleep(ctx, pause/2+rand.N(pause)) {
			return seen
		}
	}
}

func (c *Client) first() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.preferred
}

func (c *Client) prefer(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.preferred = addr
}

// try sends a call to one node. Its errors are *CallError.
func (c *Client) try(ctx context.Context, addr string, call call, out any) error {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	if !c.streams(call) {
		return c.trySingly(ctx, addr, call, out)
	}
	err := c.tryStream(ctx, addr, call, out.(*Response))
	if errors.Is(err, errNotTaken) {
		if err = c.trySingly(ctx, addr, call, out); err == nil {
			c.answeredSingly(addr)
		}
	}
	return err
}

// trySingly is try with a request of its own.
func (c *Client) trySingly(ctx context.Context, addr string, call call, out any) error {
	method := call.method
	if method == "" {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://"+addr+call.path, bytes.NewReader(call.body))
	if err != nil {
		return &CallError{Outcome: OutcomeRefused, Code: http.StatusBadRequest, Address: addr, Reason: err.Error(), Err: err}
	}
	if call.session != 0 {
		request.Header.Set(wire.HeaderSession, strconv.FormatUint(call.session, 10))
		request.Header.Set(wire.HeaderSequence, strconv.FormatUint(call.sequence, 10))
	}
	if caller := callerOf(ctx, c.cfg.Caller); len(caller) > 0 {
		request.Header.Set(wire.HeaderCaller, canister.PrincipalText(caller))
	}
	wire.SetTimeout(request)
	code, answer, err := wire.Exchange(c.http, request)
	if err != nil {
		return &CallError{Outcome: wire.OutcomeOf(err), Address: addr, Reason: err.Error(), Err: err}
	}
	c.markResponsive(addr)
	if code == http.StatusOK {
		if err := json.Unmarshal(answer, out); err != nil {
			return &CallError{Outcome: OutcomeUnknown, Code: code, Address: addr, Reason: "answer is not readable: " + err.Error(), Err: err}
		}
		return nil
	}
	return c.failed(addr, code, answer)
}

// failed is what a node has said of a call without a result.
func (c *Client) failed(addr string, code int, answer []byte) *CallError {
	var told wire.Failure
	if err := json.Unmarshal(answer, &told); err != nil || told.Outcome == 0 {
		return &CallError{Outcome: OutcomeUnknown, Code: code, Address: addr, Reason: fmt.Sprintf("answer with HTTP status %d is not a node's", code)}
	}
	return &CallError{Outcome: told.Outcome, Code: code, Address: addr, Reason: told.Error, leader: told.LeaderHTTP}
}
