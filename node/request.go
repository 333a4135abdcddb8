package node

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

// errBad marks a request that is wrong in itself: sending it again is of no use.
var errBad = errors.New("bad request")

func bad(format string, args ...any) error {
	return &errBody{http.StatusBadRequest, fmt.Errorf("%w: %w", errBad, fmt.Errorf(format, args...))}
}

// hasModule reports whether a message of a kind brings a module.
func hasModule(kind fsm.Kind) bool {
	return kind == fsm.KindInstall || kind == fsm.KindUpgrade || kind == fsm.KindReinstall
}

func parseMessage(r *http.Request, kind fsm.Kind, body []byte) (fsm.Message, error) {
	msg := fsm.Message{Kind: kind, Canister: r.PathValue("canister"), Method: r.PathValue("method")}
	var err error
	if msg.Caller, err = headerPrincipal(r); err != nil {
		return msg, err
	}
	session, err := headerNumber(r, headerSession)
	sequence, sequenceErr := headerNumber(r, headerSequence)
	if err := errors.Join(err, sequenceErr); err != nil {
		return msg, err
	}
	msg.Session, msg.Sequence = fsm.SessionID(session), sequence
	if session == 0 && sequence != 0 {
		return msg, bad("%s is set without %s", headerSequence, headerSession)
	}
	switch {
	case hasModule(kind):
		msg.Module, msg.Arg = body, argument(r)
	case kind == fsm.KindLimits:
		if msg.Arg, err = plainLimits(body); err != nil {
			return msg, err
		}
	case kind == fsm.KindUpdate:
		msg.Arg = body
	}
	if kind == fsm.KindUpgrade {
		if err := parseUpgrade(r, &msg); err != nil {
			return msg, err
		}
	}
	if err := msg.Validate(); err != nil {
		return msg, bad("%w", err)
	}
	return msg, nil
}

// parseUpgrade reads ?skip_pre_upgrade=true and ?wasm_memory=keep or replace.
func parseUpgrade(r *http.Request, msg *fsm.Message) error {
	values := r.URL.Query()
	if text := values.Get("skip_pre_upgrade"); text != "" {
		var err error
		if msg.SkipPreUpgrade, err = strconv.ParseBool(text); err != nil {
			return bad("skip_pre_upgrade is %q, must be true or false", text)
		}
	}
	var err error
	if msg.Memory, err = canister.ParseMemoryPersistence(values.Get("wasm_memory")); err != nil {
		return bad("wasm_memory: %w", err)
	}
	return nil
}

// headerPrincipal is the principal that the client says it is; nil where it says nothing.
func headerPrincipal(r *http.Request) ([]byte, error) {
	text := r.Header.Get(headerCaller)
	if text == "" {
		return nil, nil
	}
	caller, err := fsm.ParseCaller(text)
	if err != nil {
		return nil, bad("header %s: %w", headerCaller, err)
	}
	return caller, nil
}

// ParseCaller is fsm.ParseCaller.
//
// Deprecated: use fsm.ParseCaller.
func ParseCaller(text string) ([]byte, error) { return fsm.ParseCaller(text) }

func headerNumber(r *http.Request, name string) (uint64, error) {
	text := r.Header.Get(name)
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, bad("header %s is %q, must be a number", name, text)
	}
	return n, nil
}

// argument is an argument that does not come as the body.
func argument(r *http.Request) []byte {
	if arg := r.URL.Query().Get("arg"); arg != "" {
		return []byte(arg)
	}
	return []byte(r.Header.Get(headerArg))
}

const (
	// stalledAfter is how long the next byte of a request's body is waited for.
	stalledAfter = 10 * time.Second
	// firstRoom is the memory for a body of which nothing has come.
	firstRoom = 4 << 10
)

// errBody marks a request body that could not be taken; code is the HTTP status.
type errBody struct {
	code int
	err  error
}

func (e *errBody) Error() string { return e.err.Error() }

func (e *errBody) Unwrap() error { return e.err }

