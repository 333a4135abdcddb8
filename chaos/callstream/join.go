package callstream

import (
	"bytes"
	"context"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/internal/host/connbuffer"
	"github.com/lockstep-raft/lockstep/node/callline"
)

const (
	// openTimeout is how long a generated client waits for a stream to open.
	openTimeout = time.Second
	// idleTimeout retires a stream without calls. A Joiner does not see the client's stream end, and a late line may
	// still come after that.
	idleTimeout = 10 * time.Second
)

// Joiner is an http.RoundTripper that sends the requests that Split has made of lines in streams again. Such a request
// goes alone if its replica opens no stream, or the stream is full. A Joiner is safe for concurrent use.
type Joiner struct {
	life context.Context
	next http.RoundTripper

	mu      sync.Mutex
	streams map[streamKey]*joined
}

// NewJoiner returns a Joiner that sends everything through next. Its streams end with life.
func NewJoiner(life context.Context, next http.RoundTripper) *Joiner {
	return &Joiner{life: life, next: next, streams: map[streamKey]*joined{}}
}

// streamKey names the stream that stands for a client's at one replica. Each client must get its own NotTaken.
type streamKey struct{ address, client string }

// joined is one stream to a replica.
type joined struct {
	// lines is the request's body. It is closed when the stream takes no more calls.
	lines *connbuffer.Buffer
	// opened is closed when the stream has opened, or has failed to.
	opened chan struct{}
	// idle retires the stream. net/http reports a connection that breaks before the response only after that.
	idle *time.Timer

	// Joiner.mu guards these fields. A channel of waiting gets an outcome, or is closed if the stream breaks.
	lastID  uint64
	waiting map[uint64]chan callline.Outcome
}

// RoundTrip implements http.RoundTripper.
func (j *Joiner) RoundTrip(r *http.Request) (*http.Response, error) {
	if !IsLine(r) {
		return j.next.RoundTrip(r)
	}
	call, err := lineOf(r)
	if err != nil {
		return nil, err
	}

	ctx := r.Context()
	s := j.streamFor(r)
	select {
	case <-s.opened:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}

	done := j.queue(s, call)
	if done == nil {
		alone := r.Clone(ctx)
		alone.Body = io.NopCloser(bytes.NewReader(call.Args))
		return j.next.RoundTrip(alone)
	}

	select {
	case outcome, isAnswered := <-done:
		if !isAnswered {
			return nil, simhttp.ErrReset
		}
		return responseOf(r, outcome), nil
	case <-ctx.Done():
		s.lines.Offer((&callline.Call{ID: call.ID, IsCancel: true}).Append(nil))
		return nil, context.Cause(ctx)
	}
}

// lineOf is the inverse of splitter.requestOf. It reads and closes the request's body.
func lineOf(r *http.Request) (call *callline.Call, err error) {
	call = &callline.Call{Target: strings.TrimPrefix(r.URL.RequestURI(), callline.Prefix),
		Identity: r.Header.Get(headerIdentity)}
	call.Session, _ = strconv.ParseUint(r.Header.Get(headerSession), 10, 64) // 0 without the header
	call.Sequence, _ = strconv.ParseUint(r.Header.Get(headerSequence), 10, 64)
	if r.Body != nil {
		defer r.Body.Close()
		call.Args, err = io.ReadAll(r.Body)
	}
	return call, err
}

// responseOf is the inverse of outcomeOf.
func responseOf(r *http.Request, o callline.Outcome) *http.Response {
	header := http.Header{"Content-Type": {"application/json"}, "Content-Length": {strconv.Itoa(len(o.Body))}}
	if o.Called != "" {
		header.Set(headerCalled, o.Called)
	}
	return &http.Response{StatusCode: o.Status, Header: header, Body: io.NopCloser(bytes.NewReader(o.Body)),
		ContentLength: int64(len(o.Body)), Request: r}
}

// streamFor returns the stream for a request, and begins to open it if there is none.
func (j *Joiner) streamFor(r *http.Request) *joined {
	key := streamKey{address: r.URL.Host, client: r.Header.Get(headerLine)}
	j.mu.Lock()
	defer j.mu.Unlock()
	if s := j.streams[key]; s != nil {
		return s
	}

	s := &joined{lines: connbuffer.New(), opened: make(chan struct{}), waiting: map[uint64]chan callline.Outcome{}}
	s.idle = time.AfterFunc(openTimeout, func() { j.retire(key, s) })
	j.streams[key] = s

	address := *r.URL
	address.Path, address.RawPath, address.RawQuery = callline.Path, "", ""
	stream := &http.Request{Method: http.MethodPost, URL: &address, Host: r.Host, Body: s.lines, ContentLength: -1,
		Close: true, Header: http.Header{headerTimeout: {r.Header.Get(headerTimeout)}}}
	go j.run(key, s, stream.WithContext(simhttp.WithSender(j.life, simhttp.Sender(r.Context()))))
	return s
}

// queue sends a call, and sets its ID. It returns nil if the stream does not take it.
func (j *Joiner) queue(s *joined, call *callline.Call) <-chan callline.Outcome {
	j.mu.Lock()
	defer j.mu.Unlock()
	s.lastID++
	call.ID = s.lastID
	if len(s.waiting) >= callline.Window || !s.lines.Offer(call.Append(nil)) {
		return nil
	}
	s.idle.Stop()
	s.waiting[call.ID] = make(chan callline.Outcome, 1)
	return s.waiting[call.ID]
}

// run opens a stream, and passes on its outcomes until it ends.
func (j *Joiner) run(key streamKey, s *joined, request *http.Request) {
	defer context.AfterFunc(j.life, func() { j.retire(key, s) })()
	response, err := j.next.RoundTrip(request)
	if err == nil {
		defer response.Body.Close()
	}
	if err != nil || !callline.IsOpened(response) {
		j.retire(key, s)
		close(s.opened)
		return
	}
	close(s.opened)

	hasEnded := false
	for lines := callline.NewScanner(response.Body, math.MaxInt); lines.Scan(); {
		outcome, ok := callline.ParseOutcome(bytes.Clone(lines.Bytes()))
		if !ok {
			hasEnded = callline.IsEnd(lines.Bytes())
			break
		}
		if outcome.Status == callline.NotTaken {
			j.retire(key, s)
		}
		j.deliver(s, outcome)
	}

	j.retire(key, s)
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, done := range s.waiting {
		if hasEnded {
			done <- notTaken("the replica has ended the stream")
		}
		close(done)
	}
}

func (j *Joiner) deliver(s *joined, outcome callline.Outcome) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if done := s.waiting[outcome.ID]; done != nil {
		done <- outcome
		delete(s.waiting, outcome.ID)
	}
	if len(s.waiting) == 0 {
		s.idle.Reset(idleTimeout)
	}
}

// retire makes a stream take no more calls. The replica still answers those that it has.
func (j *Joiner) retire(key streamKey, s *joined) {
	j.mu.Lock()
	defer j.mu.Unlock()
	s.idle.Stop()
	_ = s.lines.Close() // it cannot fail
	if j.streams[key] == s {
		delete(j.streams, key)
	}
}
