package transport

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
	// which a proxy does not pass on.
	streamHeader = "Lockstep-Stream"
	// A stream is opened after streamAfter such responses, with less than streamIdleTime between them. It takes no more
	// calls once it has had no response for that long.
	streamAfter    = 4
	streamIdleTime = 250 * time.Millisecond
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

// streamTransport returns the transport for a call's stream, or nil if the call must be a request of its own: the user's
// code may expect to see it, or has set a limit for each request.
func streamTransport(ctx context.Context, client *http.Client) http.RoundTripper {
	if client.Timeout != 0 || httptrace.ContextClientTrace(ctx) != nil {
		return nil
	}
	via := client.Transport
	if via == nil { // a test may replace the default at any time
		via = http.DefaultTransport
	}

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
	current   *callStream // the newest that has opened, or nil
	isOpening bool
	offers    int // in a row, up to the one at offeredAt
	offeredAt time.Time
	openAfter time.Time
	pause     time.Duration   // that has led to openAfter
	isLarge   map[string]bool // by path: whether the method's last response was
}

// send makes an attempt in the stream. It returns nil if the call must go alone; no replica has then run it.
func (slot *streamSlot) send(ctx context.Context, via http.RoundTripper, call *callRequest) *response {
	slot.mu.Lock()
	s, isLarge := slot.current, slot.isLarge[call.path]
	slot.mu.Unlock()

	isLine := call.body != nil && len(call.body) <= largeBody && bytes.IndexByte(call.body, '\n') < 0
	if s == nil || s.via != via || isLarge || !isLine {
		return nil
	}
	r := s.send(ctx, call)
	if simulated, ok := via.(simulatedTransport); ok {
		simulated.AwaitLockstepCaller()
	}

	if r != nil && r.size > largeBody {
		slot.mu.Lock()
		defer slot.mu.Unlock()
		slot.noteSize(call, r)
	}
	return r
}

func (slot *streamSlot) noteSize(call *callRequest, r *response) {
	if slot.isLarge == nil {
		slot.isLarge = map[string]bool{}
	}
	slot.isLarge[call.path] = r.size > largeBody
}

// isDue learns from the response to a single request, and reports whether the caller must now open a stream.
func (slot *streamSlot) isDue(call *callRequest, r *response) bool {
	if r.Status == "" || !slices.Contains(r.header["Connection"], streamHeader) {
		return false
	}
	slot.mu.Lock()
	defer slot.mu.Unlock()
	slot.noteSize(call, r)
	if len(call.body) > largeBody || r.size > largeBody {
		return false
	}

	now := time.Now()
	if now.Sub(slot.offeredAt) >= streamIdleTime {
		slot.offers = 0
	}
	slot.offers++
	slot.offeredAt = now

	hasStream := slot.isOpening || (slot.current != nil && slot.current.isOpen())
	if hasStream || slot.offers < streamAfter || now.Before(slot.openAfter) {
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
		slot.pause = doubled(slot.pause, longestStreamPause)
	}
	slot.openAfter = time.Now().Add(slot.pause)
}