// upload is a request's body in memory. It takes from the server's budget what it holds, not what its sender announces.
type upload struct {
	server *server
	data   []byte
}

// body reads a request's body of at most limit bytes. release gives its memory back to the budget of the server.
func (s *server) body(w http.ResponseWriter, r *http.Request, limit uint64) (data []byte, release func(), err error) {
	if err := plainBody(r); err != nil {
		return nil, nil, err
	}
	if r.ContentLength > int64(limit) {
		return nil, nil, &errBody{http.StatusRequestEntityTooLarge, fmt.Errorf("body has %d bytes, at most %d are allowed", r.ContentLength, limit)}
	}
	u := &upload{server: s}
	if err := u.receive(w, r, limit); err != nil {
		u.release()
		return nil, nil, bodyError(err, limit)
	}
	return u.data, u.release, nil
}

// plainBody refuses a body that is packed.
func plainBody(r *http.Request) error {
	if e := r.Header.Get("Content-Encoding"); e != "" && e != "identity" {
		return &errBody{http.StatusUnsupportedMediaType, fmt.Errorf("the body has the Content-Encoding %q: send it as it is", e)}
	}
	return nil
}

// BytesHeld returns the size of the request bodies in memory.
func (s *server) BytesHeld() int64 { return s.held.Load() }

// hold takes bytes from the budget for requests in memory.
func (s *server) hold(bytes int) error {
	if held := s.held.Add(int64(bytes)); held > int64(s.cfg.QueueBytes) {
		return &errBody{http.StatusTooManyRequests, fmt.Errorf("%w: requests of %d bytes are being read", errBusy, s.held.Add(-int64(bytes)))}
	}
	return nil
}

// free returns bytes to the budget.
func (s *server) free(bytes int) { s.held.Add(-int64(bytes)) }

// receive reads to the end of the body. Each of its reads has stalledAfter, and all together have the request's time.
func (u *upload) receive(w http.ResponseWriter, r *http.Request, limit uint64) error {
	most := int(limit) + 1 // room for one byte more shows the end
	if r.ContentLength >= 0 {
		most = int(r.ContentLength) + 1
	}
	from, connection := http.MaxBytesReader(w, r.Body, int64(limit)), http.NewResponseController(w)
	for {
		if err := u.grow(most); err != nil {
			return err
		}
		deadline := time.Now().Add(stalledAfter)
		if end, set := r.Context().Deadline(); set && end.Before(deadline) {
			deadline = end
		}
		if r.ContentLength != 0 {
			_ = connection.SetReadDeadline(deadline)
		}
		n, err := from.Read(u.data[len(u.data):cap(u.data)])
		u.data = u.data[:len(u.data)+n]
		if errors.Is(err, io.EOF) {
			_ = connection.SetReadDeadline(time.Time{})
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// grow makes room for more, up to most bytes, where there is none.
func (u *upload) grow(most int) error {
	have := cap(u.data)
	if len(u.data) < have {
		return nil
	}
	room := min(max(2*have, firstRoom), most)
	if err := u.server.hold(room - have); err != nil {
		return err
	}
	u.data = append(make([]byte, 0, room), u.data...)
	return nil
}

func (u *upload) release() { u.server.free(cap(u.data)) }

// bodyError says why a body could not be read.
func bodyError(err error, limit uint64) error {
	var told *errBody
	var long *http.MaxBytesError
	switch {
	case errors.As(err, &told):
		return err
	case errors.As(err, &long):
		return &errBody{http.StatusRequestEntityTooLarge, fmt.Errorf("body has more than %d bytes, which is what is allowed", limit)}
	case errors.Is(err, os.ErrDeadlineExceeded):
		return &errBody{http.StatusRequestTimeout, fmt.Errorf("the body did not come in time: no byte for %v, or not all within the request's time: send it again", stalledAfter)}
	}
	return &errBody{http.StatusBadRequest, fmt.Errorf("read body: %w", err)}
}
