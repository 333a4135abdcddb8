package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/goprogram/candidjson"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Below /v1/json, the server converts between JSON and Candid, with the program's interface. A conversion takes a
// multiple of its input's memory while it runs, so few large ones run at once. What it keeps afterwards, an argument or
// the index of a reply, counts against Config.QueueBytes.

const (
	// smallConversion is the most bytes of a conversion that shares the limit on concurrent queries.
	smallConversion = 64 << 10
	// largeConversions is the number of others that run at a time.
	largeConversions = 2
)

// convert runs a conversion of so many bytes, once it is its turn.
func (s *Server) convert(ctx context.Context, size int, conversion func()) error {
	turns := s.queries
	if size > smallConversion {
		turns = s.conversions
	}
	if err := ctxwait.Acquire(ctx, turns); err != nil {
		return fmt.Errorf("wait for other calls: %w", err)
	}
	defer func() { <-turns }()

	conversion()
	return nil
}

// submitV1 is the submitJSON of /v1/json.
func (s *Server) submitV1(request *http.Request, rep Replica, msg fsm.Message) (jsonAnswer, error) {
	ctx := request.Context()

	// A new leader may not have applied an acknowledged upgrade yet.
	if err := rep.WaitLinearizable(ctx); err != nil {
		return jsonAnswer{}, wire.Refused(err)
	}

	q := fsm.Query{Canister: msg.Canister, Method: msg.Method, Arg: msg.Arg}
	call, invalid, err := s.newCallV1(ctx, rep.Machine(), q)
	if err != nil {
		return jsonAnswer{}, err
	}
	defer s.Free(cap(call.arg))

	a, err := submitCall(ctx, rep, msg, call, invalid)
	if err != nil {
		return jsonAnswer{}, err
	}
	r := goResult{Answer: a, canister: msg.Canister, invalid: invalid}
	s.blameArgument(ctx, rep, call, &r)
	j, err := s.answerV1(ctx, rep.Machine(), call, r)

	// It is too late to refuse the update. Later requests are refused in its place.
	s.held.Add(int64(j.held))
	return j, err
}

// readV1 is the readJSON of /v1/json.
func (s *Server) readV1(request *http.Request, rep Replica, q fsm.Query, consistency string) (jsonAnswer, error) {
	ctx := request.Context()
	call, invalid, err := s.newCallV1(ctx, rep.Machine(), q)
	switch {
	case err != nil:
		return jsonAnswer{}, err
	case invalid != nil:
		return jsonAnswer{}, invalid
	}
	defer s.Free(cap(call.arg))

	a, err := s.readCall(ctx, rep, q, call, consistency)
	if err != nil {
		return jsonAnswer{}, err
	}
	r := goResult{Answer: a, canister: q.Canister}
	s.blameArgument(ctx, rep, call, &r)
	j, err := s.answerV1(ctx, rep.Machine(), call, r)
	if err != nil {
		return jsonAnswer{}, wire.Refused(err)
	}
	if err := s.Hold(j.held); err != nil {
		return jsonAnswer{}, err
	}
	return j, nil
}

// newCallV1 converts the call that q describes. invalid is the reason if the call does not fit the program, and err is
// set if the server has no time or room for it. The caller must free the capacity of the call's argument.
func (s *Server) newCallV1(ctx context.Context, m Machine, q fsm.Query) (call goCall, invalid, err error) {
	p, invalid := s.programs.lookup(m, q.Canister)
	if invalid == nil {
		call, invalid = p.newCall(q.Method)
	}
	if invalid != nil {
		return goCall{}, invalid, nil
	}

	// encoding/json would replace invalid bytes, and so turn two different keys into one.
	if !utf8.Valid(q.Arg) {
		return goCall{}, wire.BadRequest("invalid JSON: it is not UTF-8"), nil
	}

	text, _, invalid := candidjson.ReadBody(p.Description, call.method, q.Arg)
	if invalid != nil {
		return goCall{}, wire.BadRequest("%s: %w", q.Method, invalid), nil
	}

	limit := int(m.Limits().ArgBytes)
	within := func(maxBytes int) error {
		return s.convert(ctx, max(len(text), maxBytes), func() {
			call.arg, invalid = candidjson.EncodeWithin(string(text), p.Methods[call.method].Args, maxBytes)
		})
	}

	// A short text can stand for a long argument, which shows only in its conversion.
	isSmall := len(text) <= smallConversion && limit > smallConversion
	if isSmall {
		err = within(smallConversion)
	}
	if !isSmall || errors.Is(invalid, candidjson.ErrTooLarge) {
		err = within(limit)
	}

	switch {
	case err != nil:
		return goCall{}, nil, wire.Refused(err)
	case errors.Is(invalid, candidjson.ErrTooLarge):
		return goCall{}, argumentsTooLarge(uint64(limit)), nil
	case invalid != nil:
		return goCall{}, wire.BadRequest("%s: %s", q.Method, textfile.Abridge(invalid.Error(), maxErrorBytes)), nil
	}
	return call, nil, s.Hold(cap(call.arg))
}

