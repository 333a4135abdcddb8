package client

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"time"
)

// A request costs a replica more than most calls do. So while calls are frequent, they are the lines of one full-duplex
// request, the stream. No call waits for a stream: it goes alone unless there is an open one that takes it.

const (
	// streamHeader asks whether the client may open a stream. It may if the response's header Connection has this name,
	// which a proxy does not pass on, and which a connection without keep-alives lacks.
	streamHeader = "Lockstep-Stream"
	// A stream is opened after streamAfter such responses, with less than streamIdleTime between them. It takes no more
	// calls once it has had no response for that long.
	streamAfter    = 4
	streamIdleTime = 250 * time.Millisecond
	// A stream uses up a connection, which is not worth it for fewer than fewCalls. Each stream that falls idle that
	// soon doubles streamAfter for good, at most mostWasted times. So short bursts keep their connections.
	fewCalls   = 16
	mostWasted = 6
	// largeBody is the size above which arguments or a response would hold up the other calls of a stream.
	largeBody = 16 << 10
	// After a stream has failed to open, the next one waits. The pause doubles each time.
	firstStreamPause, longestStreamPause = time.Second, time.Minute
)

// simulatedTransport is the Transport of a simulated cluster.
type simulatedTransport interface {
	// AwaitLockstepCaller blocks while the simulation has frozen or crashed the calling process.
	AwaitLockstepCaller()
}

// streamTransport returns the transport for a call's stream, or nil if the call must be a request of its own: the
// user's code may expect to see it, or has set a limit for each request.
func streamTransport(ctx context.Context, client *http.Client) http.RoundTripper {
	if client.Timeout != 0 || httptrace.ContextClientTrace(ctx) != nil {
		return nil
	}

	via := transportOf(client)
	switch t := via.(type) {
	case *http.Transport:
		if t.MaxConnsPerHost == 0 && t.ResponseHeaderTimeout == 0 {
			return via
		}
	case simulatedTransport:
		return via
	}
	return nil
}

// streamSlot holds the stream to one replica, and decides when to open one. The zero value is ready for use.
type streamSlot struct {
	mu        sync.Mutex
	current   *callStream // the last that has opened, or nil
	isOpening bool
	wasted    int // streams that have fallen idle after few calls

	offers    int // responses in quick succession that have offered a stream
	offeredAt time.Time

	openAfter time.Time     // the end of the pause after a stream has failed to open
	pause     time.Duration // its length

	// hasLargeResults has true for the paths of the methods whose last response was large.
	hasLargeResults map[string]bool
}

// try makes an attempt in the stream. If it reports false, no replica has run that attempt, and the call must go alone.
func (slot *streamSlot) try(a *callAttempt, via http.RoundTripper) (*response, bool) {
	call := a.call
	slot.mu.Lock()
	s, hasLargeResult := slot.current, slot.hasLargeResults[call.path]
	slot.mu.Unlock()

	fitsLine := call.body != nil && len(call.body) <= largeBody && bytes.IndexByte(call.body, '\n') < 0
	if s == nil || s.via != via || hasLargeResult || !fitsLine {
		return nil, false
	}
	if simulated, ok := via.(simulatedTransport); ok {
		defer simulated.AwaitLockstepCaller()
	}
	return s.exchange(a)
}

// learn records the response to an attempt, and reports whether the caller must now open a stream.
func (slot *streamSlot) learn(call *callRequest, r *response) (mustOpen bool) {
	if r.Status == "" {
		return false
	}
	slot.mu.Lock()
	defer slot.mu.Unlock()
	if slot.hasLargeResults == nil {
		slot.hasLargeResults = map[string]bool{}
	}
	slot.hasLargeResults[call.path] = r.size > largeBody

	isLarge := len(call.body) > largeBody || r.size > largeBody
	if isLarge || !slices.Contains(r.header["Connection"], streamHeader) {
		return false
	}
	if time.Since(slot.offeredAt) >= streamIdleTime {
		slot.offers = 0
	}
	slot.offers++
	slot.offeredAt = time.Now()

	if slot.current != nil {
		isOpen, wasWasted := slot.current.state()
		if isOpen {
			return false
		}
		if wasWasted && slot.wasted < mostWasted {
			slot.wasted++
		}
		slot.current = nil
	}

	needed := streamAfter << slot.wasted
	if slot.isOpening || slot.offers < needed || time.Now().Before(slot.openAfter) {
		return false
	}
	slot.isOpening = true
	return true
}

// opened ends the opening of a stream. s is nil if that has failed.
func (slot *streamSlot) opened(s *callStream) {
	slot.mu.Lock()
	defer slot.mu.Unlock()
	slot.current = s
	slot.isOpening = false
	slot.offers = 0

	switch {
	case s != nil:
		slot.pause = 0
	case slot.pause == 0:
		slot.pause = firstStreamPause
	default:
		slot.pause = min(2*slot.pause, longestStreamPause)
	}
	slot.openAfter = time.Now().Add(slot.pause)
}
