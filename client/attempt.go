package client

import (
	"container/list"
	"context"
	"net/http"
	"sync/atomic"
	"time"
)

// callAttempt is one try of a call, at one replica. It is one request, and sometimes also a hedge (hedge.go).
type callAttempt struct {
	call    *callRequest
	caller  context.Context
	router  *replicaRouter
	to      *replica
	token   string
	isTrial bool
	// wait is the time before the replica owes a response. timeout is how long it may then send no part of that.
	wait, timeout time.Duration
	// client sends the first request. pool is its transport if that is of net/http, or else nil.
	client *http.Client
	pool   *http.Transport

	first leg
	// stream is the stream that has the first request, or nil.
	stream atomic.Pointer[callStream]

	// The router's lock guards the remaining fields.

	listed *list.Element // in to.polls if isHeld, or else in to.attempts; nil after the end
	isHeld bool          // its wait has not ended
	timer  *time.Timer   // for replicaRouter.tick
	began  time.Time
	// heardAt is when the wait has ended, or a part of the response has arrived since.
	heardAt  time.Time
	timedOut bool
	silence  error // why the router has canceled it before its timeout, or nil

	hedge    *hedge // or nil
	mayHedge bool
}

// leg is a request of an attempt: its first, or its hedge.
type leg struct {
	attempt *callAttempt
	ctx     context.Context
	cancel  context.CancelFunc
	// isReused is set if earlier requests have had its connection.
	isReused atomic.Bool
	// received is the length of its unfinished response. The router's lock guards it.
	received int
}

func (l *leg) start(a *callAttempt) {
	l.attempt = a
	l.ctx, l.cancel = context.WithCancel(a.caller)
}

// abort cancels all requests of the attempt.
func (a *callAttempt) abort() {
	a.mayHedge = false
	a.first.cancel()
	if a.hedge != nil {
		a.hedge.cancel()
	}
}

// begin starts an attempt. The caller must end it.
func (rr *replicaRouter) begin(a *callAttempt) {
	a.router = rr
	a.first.start(a)
	a.pool, _ = transportOf(a.client).(*http.Transport)
	a.mayHedge = a.pool != nil
	a.began = time.Now()

	rr.mu.Lock()
	defer rr.mu.Unlock()
	if a.wait > shortPollWait && a.mayHedge && a.to.shortPoll == nil {
		a.to.shortPoll = a
		a.wait = shortPollWait
	}

	delay := a.wait
	if a.wait > 0 {
		a.isHeld = true
		a.listed = a.to.polls.PushBack(a)
	} else {
		a.heardAt = a.began
		rr.expect(a)
		delay = a.nextTick(0)
	}
	a.timer = time.AfterFunc(delay, func() { rr.tick(a) })
}

// nextTick returns the time until an attempt with this much silence may need a hedge, or times out.
func (a *callAttempt) nextTick(silence time.Duration) time.Duration {
	if a.mayHedge {
		return min(a.timeout-silence, max(a.hedgeDelay()-silence, quietTime))
	}
	return a.timeout - silence
}

// tick ends an attempt's wait, hedges it or times it out, as soon as each is due.
func (rr *replicaRouter) tick(a *callAttempt) {
	rr.mu.Lock()
	defer rr.mu.Unlock()
	if deadline, ok := a.caller.Deadline(); a.listed == nil || (ok && time.Until(deadline) <= 0) {
		return
	}

	if a.isHeld {
		a.to.polls.Remove(a.listed)
		a.isHeld = false
		a.heardAt = time.Now()
		rr.expect(a)
	}

	silence := time.Since(a.heardAt)
	if silence >= a.timeout {
		a.timedOut = true
		a.abort()
		return
	}
	if silence >= a.hedgeDelay() {
		rr.testConnection(a)
	}
	a.timer.Reset(a.nextTick(silence))
}

// progress notes that a response has begun, and has this length so far. Its replica is then not silent.
func (l *leg) progress(received int) {
	a := l.attempt
	a.router.mu.Lock()
	defer a.router.mu.Unlock()
	if a.listed == nil || l.ctx.Err() != nil {
		return
	}
	l.received = received
	a.heardAt = time.Now()
	a.to.resetQuiet()

	// A second copy of a large answer would take half of the bandwidth.
	if a.hedge != nil && received > largeBody {
		other := &a.first
		if l == other {
			other = &a.hedge.leg
		}
		other.cancel()
	}
}
