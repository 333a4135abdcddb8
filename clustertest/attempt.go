package clustertest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/inprocess"
)

const (
	// maxLatency bounds the travel time of a leg without an outage.
	maxLatency = 10 * latency
	// longWait is the time after which a reply can begin an outage, as a new request does.
	longWait = time.Second
	// comparedBytes is the part of a body by which simultaneous requests are ordered.
	comparedBytes = 1 << 10
)

// attempt is one request over HTTP. It implements simhttp.Path, with the delays and the outages of its caller.
type attempt struct {
	from    *caller
	request *http.Request
	target  target

	// Connect sets these. begun is the outage that begins with the request, or nil. record is nil for a probe.
	content string // by which simultaneous requests are ordered
	seed    uint64
	begun   *outage.Active
	record  *exchange

	// arrived is when the request reached its server.
	arrived time.Time
	// isFatal is set if the process crashes in place of getting the next part of the response.
	isFatal atomic.Bool
}

func newAttempt(from *caller, r *http.Request) *attempt {
	return &attempt{from: from, request: r, target: targetOf(from.service.run, r)}
}

func (a *attempt) Connect(ctx context.Context, body []byte) (to *simhttp.Server, queued bool, err error) {
	c, r, s := a.from, a.request, a.from.service

	// The late update must arrive first. This wait precedes awaitTurn, since it ends at another instant.
	if c.hurryLate(&a.target) && !ctxwait.Sleep(ctx, maxLatency) {
		return nil, false, ctx.Err()
	}

	// The delays depend neither on the order of goroutines, nor on the path and the body, which may have random keys.
	// They differ between requests that wait for one cut, which would otherwise arrive together.
	a.content = r.Method + " " + r.URL.String() + " " + string(body[:min(len(body), comparedBytes)])
	rank := c.awaitTurn(a.content)
	name := fmt.Sprint(c.Name, " ", a.target.call, " ", rank, " ", time.Now().UnixNano())
	a.seed = seeded(s.run.testCase.Seed, name).Uint64()

	if a.target.session != 0 {
		s.run.journal.usedOverHTTP(a.target.session, c.label)
	}
	if !a.target.isProbe {
		a.record = s.timeline.begin(c.label, a.target, body)
	}

	// A request that cannot be sent begins no outage, which would then miss it.
	isRefused := func() bool { return s.outages.Current(c.Caller, outage.Refuse) != nil }
	if to, err = a.server(); err == nil && !isRefused() {
		a.begun = c.strike(a.target.call, outage.OverHTTP)
	}
	if err == nil && isRefused() {
		err = simhttp.ErrRefused
	}
	if err != nil {
		a.travel(ctx, simhttp.Response, true)
		return nil, false, err
	}

	isLate := a.begun.Is(outage.Late)
	if isLate && a.target.session != 0 {
		c.noteLate(&a.target, a.begun)
	}
	return to, isLate, nil
}

// server returns the server that listens at the request's host.
func (a *attempt) server() (to *simhttp.Server, _ error) {
	s, t := a.from.service, &a.target
	switch {
	case t.replica != 0:
		if inprocess.NeedsReplicas(a.request.URL.Path) && !s.run.demand(needReplicas) {
			return nil, errRunEnded
		}
		to = s.port(t.replica, a.from.number)
	case t.process != nil:
		if own := t.process.current.Load(); !own.isStopping() {
			to = own.server
		}
	default:
		host := strings.ToLower(a.request.URL.Hostname())
		s.update(func() { s.result.UnknownHosts = withHosts(s.result.UnknownHosts, host) })
		return nil, &net.OpError{Op: "dial", Net: "tcp",
			Err: &net.DNSError{Err: "no such host in clustertest", Name: host, IsNotFound: true}}
	}

	if to == nil || to.Life.Err() != nil {
		return nil, simhttp.ErrRefused
	}
	return to, nil
}

func (a *attempt) Cross(ctx context.Context, leg simhttp.Leg, data []byte) error {
	c := a.from
	isReply := leg == simhttp.Response || leg == simhttp.ResponseChunk

	var begun *outage.Active
	tookTurn := false
	switch {
	case leg == simhttp.Request:
		begun = a.begun
	case a.request.Context().Err() != nil: // the request was late, and its caller has given up
	case len(data) > 0, leg == simhttp.Response && time.Since(a.arrived) >= longWait:
		if a.target.isPoll { // one change wakes many at the same instant, also those of other callers
			time.Sleep(time.Duration(seeded(0, c.Name).Uint64() % uint64(latency/2)))
			c.awaitTurn(a.content)
			tookTurn = true
		}
		begun = c.strike(a.target.call, outage.OverHTTP)
	}
	if leg == simhttp.RequestChunk {
		a.noteChunk("sends", data)
	}

	if begun.Is(outage.CrashAfter) {
		a.isFatal.Store(true)
	}
	if isReply && a.isFatal.Load() {
		// The crash must not race with the other polls that are answered at this instant. A poll that has waited for
		// its turn is already past it. On the layer NoRaft, an update is answered before the polls that it wakes.
		if a.target.isPoll && !tookTurn {
			time.Sleep(time.Nanosecond)
		}
		c.die()
		return simhttp.ErrReset
	}
	if begun.Is(outage.Late) && !await(begun.Done(), ctx.Done()) {
		return simhttp.ErrReset
	}

	// A late request has left its caller's network by now.
	slipsThrough := !isReply && (begun.Is(outage.CutAfter) || begun.Is(outage.Late))
	if !a.travel(ctx, leg, !slipsThrough) {
		return simhttp.ErrReset
	}
	if isReply && c.service.outages.Current(c.Caller, outage.LoseReplies) != nil {
		return simhttp.ErrReset
	}

	if leg == simhttp.Request {
		a.arrived = time.Now()
		c.service.timeline.update(a.record, func(x *exchange) { x.arrived = a.arrived })
	}
	return nil
}

// travel lets the time of a leg pass, which includes any cut if meetsCuts is set. It reports false if ctx ends first.
func (a *attempt) travel(ctx context.Context, leg simhttp.Leg, meetsCuts bool) bool {
	if meetsCuts && !a.from.awaitEnd(ctx.Done(), outage.CutAfter, outage.CutCrash) {
		return false
	}
	random := rand.New(rand.NewPCG(a.seed+uint64(leg), uint64(time.Now().UnixNano())))
	return ctxwait.Sleep(ctx, between(random, latency/2, maxLatency))
}