// answerV1 converts the result of a call. The caller must charge the answer's field held.
func (s *Server) answerV1(ctx context.Context, m Machine, call goCall, r goResult) (jsonAnswer, error) {
	j, hasReply := r.json()
	if r.isRejection() && call.isProperty() {
		j.fail(http.StatusUnprocessableEntity, outcomeError, r.Text)
	}
	if !hasReply {
		return j, nil
	}

	// An upgrade may have come between the conversion and the call.
	current, _ := s.programs.lookup(m, r.canister)
	err := s.convert(ctx, len(r.Reply), func() {
		reply, err := call.readReply(r.Answer, current)
		if err == nil {
			err = j.setReply(reply)
		}
		if err != nil {
			j.lose("its result cannot be written as JSON")
		}
	})
	return j, err
}

// isProperty reports whether the call is of a property, which rejects the call to report its error. Other methods
// reject only invalid arguments.
func (c *goCall) isProperty() bool {
	m := c.program.Methods[c.method]
	return len(m.Args) == 0 && isQuery(m)
}

// readReply reads the reply to the call. current is the interface after it, or nil.
func (c *goCall) readReply(a wire.Answer, current *goProgram) (*candidjson.Reply, error) {
	if c.program != nil && c.program == current && !a.Duplicate {
		return candidjson.Read(a.Reply, c.program.Methods[c.method].Results)
	}

	// The reply may come from another version of the program, or from another method that had this sequence number.
	// Reading it with the wrong types would silently drop fields.
	names := map[uint32]string{}
	for _, name := range []string{"Ok", "Err", "time.sec", "time.nsec", "time.Duration"} {
		names[candid.Hash(name)] = name
	}
	for _, p := range []*goProgram{c.program, current} {
		if p != nil {
			maps.Copy(names, p.Names())
		}
	}
	return candidjson.ReadAsSent(a.Reply, names)
}

// setReply sets the outcome and the result of a method that has returned.
func (j *jsonAnswer) setReply(reply *candidjson.Reply) error {
	// Only a method with an error result replies with a variant, whose cases are Ok and Err.
	switch name, inner := reply.Case(); {
	case reply.Len() == 0:
		j.Result = []byte("null") // as for a method whose only result is a nil error
		return nil
	case name == "Ok":
		reply = inner
	case name == "Err":
		var quoted bytes.Buffer
		var message string
		_, err := inner.Print(&quoted)
		_ = json.Unmarshal(quoted.Bytes(), &message) // a Go error is a string
		j.fail(http.StatusUnprocessableEntity, outcomeError, message)
		return err
	}

	// The outcome precedes the result, which may be too long to keep.
	named, err := reply.Print(io.Discard)
	if err != nil {
		return err
	}
	j.stream = func(w io.Writer) { _, _ = reply.Print(htmlEscaper{w}) } // only writing can fail now
	j.held = reply.IndexBytes()
	if !named {
		j.lose("the program has changed since: the result has numbers for the fields that it no longer has")
	}
	return nil
}

// htmlEscaper escapes JSON as encoding/json does by default.
type htmlEscaper struct{ w io.Writer }

func (h htmlEscaper) Write(text []byte) (int, error) {
	var escaped bytes.Buffer
	json.HTMLEscape(&escaped, text)
	_, err := escaped.WriteTo(h.w)
	return len(text), err
}
