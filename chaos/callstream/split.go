package callstream

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/node/callline"
)

// Headers of single requests and their responses.
const (
	headerSession  = "Lockstep-Session"
	headerSequence = "Lockstep-Sequence"
	headerIdentity = "Lockstep-Identity"
	headerTimeout  = "Lockstep-Timeout"
	headerCalled   = "Lockstep-Called"
	// headerLine names the client's stream that a request is a line of.
	headerLine = "Lockstep-Line"
)

// IsLine reports whether Split has made a request of a line.
func IsLine(r *http.Request) bool { return r.Header.Get(headerLine) != "" }

// Sender is the method of an http.RoundTripper.
type Sender func(*http.Request) (*http.Response, error)

// RoundTrip implements http.RoundTripper.
func (send Sender) RoundTrip(r *http.Request) (*http.Response, error) { return send(r) }

// Split answers the request for a stream. It first sends an empty stream, so that a replica decides whether to open
// one, and then each line as a request. The stream breaks when life ends. The contexts of a broken stream's requests
// have the cause simhttp.ErrReset.
func Split(life context.Context, stream *http.Request, send Sender) (*http.Response, error) {
	// A server does not notice that a client has left before it has read the body.
	opening, cancel := context.WithTimeout(stream.Context(), openTimeout)
	defer cancel()
	empty := stream.Clone(opening)
	empty.Body = http.NoBody
	empty.ContentLength = 0
	empty.TransferEncoding = nil
	response, err := send(empty)

	lines := stream.Body
	if lines == nil {
		lines = http.NoBody
	}
	if err != nil || !callline.IsOpened(response) {
		_ = lines.Close() // nothing has been read
		return response, err
	}
	_ = response.Body.Close() // it is empty

	outcomes, out := io.Pipe()
	s := &splitter{empty: empty, send: send, number: strconv.FormatUint(streams.Add(1), 10),
		outcomes: make(chan []byte)}
	s.ctx, s.reset = context.WithCancelCause(stream.Context())
	stop := context.AfterFunc(life, func() { s.reset(simhttp.ErrReset) })
	context.AfterFunc(s.ctx, func() {
		stop()
		out.CloseWithError(simhttp.ErrReset)
		_ = lines.Close() // that ends a blocked Read
	})
	go s.readLines(lines)
	go s.writeOutcomes(out)

	response.Header.Del("Content-Length")
	response.ContentLength = -1
	response.Body = splitBody{Reader: outcomes, splitter: s}
	return response, nil
}

// streams counts the calls of Split.
var streams atomic.Uint64

// splitter is one stream of a client.
type splitter struct {
	empty *http.Request
	send  Sender
	// number is the value of headerLine.
	number string
	// ctx ends with the stream. reset breaks it.
	ctx   context.Context
	reset context.CancelCauseFunc
	// outcomes has the lines for the client, for the one writer of the response's io.Pipe. Concurrent writers would
	// wait for its mutex, which stops virtual time.
	outcomes chan []byte
	running  callline.Running
}

type splitBody struct {
	io.Reader
	splitter *splitter
}

func (b splitBody) Close() error {
	b.splitter.reset(simhttp.ErrReset)
	return nil
}

func (s *splitter) writeOutcomes(out *io.PipeWriter) {
	for line := range s.outcomes {
		_, _ = out.Write(line) // it fails at once if the stream has broken
	}
	if s.ctx.Err() == nil {
		_ = out.Close()
	}
}

// readLines runs the client's calls, and closes s.outcomes after the last.
func (s *splitter) readLines(body io.Reader) {
	defer close(s.outcomes)
	var calls sync.WaitGroup
	var invalid error
	lines := callline.NewScanner(body, callline.MaxLineBytes)
	for invalid == nil && lines.Scan() {
		invalid = s.take(lines.Bytes(), &calls)
	}
	if lines.Err() != nil {
		s.reset(simhttp.ErrReset)
	}

	calls.Wait()
	if invalid != nil && s.ctx.Err() == nil { // after a break, calls without an outcome may have run
		line, _ := json.Marshal(map[string]string{"end": invalid.Error()}) // strings can be encoded
		s.outcomes <- append(line, '\n')
	}
}

// take starts or cancels the call of a line. An error ends the stream.
func (s *splitter) take(line []byte, calls *sync.WaitGroup) error {
	call, err := callline.ParseCall(line)
	if err != nil {
		return err
	}
	request, err := s.requestOf(&call)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(s.ctx)
	isNew, err := s.running.Take(&call, cancel)
	if !isNew {
		cancel()
		return err
	}

	calls.Go(func() {
		defer cancel()
		s.run(call.ID, request.WithContext(ctx))
	})
	return nil
}

func (s *splitter) requestOf(call *callline.Call) (_ *http.Request, err error) {
	r := s.empty.Clone(s.ctx)
	if r.URL, err = r.URL.Parse(callline.Prefix + call.Target); err != nil {
		return nil, err
	}
	r.Body = io.NopCloser(bytes.NewReader(call.Args))
	r.ContentLength = int64(len(call.Args))

	r.Header.Set(headerLine, s.number)
	if call.Session != 0 || call.Sequence != 0 {
		r.Header.Set(headerSession, strconv.FormatUint(call.Session, 10))
		r.Header.Set(headerSequence, strconv.FormatUint(call.Sequence, 10))
	}
	if call.Identity != "" {
		r.Header.Set(headerIdentity, call.Identity)
	}
	return r, nil
}

// run sends the request of a line, and passes its outcome on.
func (s *splitter) run(id uint64, r *http.Request) {
	outcome, err := outcomeOf(s.send(r))
	dial, isNetError := errors.AsType[*net.OpError](err)
	switch {
	case err == nil:
	case isNetError && dial.Op == "dial":
		outcome = notTaken(err.Error())
	case r.Context().Err() != nil:
		outcome = failure(http.StatusGatewayTimeout, "unknown", "the client has given up")
	default:
		s.reset(simhttp.ErrReset)
	}

	s.running.End(id)
	if s.ctx.Err() == nil {
		outcome.ID = id
		s.outcomes <- outcome.Append(nil)
	}
}

func outcomeOf(r *http.Response, err error) (callline.Outcome, error) {
	if err != nil {
		return callline.Outcome{}, err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	return callline.Outcome{Status: r.StatusCode, Called: r.Header.Get(headerCalled), Body: body}, err
}

func notTaken(why string) callline.Outcome { return failure(callline.NotTaken, "refused", why) }

func failure(status int, outcome, why string) callline.Outcome {
	text, _ := json.Marshal(why) // a string can be encoded
	return callline.Outcome{Status: status, Body: fmt.Appendf(nil, `{"error":%s,"outcome":"%s"}`, text, outcome)}
}
