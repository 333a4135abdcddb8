package client

import (
	"container/list"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	quietTime    = 500 * time.Millisecond // without a response from a replica that owes one, before it is probed
	probeTimeout = 1500 * time.Millisecond
	avoidTime    = 10 * time.Second // after a replica has failed
	seekPause    = time.Second      // before a replica is asked again whether it leads
	trialTimeout = time.Second      // of a query
	trialPause   = time.Minute      // replaces seekPause after a trial has had no response
)

const probePath = "/v1/roots?max=1"

// replicaRouter chooses the replica for each attempt. It prefers the leader, since a follower must forward each call,
// and takes the attempts away from a replica that has fallen silent.
type replicaRouter struct {
	replicas []*replica
	// probe asks a replica for any response.
	probe func(http.RoundTripper, *replica) (http.Header, error)

	mu       sync.Mutex        // also guards the replicas
	current  *replica          // where calls begin
	probeVia http.RoundTripper // nil if the client sends no probes
	trial    *replica          // or nil; without probes, the next call is a trial there, to learn whether it leads
}

// replica is what a client knows about one of its URLs.
type replica struct {
	url       string
	getsToken bool
	streams   streamSlot // has a lock of its own
	// isMultiplexed is set if its last response has come over HTTP/2.
	isMultiplexed atomic.Bool

	id        string // of the node that has answered last
	askedFor  string // the ID of the leader that it is known not to be, or is being asked about
	askAfter  time.Time
	failedAt  time.Time
	silentAt  time.Time // when it was found silent, or zero if it has answered since
	isFailing bool      // it has failed, and has not answered since

	attempts   list.List // the *callAttempts under way, to which it owes a response
	polls      list.List // those that it may still hold
	endedAt    time.Time // of the last attempt
	quietSince time.Time // since when it owes a response and has sent none, or zero
	isWatched  bool      // a call of check is due, or running

	unansweredSince time.Time // the start of the first attempt that was given up since its last response, or zero
	droppedAt       time.Time // when the calls' idle connections were closed for its sake
	isTesting       bool      // a hedge is testing a connection to it

	shortPoll *callAttempt // the attempt under way that has the shortPollWait, or nil
}

func (r *replica) mayBeAsked() bool {
	return time.Since(r.failedAt) >= avoidTime && !time.Now().Before(r.askAfter)
}

// underWay yields all attempts at r.
func (r *replica) underWay(yield func(*callAttempt) bool) {
	for _, attempts := range []*list.List{&r.attempts, &r.polls} {
		for e := attempts.Front(); e != nil; e = e.Next() {
			if !yield(e.Value.(*callAttempt)) {
				return
			}
		}
	}
}

// first returns the replica for the first attempt of a request that goes through t.
func (rr *replicaRouter) first(t http.RoundTripper) (to *replica, isTrial bool) {
	rr.mu.Lock()
	defer rr.mu.Unlock()

	// Any other RoundTripper may be a mock that expects only calls. The method is for simulated clusters and wrappers.
	rr.probeVia = nil
	switch t.(type) {
	case *http.Transport, interface{ AcceptsLockstepProbes() }:
		if len(rr.replicas) > 1 {
			rr.probeVia = t
		}
	}

	if to = rr.trial; to != nil {
		rr.trial = nil
		return to, true
	}
	return rr.current, false
}

// after returns the replica for the attempt that follows a, in a request that began at the given time.
func (rr *replicaRouter) after(a *callAttempt, began time.Time) *replica {
	rr.mu.Lock()
	defer rr.mu.Unlock()
	if a.isTrial {
		return rr.current
	}
	rr.probeSilent()

	// Without probes, only an attempt can show that a silent replica answers again. It is the last resort.
	mayAnswer := func(r *replica) bool {
		hasJustFailed := r.isFailing && !r.failedAt.Before(began)
		return !hasJustFailed && time.Since(r.silentAt) >= avoidTime
	}
	if rr.probeVia == nil && !slices.ContainsFunc(rr.replicas, mayAnswer) {
		return rr.replicas[(slices.Index(rr.replicas, a.to)+1)%len(rr.replicas)]
	}
	to, _ := rr.successor(a.to)
	return to
}

