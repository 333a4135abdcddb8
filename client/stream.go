package client

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"
)

// The lines of a stream are:
//
//	ID PATH SESSION SEQUENCE IDENTITY ARGUMENTS  a call
//	ID cancel                                    its caller has given up
//	ID STATUS CALLED BODY                        the replica's response, which every call gets, in any order
//	{"end":"REASON"}                             the replica's last line; calls without a response have not run
//
// CALLED is for the proxies of tests. A call passes through three goroutines:
//
//	its caller's  exchange queues it, and waits
//	net/http's    Read writes its line
//	runStream's   readResponses and deliver give it its response, or end wakes it without one

const (
	streamType        = "text/x-lockstep-calls"
	streamOpenTimeout = time.Second
	// streamWindow is the number of calls that a replica runs for a stream at a time.
	streamWindow = 256
)

// callStream is one request for a stream. It is also that request's body.
type callStream struct {
	url    string // of the replica
	via    http.RoundTripper
	header http.Header // of the response
	hangUp context.CancelFunc

	mu sync.Mutex
	// queued signals that Read has something to return.
	queued sync.Cond
	// unsent has the calls that Read has not begun, and text the bytes that it must return before them.
	unsent []*streamedCall
	text   bytes.Buffer
	// unanswered has the calls without a response, by ID. It has nil for the IDs in freeIDs.
	unanswered []*streamedCall
	freeIDs    []int
	waiting    int // calls whose callers have not given up
	taken      int // calls so far
	heardAt    time.Time
	// A retired stream takes no more calls, and is closed once no caller waits.
	isRetired, isClosed bool
	hasFailed           bool // the replica or the connection has ended it
}

// streamedCall is an attempt in a stream.
type streamedCall struct {
	*callRequest
	attempt *callAttempt
	id      int
	// done is closed when the caller may read the other fields. If code is 0 then, the stream has ended.
	done chan struct{}
	code int
	text []byte
	// broken is why the call has no response though it may have run, or nil.
	broken error

	isSent, isWaiting bool
}

// exchange queues a call, and waits for its response. It reports false if no replica has run or will run this attempt.
func (s *callStream) exchange(a *callAttempt) (*response, bool) {
	ctx, request := a.first.ctx, a.call
	call := &streamedCall{callRequest: request, attempt: a, done: make(chan struct{}), isWaiting: true}
	if ctx.Err() != nil || !s.queue(call) {
		return nil, false
	}
	a.first.isReused.Store(true)
	a.stream.Store(s)
	defer a.stream.Store(nil)

	select {
	case <-call.done:
	case <-ctx.Done():
		s.withdraw(call, ctx.Err())
	}

	switch {
	case call.broken != nil:
		return &response{Outcome: "unknown", cause: fmt.Errorf("stream to %s: %w", s.url, call.broken)}, true
	case call.code == 0 || call.code == http.StatusMisdirectedRequest:
		return nil, false
	}
	return parseResponse(s.url, call.code, s.header, call.text), true
}

// queue reports whether the stream has taken a call.
func (s *callStream) queue(call *streamedCall) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.freeIDs) == 0 && len(s.unanswered) < streamWindow {
		s.freeIDs = append(s.freeIDs, len(s.unanswered))
		s.unanswered = append(s.unanswered, nil)
	}
	if s.isRetired || s.isIdle() || len(s.freeIDs) == 0 {
		return false
	}

	call.id = s.freeIDs[len(s.freeIDs)-1]
	s.freeIDs = s.freeIDs[:len(s.freeIDs)-1]
	s.unanswered[call.id] = call
	s.waiting++
	s.taken++
	s.unsent = append(s.unsent, call)
	s.queued.Signal()
	return true
}

// withdraw ends the wait for a call, unless it is done. As after a broken connection, the replica then drops the call
// if that is still possible.
func (s *callStream) withdraw(call *streamedCall, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !call.isWaiting:
		return
	case call.isSent:
		call.broken = why
		fmt.Fprintf(&s.text, "%d cancel\n", call.id)
		s.queued.Signal()
	default:
		s.unsent = slices.DeleteFunc(s.unsent, func(other *streamedCall) bool { return other == call })
		s.forget(call)
	}
	s.finish(call)
}

// Read gives net/http the request's body.
func (s *callStream) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.text.Len() == 0 && !s.isClosed {
		if len(s.unsent) == 0 {
			s.queued.Wait()
			continue
		}

		// Callers that can run now join this write.
		s.mu.Unlock()
		runtime.Gosched()
		s.mu.Lock()
		for len(s.unsent) > 0 && s.text.Len() < len(p) {
			s.unsent[0].appendTo(&s.text)
			s.unsent = s.unsent[1:]
		}
	}

	if s.isClosed {
		return 0, io.ErrClosedPipe
	}
	return s.text.Read(p)
}

// appendTo writes the call's line, after which it may run.
func (call *streamedCall) appendTo(text *bytes.Buffer) {
	identity := call.session.identity
	if identity == "" {
		identity = "-"
	}
	fmt.Fprintf(text, "%d %s %d %d %s ", call.id, call.path, call.session.id, call.session.sequence, identity)
	text.Write(call.body)
	text.WriteByte('\n')
	call.isSent = true
}

