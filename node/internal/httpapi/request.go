package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// hasModule reports whether messages of this kind carry a module.
func hasModule(kind fsm.Kind) bool {
	return kind == fsm.KindInstall || kind == fsm.KindUpgrade || kind == fsm.KindReinstall
}

var errSequenceAlone = wire.BadRequest("%s is set without %s", wire.HeaderSequence, wire.HeaderSession)

func parseMessage(r *http.Request, kind fsm.Kind, body []byte) (fsm.Message, error) {
	msg := fsm.Message{Kind: kind, Canister: r.PathValue("canister"), Method: r.PathValue("method")}
	var err error
	if msg.Caller, err = headerPrincipal(r); err != nil {
		return msg, err
	}
	session, err := headerNumber(r, wire.HeaderSession)
	sequence, sequenceErr := headerNumber(r, wire.HeaderSequence)
	if err := errors.Join(err, sequenceErr); err != nil {
		return msg, err
	}
	msg.Session, msg.Sequence = fsm.SessionID(session), sequence
	if session == 0 && sequence != 0 {
		return msg, errSequenceAlone
	}
	switch {
	case hasModule(kind):
		msg.Module, msg.Arg = body, argument(r)
		if msg.Extra, err = parseVariables(r); err != nil {
			return msg, err
		}
	case kind == fsm.KindLimits:
		if msg.Arg, err = plainLimits(body); err != nil {
			return msg, err
		}
	case kind == fsm.KindUpdate:
		msg.Arg = body
	}
	if fromPage(r) {
		msg.Extra = &fsm.MessageExtra{FromPage: true}
	}
	if kind == fsm.KindUpgrade {
		if err := parseUpgrade(r, &msg); err != nil {
			return msg, err
		}
	}
	if err := msg.Validate(); err != nil {
		return msg, wire.BadRequest("%w", err)
	}
	return msg, nil
}

// parseVariables reads each ?env=NAME=VALUE. It returns nil if there is none.
func parseVariables(r *http.Request) (*fsm.MessageExtra, error) {
	var variables []fsm.Variable
	for _, text := range r.URL.Query()["env"] {
		name, value, found := strings.Cut(text, "=")
		if !found {
			return nil, wire.BadRequest("env is %.100q, must be NAME=VALUE", text)
		}
		variables = append(variables, fsm.Variable{Name: name, Value: value})
	}
	if variables == nil {
		return nil, nil
	}
	return &fsm.MessageExtra{Variables: variables}, nil
}

// parseUpgrade reads ?mode=guarded-upgrade, ?skip_pre_upgrade=true and ?wasm_memory=keep or replace, and validates
// ?accept.
func parseUpgrade(r *http.Request, msg *fsm.Message) error {
	values := r.URL.Query()
	if values.Get("mode") == wire.ModeGuardedUpgrade {
		preflight.SetGuard(msg, nil) // the leader lists the invariants
	}
	if accepted, err := acceptedRisks(r); err != nil {
		return err
	} else if preflight.IsGuarded(msg) && slices.Contains(accepted, preflight.BrokenInvariants) {
		return wire.BadRequest("accept=%s needs mode=upgrade", preflight.BrokenInvariants)
	}
	if text := values.Get("skip_pre_upgrade"); text != "" {
		var err error
		if msg.SkipPreUpgrade, err = strconv.ParseBool(text); err != nil {
			return wire.BadRequest("skip_pre_upgrade is %q, must be true or false", text)
		}
	}
	var err error
	if msg.Memory, err = canister.ParseMemoryPersistence(values.Get("wasm_memory")); err != nil {
		return wire.BadRequest("wasm_memory: %w", err)
	}
	return nil
}

// headerPrincipal returns the caller that the request claims, or nil.
func headerPrincipal(r *http.Request) ([]byte, error) {
	text := r.Header.Get(wire.HeaderCaller)
	if text == "" {
		return nil, nil
	}
	caller, err := fsm.ParseCaller(text)
	if err != nil {
		return nil, wire.BadRequest("header %s: %w", wire.HeaderCaller, err)
	}
	return caller, nil
}

func headerNumber(r *http.Request, name string) (uint64, error) {
	text := r.Header.Get(name)
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, wire.BadRequest("header %s is %q, must be a number", name, text)
	}
	return n, nil
}

// argument returns a call's argument from the URL parameter arg, or else from the header wire.HeaderArg.
func argument(r *http.Request) []byte {
	if arg := r.URL.Query().Get("arg"); arg != "" {
		return []byte(arg)
	}
	return []byte(r.Header.Get(wire.HeaderArg))
}

const (
	// stallTimeout bounds one read or write of a body.
	stallTimeout = 10 * time.Second
	// InitialBodyBytes is the initial size of a body's buffer.
	InitialBodyBytes = 4 << 10
)

// upload is a request body being read into memory. It counts against Config.QueueBytes with the size of its buffer, not
// with the length that the client announced.
type upload struct {
	server *Server
	data   []byte
}

// body reads a request body within limit. The body counts against Config.QueueBytes until the caller calls release.
func (s *Server) body(
	w http.ResponseWriter, r *http.Request, limit bodyLimit,
) (data []byte, release func(), err error) {
	if err := plainBody(r); err != nil {
		return nil, nil, err
	}
	if err := limit.check(r.ContentLength); err != nil {
		return nil, nil, err
	}
	u := &upload{server: s}
	if err := u.receive(w, r, limit); err != nil {
		u.release()
		return nil, nil, bodyError(err)
	}
	return u.data, u.release, nil
}

