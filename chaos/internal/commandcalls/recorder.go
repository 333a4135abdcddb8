package commandcalls

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/leaderproxy"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node"
)

// maxBytes bounds a body or a line that is decoded. Replicas accept less.
const maxBytes = 96 << 20

// Recorder records the calls that pass through its middleware.
type Recorder struct {
	// NewOp returns an unused history.Event.Op, and Record adds an event to the history. Both are called concurrently.
	NewOp  func() uint64
	Record func(history.Event)

	mu sync.Mutex
	// accepted holds the signed calls whose result the command has yet to read.
	accepted map[envelope.Hash]*call
}

// call is a call whose Invoked event has been recorded.
type call struct {
	recorder *Recorder
	op       uint64
	class    history.Class
}

func (r *Recorder) begin(e history.Event) *call {
	e.Kind, e.Command, e.Op = history.Invoked, true, r.NewOp()
	r.Record(e)
	return &call{recorder: r, op: e.Op, class: e.Class}
}

func (c *call) end(e history.Event) {
	e.Kind, e.Command, e.Op = history.Returned, true, c.op
	c.recorder.Record(e)
}

// Wrap returns a handler that records the calls to next.
func (r *Recorder) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if l := r.listen(request); l != nil {
			defer l.close() // also if the proxy aborts the response with a panic
			w = &tap{ResponseWriter: w, listener: l}
		}
		next.ServeHTTP(w, request)
	})
}

// listen records the beginning of a request, and returns the listener for its response. It returns nil if the request
// is not recorded.
func (r *Recorder) listen(request *http.Request) listener {
	switch path := request.URL.Path; {
	case strings.HasPrefix(path, "/api/"):
		return r.listenSigned(request)
	case leaderproxy.IsSite(request):
		return nil
	case path == "/v1/messages":
		return r.listenStream(request)
	case strings.HasPrefix(path, jsonPrefix):
		return r.listenJSON(request)
	}
	e, ok := invocation(request, "/v1/canisters/")
	if !ok {
		return nil
	}
	c := r.begin(e)
	return &wholeBody{done: func(code int, body []byte) { c.end(result(c.class, code, body)) }}
}

// invocation returns the Invoked event of a request of the HTTP API, or false if it is no call. prefix precedes the
// canister's name in the path.
func invocation(request *http.Request, prefix string) (e history.Event, ok bool) {
	path, ok := strings.CutPrefix(request.URL.Path, prefix)
	if !ok {
		return e, false
	}
	canister, action, _ := strings.Cut(path, "/")
	action, method, _ := strings.Cut(action, "/")
	values := request.URL.Query()
	arg := []byte(values.Get("arg"))
	if len(arg) == 0 {
		arg = []byte(request.Header.Get("Lockstep-Arg"))
	}
	e = history.Event{Class: history.Update, Text: canister + "." + method,
		Caller: callerText(request.Header.Get("Lockstep-Caller"))}
	switch request.Method + " " + action {
	case "POST update":
		arg = peekBody(request)
	case "POST query", "GET query", "POST watch", "GET watch":
		if body := peekBody(request); len(body) > 0 {
			arg = body
		}
		if e.Class = history.Query; values.Get("consistency") == "stale" {
			e.Class = history.StaleQuery
		}
	case "POST ":
		if e.Text = canister + ":" + fsm.KindInstall.String(); values.Get("mode") != "" {
			e.Text = canister + ":" + strings.TrimPrefix(values.Get("mode"), "guarded-")
		}
	case "POST stop", "POST start":
		e.Text, arg = canister+":"+action, nil
	case "DELETE ":
		e.Text, arg = canister+":"+fsm.KindDelete.String(), nil
	default:
		return e, false
	}
	if e.Data = history.ValueOf(arg); e.Class == history.Update {
		// A replica refuses a request with an invalid number.
		e.Session, _ = strconv.ParseUint(request.Header.Get("Lockstep-Session"), 10, 64)
		e.Sequence, _ = strconv.ParseUint(request.Header.Get("Lockstep-Sequence"), 10, 64)
	}
	return e, true
}

// callerText returns the history.Event.Caller for a caller as a request states it. A replica refuses an invalid one.
func callerText(text string) string {
	principal, err := fsm.ParseCaller(text)
	if err != nil {
		return ""
	}
	return sender.CallerText(principal)
}

// peekBody returns up to maxBytes of a request's body. The next handler reads the same bytes, and the same error.
func peekBody(request *http.Request) []byte {
	body, err := io.ReadAll(io.LimitReader(request.Body, maxBytes))
	rest := io.Reader(request.Body)
	if err != nil {
		rest = failedReader{err}
	}
	request.Body = readCloser{io.MultiReader(bytes.NewReader(body), rest), request.Body}
	return body
}

type readCloser struct {
	io.Reader
	io.Closer
}

type failedReader struct{ err error }

func (f failedReader) Read([]byte) (int, error) { return 0, f.err }

// outcome is the body of a response, or a line of a stream's response.
type outcome struct {
	*node.Response
	Error   string       `json:"error"`
	Outcome node.Outcome `json:"outcome"`
	// The other fields are those of a line. End is set in the last line of a stream that the replica ends.
	ID   uint64 `json:"id"`
	Code int    `json:"code"`
	End  string `json:"end"`
}

// result returns the Returned event for a response of the HTTP API.
func result(class history.Class, code int, body []byte) history.Event {
	var o outcome
	if json.Unmarshal(body, &o) != nil {
		return unknown("the response is incomplete or not readable")
	}
	o.Code = code
	return o.event(class)
}

func (o *outcome) event(class history.Class) history.Event {
	switch {
	case o.Code == http.StatusOK && o.Response != nil:
		return sender.ReturnedEvent(class, o.Response)
	case o.Outcome == node.OutcomeRefused:
		return history.Event{Outcome: history.Refused, Text: o.Error}
	}
	return unknown(o.Error)
}

func unknown(why string) history.Event { return history.Event{Outcome: history.Unknown, Text: why} }
