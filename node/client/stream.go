package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/connbuffer"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// A client opens a stream to a node after streamAfter calls in quick succession, and stops using the stream once it has
// carried no response for wire.QuietTime. Until the stream is open, each call is an HTTP request of its own. With an
// older node or a buffering proxy the stream never opens.
const (
	streamAfter = 16
	// streamAgain is how many further calls use single requests before the client retries a stream that failed to open.
	streamAgain = 256
	// streamedBytes bounds a message in a client's stream: a large one would hold up those behind it.
	streamedBytes = 64 << 10
)

// errNotTaken means that a message could not be sent over the stream, and certainly did not run. It can be sent as an
// HTTP request of its own.
var errNotTaken = errors.New("the stream did not take the message")

// endpoint is the streaming state for one node.
type endpoint struct {
	// mu guards the fields below.
	mu sync.Mutex
	// heard is when the node last answered a call sent as an HTTP request of its own. run counts such calls in quick
	// succession; a stream is opened when it reaches streamAfter.
	heard  time.Time
	run    int
	stream *clientStream // the newest stream to the node; nil until one is opened
}

func (c *Client) endpoint(addr string) *endpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.endpoints[addr] == nil {
		c.endpoints[addr] = &endpoint{}
	}
	return c.endpoints[addr]
}

func (l *endpoint) current() *clientStream {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stream
}

// streams reports whether a call may be sent over a stream. Calls to the management canister may not: they can compile
// a module, which would block the messages behind them.
func (c *Client) streams(call call) bool {
	return !c.cfg.SingleRequests && call.canister != "" && call.name != "" && call.canister != fsm.ManagementCanister &&
		utf8.ValidString(call.canister) && utf8.ValidString(call.name) && len(call.path)+len(call.body) <= streamedBytes
}

// answeredSingly records that a node has answered a call that was sent as its own HTTP request, but could have used a
// stream. After streamAfter such calls in quick succession, it opens a stream to that node.
func (c *Client) answeredSingly(addr string) {
	l := c.endpoint(addr)
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.heard) > wire.QuietTime {
		l.run = min(l.run, 0)
	}
	l.heard = time.Now()
	if l.run++; l.run < streamAfter || l.stream != nil && !l.stream.isRetired() {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &clientStream{cancel: cancel, waiting: map[uint64]chan wire.OutcomeLine{}}
	l.run, l.stream = -streamAgain, s
	go s.run(ctx, c.http, addr, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.run = 0
	})
}

// tryStream sends a call over the node's stream. It returns errNotTaken if the stream is missing or did not accept the
// call. Other errors are *CallError.
func (c *Client) tryStream(ctx context.Context, addr string, call call, out *Response) error {
	s := c.endpoint(addr).current()
	if s == nil || ctx.Err() != nil {
		return errNotTaken
	}
	line := &wire.MessageLine{
		Canister: call.canister,
		Method:   call.name,
		Arg:      call.body,
		Query:    call.reads,
		Session:  call.session,
		Sequence: call.sequence,
		Timeout:  wire.TimeLeft(ctx),
	}
	if caller := callerOf(ctx, c.cfg.Caller); len(caller) > 0 {
		line.Caller = canister.PrincipalText(caller)
	}
	reply, err := s.call(ctx, line)
	if errors.Is(err, errNotTaken) {
		return err
	} else if err != nil {
		return &CallError{
			Outcome: OutcomeUnknown, Address: addr, Reason: "wait for the outcome: " + err.Error(), Err: err,
		}
	}
	c.markResponsive(addr)
	if reply.Response == nil {
		return &CallError{
			Outcome: cmp.Or(reply.Outcome, OutcomeUnknown), Code: reply.Code, Address: addr, Reason: reply.Error,
		}
	}
	*out = *reply.Response
	return nil
}

// clientStream is a client's end of one stream.
type clientStream struct {
	cancel context.CancelFunc // closes the connection
	lastID atomic.Uint64

	// mu guards the fields below.
	mu      sync.Mutex
	lines   *connbuffer.Buffer // nil until the stream is open
	waiting map[uint64]chan wire.OutcomeLine
	// retired is set once the stream accepts no more messages. It is then closed as soon as no call is waiting for a
	// response.
	retired bool
	// ended is set before the channels in waiting are closed.
	ended error
}

// run opens the stream and reads it to its end.
func (s *clientStream) run(ctx context.Context, client *http.Client, addr string, opened func()) {
	quiet := time.AfterFunc(wire.HeadTimeout, s.retire)
	defer quiet.Stop()
	defer s.retire()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+wire.StreamPath, nil)
	if err != nil {
		return
	}
	lines, outcomes, err := wire.OpenStream(client, request)
	if err != nil {
		return
	}
	defer outcomes.Close()
	opened()
	s.mu.Lock()
	s.lines = lines
	s.mu.Unlock()
	err = s.receive(wire.ScanLines(outcomes, wire.MaxAnswerBytes), quiet)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.retired, s.ended = true, err
	for id, done := range s.waiting {
		close(done)
		delete(s.waiting, id)
	}
}

// receive reads outcomes from the stream until it ends, and passes each to the call that waits for it. It restarts the
// timer quiet after every line. It returns the error with which the calls that are still waiting must fail.
func (s *clientStream) receive(lines *bufio.Scanner, quiet *time.Timer) error {
	for quiet.Reset(wire.QuietTime); lines.Scan(); quiet.Reset(wire.QuietTime) {
		reply, last, err := wire.DecodeOutcome(lines.Bytes())
		if err != nil {
			return cmp.Or(lines.Err(), fmt.Errorf("an answer is not readable: %w", err))
		}
		if last.End != "" {
			return errNotTaken
		}
		if done := s.forget(reply.ID); done != nil {
			done <- reply
		}
	}
	return cmp.Or(lines.Err(), io.ErrUnexpectedEOF)
}

func (s *clientStream) call(ctx context.Context, line *wire.MessageLine) (wire.OutcomeLine, error) {
	line.ID = s.lastID.Add(1)
	done := make(chan wire.OutcomeLine, 1)
	var buffer [wire.UsualLineBytes]byte
	if !s.send(line.ID, line.AppendJSON(buffer[:0]), done) {
		return wire.OutcomeLine{}, errNotTaken
	}
	select {
	case reply, answered := <-done:
		if !answered {
			return reply, s.ended
		}
		return reply, nil
	case <-ctx.Done():
		s.forget(line.ID)
		return wire.OutcomeLine{}, context.Cause(ctx)
	}
}

func (s *clientStream) send(id uint64, line []byte, done chan wire.OutcomeLine) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lines == nil || s.retired || len(s.waiting) >= wire.StreamWindow || !s.lines.Offer(line) {
		return false
	}
	s.waiting[id] = done
	return true
}

// forget removes and returns the channel of a waiting call, or nil if the call was canceled.
func (s *clientStream) forget(id uint64) chan wire.OutcomeLine {
	s.mu.Lock()
	defer s.mu.Unlock()
	done := s.waiting[id]
	if delete(s.waiting, id); s.retired && len(s.waiting) == 0 {
		s.cancel()
	}
	return done
}

func (s *clientStream) retire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.retired = true; len(s.waiting) == 0 {
		s.cancel()
	}
}

func (s *clientStream) isRetired() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.retired
}