// plainBody returns an error with status 415 if the request's body has a Content-Encoding, such as gzip.
func plainBody(r *http.Request) error {
	if e := r.Header.Get("Content-Encoding"); e != "" && e != "identity" {
		return &wire.StatusError{
			Code: http.StatusUnsupportedMediaType,
			Err:  fmt.Errorf("the body has the Content-Encoding %q: send it as it is", e),
		}
	}
	return nil
}

// BytesHeld returns the size of the request bodies in memory.
func (s *Server) BytesHeld() int64 { return s.held.Load() }

// Hold charges bytes to the budget for request bodies, Config.QueueBytes. It fails with status 429 if they do not fit.
func (s *Server) Hold(bytes int) error {
	if held := s.held.Add(int64(bytes)); held > int64(s.cfg.QueueBytes) {
		return &wire.StatusError{
			Code: http.StatusTooManyRequests,
			Err:  fmt.Errorf("%w: requests of %d bytes are being read", wire.ErrBusy, s.held.Add(-int64(bytes))),
		}
	}
	return nil
}

// Free undoes Hold: it returns bytes to the budget for request bodies.
func (s *Server) Free(bytes int) { s.held.Add(-int64(bytes)) }

// receive reads the whole body before the request's deadline. Each read is also bounded by stallTimeout.
func (u *upload) receive(w http.ResponseWriter, r *http.Request, limit bodyLimit) error {
	connection := http.NewResponseController(w)
	for {
		most := int(limit.bytes) + 1 // one spare byte to detect EOF
		if r.ContentLength >= 0 {
			most = int(r.ContentLength) + 1
		}
		if err := u.grow(most); err != nil {
			return err
		}
		deadline := time.Now().Add(stallTimeout)
		if end, set := r.Context().Deadline(); set && end.Before(deadline) {
			deadline = end
		}
		if r.ContentLength != 0 {
			_ = connection.SetReadDeadline(deadline)
		}
		n, err := r.Body.Read(u.data[len(u.data):cap(u.data)])
		u.data = u.data[:len(u.data)+n]
		if !limit.allows(int64(len(u.data))) {
			w.Header().Set("Connection", "close") // or net/http would read on before it responds
			return &wire.StatusError{
				Code: http.StatusRequestEntityTooLarge,
				Err:  fmt.Errorf("body has more than %d bytes, which is what is allowed", limit.bytes),
			}
		}
		if errors.Is(err, io.EOF) {
			_ = connection.SetReadDeadline(time.Time{})
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// grow doubles the body's buffer if it is full, but not beyond the given size. It fails if the added bytes do not fit
// into the budget for request bodies.
func (u *upload) grow(most int) error {
	have := cap(u.data)
	if len(u.data) < have {
		return nil
	}
	room := min(max(2*have, InitialBodyBytes), most)
	if err := u.server.Hold(room - have); err != nil {
		return err
	}
	u.data = append(make([]byte, 0, room), u.data...)
	return nil
}

func (u *upload) release() { u.server.Free(cap(u.data)) }

// bodyError adds an HTTP status to an error from reading a body.
func bodyError(err error) error {
	var public *wire.StatusError
	switch {
	case errors.As(err, &public):
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return &wire.StatusError{
			Code: http.StatusRequestTimeout,
			Err: fmt.Errorf("the body did not come in time: no byte for %v, or not all within the request's time: "+
				"send it again", stallTimeout),
		}
	}
	return &wire.StatusError{Code: http.StatusBadRequest, Err: fmt.Errorf("read body: %w", err)}
}

// plainLimits expands units, as in MemoryBytes=1GiB, since the state machine accepts only plain numbers. It leaves
// invalid values for the state machine to refuse.
func plainLimits(changes []byte) ([]byte, error) {
	text, err := textfile.Decode(changes)
	if err != nil {
		return nil, wire.BadRequest("limits: %w", err)
	}
	return []byte(fsm.ExpandUnits(string(text))), nil
}

// timed sets each request's deadline from the header Lockstep-Timeout, or else from Config.RequestTimeout. A stream
// gets no deadline.
func (s *Server) timed(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isStream(r) { // each line has its own timeout
			next.ServeHTTP(w, r)
			return
		}
		limit, err := requestTime(r, s.cfg.RequestTimeout)
		if err != nil {
			s.failCall(w, err)
			return
		}
		start := time.Now()
		ctx, cancel := context.WithDeadline(r.Context(), start.Add(limit))
		defer cancel()
		connection := http.NewResponseController(w)
		if r.ContentLength != 0 {
			_ = connection.SetReadDeadline(start.Add(stallTimeout)) // not every ResponseWriter has deadlines
		}
		_ = connection.SetWriteDeadline(start.Add(2*limit + wire.HeadTimeout))
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

func requestTime(r *http.Request, usual time.Duration) (time.Duration, error) {
	return wire.ParseTimeout("header "+wire.HeaderTimeout, r.Header.Get(wire.HeaderTimeout), usual)
}
