package httpapi

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/replica/callline"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// maxTargets bounds callStream.targets, in bytes of their texts.
const maxTargets = 64 << 10

// callStream is one request to /v2/json/stream on the leader. Each line gets the checks and the response of a single
// request. Unlike messages, calls have no order, and each has a worker of its own: a slow one holds up no other.
type callStream struct {
	streamBase
	window chan struct{} // semaphore for the calls that workers have

	// targets caches parsed targets, whose texts have targetBytes. Only the reader uses them.
	targets     map[string]*callTarget
	targetBytes int

	mu sync.Mutex
	// running has the calls without an outcome, by ID.
	running map[uint64]context.CancelFunc
}

// callTarget is what the URL of a single request would say. It is immutable.
type callTarget struct {
	canister, method string
	isQuery          bool
	options          callOptions
	invalid          error // set if the target is no call
}

// streamedCall is a line that a worker runs.
type streamedCall struct {
	callline.Call
	*callTarget
	replica Replica
	// awaitReadIndex is from Replica.BeginLinearizable. It is nil for an update.
	awaitReadIndex func(context.Context) error
}

// streamCalls handles POST /v2/json/stream.
func (s *Server) streamCalls(w http.ResponseWriter, r *http.Request) {
	s.serveStream(w, r, func(base streamBase) lineTaker {
		return &callStream{streamBase: base, window: make(chan struct{}, callline.Window),
			targets: map[string]*callTarget{}, running: map[uint64]context.CancelFunc{}}
	})
}

func (st *callStream) takeAll(client io.Reader) error {
	lines := callline.NewScanner(client, callline.MaxLineBytes)
	for lines.Scan() {
		line, err := callline.ParseCall(lines.Bytes())
		if err != nil {
			return err
		}

		st.mu.Lock()
		cancel, isRunning := st.running[line.ID]
		st.mu.Unlock()
		switch {
		case line.IsCancel && isRunning:
			cancel()
		case line.IsCancel: // it has crossed the call's outcome
		case isRunning:
			return line.Duplicate()
		default:
			st.take(line)
		}
	}
	return lines.Err()
}

// take gives a call to a worker.
func (st *callStream) take(line callline.Call) {
	st.window <- struct{}{}

	// Ending the stream would tell the client too, but only after the slowest call.
	rep, err := st.leading()
	if err != nil {
		st.writeFailure(line.ID, callline.NotTaken, wire.Refused(err))
		<-st.window
		return
	}

	// The queries of one read from the connection can share a confirmation only if they ask for it before they yield.
	call := &streamedCall{Call: line, callTarget: st.target(line.Target), replica: rep}
	if call.isQuery {
		call.awaitReadIndex = rep.BeginLinearizable()
	}

	ctx, cancel := context.WithTimeout(st.ctx, st.defaultTimeout)
	st.mu.Lock()
	st.running[line.ID] = cancel
	st.mu.Unlock()

	st.workers.run(func() {
		answer, err := st.run(ctx, call)
		cancel()
		st.mu.Lock()
		delete(st.running, call.ID)
		st.mu.Unlock()

		st.answer(call, answer, err)
		<-st.window
	})
}

func (st *callStream) target(text string) *callTarget {
	if t := st.targets[text]; t != nil {
		return t
	}
	if st.targetBytes += len(text); st.targetBytes > maxTargets {
		clear(st.targets)
		st.targetBytes = len(text)
	}
	st.targets[text] = parseTarget(text)
	return st.targets[text]
}

func parseTarget(text string) *callTarget {
	path, query, _ := strings.Cut(text, "?")
	if parts := strings.Split(path, "/"); len(parts) == 3 && (parts[1] == "update" || parts[1] == "query") {
		canister, canisterErr := url.PathUnescape(parts[0])
		method, methodErr := url.PathUnescape(parts[2])
		values, _ := url.ParseQuery(query) // as URL.Query does
		if canisterErr == nil && methodErr == nil {
			return &callTarget{canister: canister, method: method, isQuery: parts[1] == "query", options: optionsOf(values)}
		}
	}
	return &callTarget{invalid: notFound("invalid target %.100q: want NAME/update/METHOD or NAME/query/METHOD", text)}
}

// run does for a line what accept or acceptQuery and their callers do for a single request.
func (st *callStream) run(ctx context.Context, c *streamedCall) (jsonAnswer, error) {
	if c.invalid != nil {
		return jsonAnswer{}, c.invalid
	}
	if err := leaderArgLimit(ctx, c.replica).check(int64(len(c.Args))); err != nil {
		return jsonAnswer{}, err
	}
	if err := st.Hold(len(c.Args)); err != nil {
		return jsonAnswer{}, err
	}
	defer st.Free(len(c.Args))

	if !c.isQuery {
		return st.update(ctx, c)
	}
	if err := c.awaitReadIndex(ctx); err != nil {
		return jsonAnswer{}, err
	}
	q := fsm.Query{Canister: c.canister, Method: c.method, Arg: c.Args}
	return st.readCallV2(ctx, c.replica, q, c.options, wire.ConsistencyLinearizable)
}

func (st *callStream) update(ctx context.Context, c *streamedCall) (jsonAnswer, error) {
	msg := fsm.Message{Kind: fsm.KindUpdate, Canister: c.canister, Method: c.method, Arg: c.Args,
		Session: fsm.SessionID(c.Session), Sequence: c.Sequence}
	if c.Session == 0 && c.Sequence != 0 {
		return jsonAnswer{}, errSequenceAlone
	}
	if err := msg.Validate(); err != nil {
		return jsonAnswer{}, wire.BadRequest("%w", err)
	}

	tracer := st.cfg.Metrics.Tracer
	tracer.Received(&msg, "stream")
	if err := checkIdentity(ctx, c.replica, c.Identity); err != nil {
		return jsonAnswer{}, err
	}
	answer, err := st.submitCallV2(ctx, c.replica, msg, c.options)
	tracer.Answered(telemetry.MessageID{Session: msg.Session, Sequence: msg.Sequence}, fsm.RoundNumber(answer.Round), err)
	return answer, err
}

// answer is endJSON for a line.
func (st *callStream) answer(c *streamedCall, answer jsonAnswer, err error) {
	name := "update"
	if c.isQuery {
		name = queryName
	}
	st.cfg.Metrics.Streamed.Inc()
	if st.count(name, err); err != nil {
		code, err := explain(err)
		st.writeFailure(c.ID, code, err)
		return
	}

	var buffer [wire.UsualLineBytes]byte
	body := answer.appendTail(append(answer.appendHead(buffer[:0]), answer.Result...))
	st.write(callline.Outcome{ID: c.ID, Status: answer.code, Called: string(answer.mark), Body: body})
}

func (st *callStream) writeFailure(id uint64, code int, err error) {
	body, _ := json.Marshal(st.failure(code, err)) // its fields can be encoded
	st.write(callline.Outcome{ID: id, Status: code, Body: body})
}

func (st *callStream) write(o callline.Outcome) {
	var buffer [wire.UsualLineBytes]byte
	_, _ = st.out.Write(o.Append(buffer[:0])) // the client may have disconnected
}