// successor returns the next replica in turn that has not just been silent, which may be from itself. If there is none,
// it returns the very next one, and false.
func (rr *replicaRouter) successor(from *replica) (_ *replica, found bool) {
	at, n := slices.Index(rr.replicas, from), len(rr.replicas)
	for i := 1; i <= n; i++ {
		if r := rr.replicas[(at+i)%n]; time.Since(r.silentAt) >= avoidTime {
			return r, true
		}
	}
	return rr.replicas[(at+1)%n], false
}

// timeoutOfTrial returns the time for an attempt at a replica that may be frozen. It leaves the call enough for the
// current replica. An update gets more than a query, since its retry may find the result too long to be kept.
func timeoutOfTrial(ctx context.Context, isUpdate bool) time.Duration {
	timeout := trialTimeout
	if isUpdate {
		timeout = firstTimeout
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < 2*timeout {
		return time.Until(deadline) / 2
	}
	return timeout
}

// expect notes that an attempt's replica owes it a response.
func (rr *replicaRouter) expect(a *callAttempt) {
	to := a.to
	if rr.probeVia == nil && to.attempts.Len() == 0 && !to.quietSince.IsZero() { // only waiting counts as silence
		to.quietSince = to.quietSince.Add(time.Since(to.endedAt))
	}
	a.listed = to.attempts.PushBack(a)
	if to.quietSince.IsZero() && a.caller.Err() == nil {
		to.quietSince = time.Now()
	}
	rr.watch(to, quietTime)
}

// end learns from the result of an attempt, and reports whether the connections to its replica may be dead.
func (rr *replicaRouter) end(a *callAttempt, r *response) (doubtsConnections bool) {
	rr.mu.Lock()
	defer rr.mu.Unlock()
	defer a.abort()
	a.timer.Stop()
	to := a.to
	if a.isHeld {
		to.polls.Remove(a.listed)
	} else {
		to.attempts.Remove(a.listed)
		to.endedAt = time.Now()
	}
	a.listed = nil
	if to.shortPoll == a {
		to.shortPoll = nil
	}

	isGivenUp := r.code == 0 && a.first.ctx.Err() != nil
	if isGivenUp && a.timedOut {
		r.cause = fmt.Errorf("%s has sent nothing for %v", to.url, a.timeout)
	}

	switch {
	case r.code != 0:
		to.heard(r.header)
		rr.judge(a, r)
	case a.silence != nil:
		to.resetQuiet()
		r.cause = a.silence
	case !isGivenUp: // the connection has failed
		to.resetQuiet()
		rr.fail(to)
	case a.isTrial && a.caller.Err() == nil:
		to.resetQuiet()
		to.askAfter = time.Now().Add(trialPause)
		rr.fail(to)
	case rr.probeVia == nil && !to.quietSince.IsZero() && time.Since(to.quietSince) >= quietTime+probeTimeout:
		// Without probes, this is the only sign of a frozen replica. Callers may all give up before an attempt does.
		// Then the replica may only be slow, so it has not failed: if it leads, a trial returns to it at once.
		rr.markSilent(to)
		if a.caller.Err() == nil {
			rr.fail(to)
		}
	}

	if a.isTrial && r.code == 0 { // the question is still open
		to.askedFor = ""
		if !to.silentAt.IsZero() {
			to.askAfter = time.Now().Add(trialPause)
		}
	}
	return isGivenUp && to.noteUnanswered(a)
}

// noteUnanswered notes an attempt that was given up, and reports whether the connections to r may be dead. Callers can
// be too impatient for a hedge, and would then meet the dead connections one after the other.
func (r *replica) noteUnanswered(a *callAttempt) bool {
	wasOwed := !a.isHeld || a.silence != nil
	if !wasOwed || !a.first.isReused.Load() || a.first.received > 0 {
		return false
	}
	if r.unansweredSince.IsZero() {
		r.unansweredSince = a.began
	}
	return a.silence != nil || time.Since(r.unansweredSince) >= quietTime
}

// judge moves the calls after a response of a replica, if they have a better place.
func (rr *replicaRouter) judge(a *callAttempt, r *response) {
	switch {
	case r.isDenial() || r.isForeign:
		rr.fail(a.to)
	case r.isFinal() || r.code == http.StatusTooManyRequests: // a follower would only forward to the busy leader
		rr.seekLeader(a.to, r.header, a.call.poller == nil)
	default:
		rr.leave(a.to)
	}
}

// heard notes that r has responded.
func (r *replica) heard(header http.Header) {
	r.id = header.Get("Lockstep-Node")
	r.silentAt = time.Time{}
	r.unansweredSince = time.Time{}
	r.isFailing = false
	r.resetQuiet()
}

func (r *replica) resetQuiet() {
	r.quietSince = time.Time{}
	if r.attempts.Len() > 0 {
		r.quietSince = time.Now()
	}
}

func (rr *replicaRouter) leave(r *replica) {
	if rr.current == r {
		rr.current, _ = rr.successor(r)
	}
}

func (rr *replicaRouter) fail(r *replica) {
	r.failedAt = time.Now()
	r.isFailing = true
	r.askedFor = ""
	rr.leave(r)
}

func (rr *replicaRouter) markSilent(r *replica) {
	r.silentAt = time.Now()
	r.resetQuiet()
	rr.leave(r)
}

// seekLeader moves the calls to from if its response says that it leads. Otherwise it asks a replica that may: a URL
// can be a host name or a proxy, so only a response tells which node is behind it.
func (rr *replicaRouter) seekLeader(from *replica, header http.Header, mayProbe bool) {
	leader := header.Get("Lockstep-Leader")
	if leader == "" {
		return
	}
	if leader == from.id {
		rr.current = from
		return
	}

	from.askedFor = leader
	var likely *replica
	for _, r := range rr.replicas {
		isOpen := r.askedFor != leader && r.mayBeAsked()
		if r != from && (r.id == leader || (likely == nil && isOpen)) {
			likely = r
		}
	}
	if likely == nil || !likely.mayBeAsked() || rr.trial != nil {
		return
	}

	likely.askedFor = leader
	likely.askAfter = time.Now().Add(seekPause)
	if rr.probeVia != nil && mayProbe {
		rr.probeNow(likely)
	} else {
		rr.trial = likely
	}
}

// watch has r checked after a delay, unless a check is due anyway.
func (rr *replicaRouter) watch(r *replica, delay time.Duration) {
	if rr.probeVia != nil && !r.isWatched {
		r.isWatched = true
		time.AfterFunc(delay, func() { rr.check(r) })
	}
}

func (rr *replicaRouter) probeNow(r *replica) {
	if r.quietSince.IsZero() {
		r.quietSince = time.Now().Add(-quietTime)
	}
	rr.watch(r, 0)
}

// probeSilent probes the replicas that a call in trouble would skip, so that they get their turn once they answer.
func (rr *replicaRouter) probeSilent() {
	for _, r := range rr.replicas {
		if !r.silentAt.IsZero() && rr.probeVia != nil {
			rr.probeNow(r)
		}
	}
}

// check probes r if it has been quiet. So there is one probe for all calls, and a slow method causes no new attempt.
func (rr *replicaRouter) check(r *replica) {
	rr.mu.Lock()
	defer rr.mu.Unlock()

	since, via := r.quietSince, rr.probeVia
	if isDue := !since.IsZero() && time.Since(since) >= quietTime; isDue && via != nil {
		rr.mu.Unlock()
		header, err := rr.probe(via, r)
		rr.mu.Lock()

		if err == nil {
			r.heard(header)
			rr.seekLeader(r, header, true)
		} else if r.quietSince.Equal(since) { // no call has had a response either
			rr.markSilent(r)
			rr.fail(r)
			rr.abandon(r, err)
		}
	}

	r.isWatched = false
	if !r.quietSince.IsZero() {
		rr.watch(r, quietTime-time.Since(r.quietSince))
	}
}

// abandon cancels the attempts at a silent replica, unless all others are silent too: the network may only be slow.
func (rr *replicaRouter) abandon(r *replica, why error) {
	if _, found := rr.successor(r); !found && r.attempts.Len() > 0 {
		rr.probeSilent()
		return
	}
	for a := range r.underWay {
		a.silence = fmt.Errorf("%s does not answer a probe: %v", r.url, why)
		a.abort()
	}
}