// runStream opens a stream, and reads its responses until it ends.
func (c *Client) runStream(to *replica, via http.RoundTripper, token string) {
	ctx, cancel := context.WithCancel(c.lifetime)
	defer cancel()
	s := &callStream{url: to.url, via: via, hangUp: cancel}
	s.queued.L = &s.mu

	// net/http does not give up a request while it waits in Read.
	context.AfterFunc(ctx, func() { s.end(ctx.Err()) })
	lines := s.open(ctx, &c.http, token)
	if lines == nil {
		to.streams.opened(nil)
		return
	}
	defer lines.Close()

	s.heardAt = time.Now()
	time.AfterFunc(streamIdleTime, s.watchIdle)
	to.streams.opened(s)
	s.end(s.readResponses(lines))
}

// open returns the body of the stream's response, or nil. A proxy that buffers requests would never answer.
func (s *callStream) open(ctx context.Context, client *http.Client, token string) io.ReadCloser {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url+"/v2/json/stream", s)
	if err != nil {
		return nil
	}
	request.Header = tokenHeader(token)
	request.ContentLength = -1
	request.Close = true // so that a server does not read on before it refuses

	defer time.AfterFunc(streamOpenTimeout, s.hangUp).Stop()
	opener := http.Client{Transport: s.via, CheckRedirect: client.CheckRedirect, Jar: client.Jar}
	answer, err := opener.Do(request)
	if err != nil {
		return nil
	}
	if answer.StatusCode != http.StatusOK || answer.Header.Get("Content-Type") != streamType {
		_ = answer.Body.Close() // the calls go alone, and get the reason themselves
		return nil
	}
	s.header = answer.Header
	return answer.Body
}

// readResponses passes each response to its call. It returns nil if the replica has ended the stream.
func (s *callStream) readResponses(body io.Reader) error {
	var line []byte
	for buffer := make([]byte, readStep); ; {
		n, err := body.Read(buffer)
		for part := range bytes.Lines(buffer[:n]) {
			line = append(line, part...)
			if line[len(line)-1] != '\n' {
				s.noteUnfinished(line)
				break
			}
			if bytes.HasPrefix(line, []byte(`{"end":`)) {
				return nil
			}
			fields := bytes.SplitN(line, []byte(" "), 4)
			if len(fields) < 4 || !s.deliver(fields[0], fields[1], fields[3]) {
				return fmt.Errorf("invalid line %.100q", line)
			}
			line = nil // its call keeps the bytes
		}
		if err != nil {
			return err
		}
	}
}

// noteUnfinished reports the progress of a line to its call. If the line is slow, it blocks the other calls.
func (s *callStream) noteUnfinished(line []byte) {
	id, _, hasID := bytes.Cut(line, []byte(" "))
	number, err := strconv.Atoi(string(id))
	if !hasID || err != nil {
		return
	}

	var owner *callAttempt
	var others []*callAttempt
	s.mu.Lock()
	isSlow := s.isIdle()
	for _, call := range s.unanswered {
		switch {
		case call == nil || !call.isWaiting:
		case call.id == number:
			owner = call.attempt
		case isSlow:
			others = append(others, call.attempt)
		}
	}
	s.mu.Unlock() // the router's lock comes first

	if owner != nil {
		owner.first.progress(len(line))
	}
	for _, a := range others {
		a.blocked()
	}
}

// deliver reports whether the fields of a line are the response to a call.
func (s *callStream) deliver(id, status, body []byte) bool {
	number, err := strconv.ParseUint(string(id), 10, 16)
	code, _ := strconv.Atoi(string(status))
	if err != nil || code <= 0 {
		return false
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if int(number) >= len(s.unanswered) || s.unanswered[number] == nil {
		return false
	}
	call := s.unanswered[number]
	s.heardAt = time.Now()
	s.forget(call)
	if call.isWaiting {
		call.code = code
		call.text = body
		s.finish(call)
	}

	if code == http.StatusMisdirectedRequest { // the replica has stopped leading
		s.hasFailed = true
		s.retire()
	}
	return true
}

// end closes the stream. If broken is nil, none of its waiting calls has run, and they go alone. Otherwise those that
// it has sent get an unknown outcome.
func (s *callStream) end(broken error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasFailed = s.hasFailed || !s.isRetired
	s.unsent = nil
	for _, call := range s.unanswered {
		if call == nil || !call.isWaiting {
			continue
		}
		if call.isSent {
			call.broken = broken
		}
		s.finish(call)
	}
	s.retire()
}

// watchIdle retires the stream when it has become idle. It runs on a timer.
func (s *callStream) watchIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isRetired || s.isIdle() {
		s.retire()
	} else {
		time.AfterFunc(streamIdleTime-time.Since(s.heardAt), s.watchIdle)
	}
}

// silence returns the time since the stream's last response.
func (s *callStream) silence() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.heardAt)
}

// state reports whether the stream takes calls, and if not, whether it has fallen idle after only a few.
func (s *callStream) state() (isOpen, wasWasted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.isRetired && !s.isIdle(), !s.hasFailed && s.taken < fewCalls
}

// The remaining methods need s.mu.

// isIdle does not care whether calls wait: they may be slow, but the connection may also be dead.
func (s *callStream) isIdle() bool { return time.Since(s.heardAt) >= streamIdleTime }

func (s *callStream) retire() {
	s.isRetired = true
	if s.waiting == 0 {
		s.isClosed = true
		s.queued.Signal()
		s.hangUp()
	}
}

// finish lets a call's caller go on.
func (s *callStream) finish(call *streamedCall) {
	call.isWaiting = false
	close(call.done)
	s.waiting--
	if s.isRetired {
		s.retire()
	}
}

func (s *callStream) forget(call *streamedCall) {
	s.unanswered[call.id] = nil
	s.freeIDs = append(s.freeIDs, call.id)
}
