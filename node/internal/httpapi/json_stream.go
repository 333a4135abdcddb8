package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/callline"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const (
	// maxTargets bounds callStream.targets, in bytes of their texts.
	maxTargets = 64 << 10
	// callQueries is streamQueries for a stream of calls. It is higher, since a slow call should hold up no other.
	callQueries = 16
)

// callStream is one request to /v2/json/stream on the leader. Each line gets the checks and the response of a single
// request. Unlike messages, calls have no order, and each has a worker of its own. So the stream makes none wait for a
// slow one, unless callline.Window are running, or the results of the calls of its kind could take too much memory.
type callStream struct {
	streamBase
	// calls is the parent of the calls' contexts. watchClient makes it end when the request's connection is closed.
	calls       context.Context
	watchClient func()
	running     callline.Running
	window      chan struct{} // semaphore for the calls that workers have

	// reading is a semaphore for the queries that run, or whose results are not in the write buffer yet.
	reading chan struct{}
	// replies bounds the results of updates. They share rounds, so a small fixed number would cost throughput.
	// reserving is a lock that queues the updates that wait for it.
	replies   *replyWindow
	reserving chan struct{}

	// targets caches parsed targets, whose texts have targetBytes. Only the reader uses them.
	targets     map[string]*callTarget
	targetBytes int
}

// callTarget is what the URL of a single request would say. It is immutable.
type callTarget struct {
	canister, method string
	name             string // of the method within the cluster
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

	// isReading is set while a query has a place in callStream.reading. share is nil unless an update has one.
	isReading bool
	share     *replyShare
}

// streamCalls handles POST /v2/json/stream.
func (s *Server) streamCalls(w http.ResponseWriter, r *http.Request) {
	s.serveStream(w, r, func(base streamBase) lineTaker {
		calls, cancel := context.WithCancel(base.ctx)
		return &callStream{
			streamBase:  base,
			calls:       calls,
			watchClient: func() { context.AfterFunc(r.Context(), cancel) },
			window:      make(chan struct{}, callline.Window),
			reading:     make(chan struct{}, callQueries),
			replies:     newReplyWindow(),
			reserving:   make(chan struct{}, 1),
			targets:     map[string]*callTarget{},
		}
	})
}

func (st *callStream) takeAll(client io.Reader) error {
	lines := callline.NewScanner(client, callline.MaxLineBytes)
	for lines.Scan() {
		line, err := callline.ParseCall(lines.Bytes())
		if err != nil {
			return err
		}
		if err := st.take(&streamedCall{Call: line}); err != nil {
			return err
		}
	}

	// A follower that has lost its client may end the body before it disconnects. After a read has timed out, the
	// request's context says nothing about the client.
	if !errors.Is(lines.Err(), errIdle) {
		st.watchClient()
	}
	return lines.Err()
}

// take gives a call to a worker, or cancels one. An error ends the stream.
func (st *callStream) take(c *streamedCall) error {
	ctx, cancel := context.WithTimeout(st.calls, st.defaultTimeout)
	isNew, err := st.running.Take(&c.Call, cancel)
	if !isNew {
		cancel()
		return err
	}

	// Ending the stream would tell the client too, but only after the slowest call.
	if c.replica, err = st.leading(); err != nil {
		cancel()
		st.running.End(c.ID)
		st.writeFailure(c.ID, callline.NotTaken, wire.Refused(err))
		return nil
	}

	// The queries of one read from the connection share a confirmation only if they ask for it before they yield.
	c.callTarget = st.target(c.Target)
	if c.isQuery {
		c.awaitReadIndex = c.replica.BeginLinearizable()
	}

	st.window <- struct{}{}
	st.workers.run(func() {
		answer, err := st.run(ctx, c)
		cancel()
		st.running.End(c.ID)
		st.finish(c, answer, err)
		<-st.window
	})
	return nil
}

// reserve waits until the stream has room for a call's result. A worker waits and not the reader, which must still see
// the lines that cancel calls.
func (st *callStream) reserve(ctx context.Context, c *streamedCall) (err error) {
	if c.isQuery {
		err = ctxwait.Acquire(ctx, st.reading)
		c.isReading = err == nil
	} else if err = ctxwait.Acquire(ctx, st.reserving); err == nil {
		c.share, err = st.replies.reserve(ctx, c.name)
		<-st.reserving
	}

	if err != nil {
		return wire.Refused(fmt.Errorf("wait for the results of the stream's other calls: %w", err))
	}
	return nil
}

// finish writes a call's outcome, and then frees the room of its result.
func (st *callStream) finish(c *streamedCall, answer jsonAnswer, err error) {
	if c.isReading {
		defer func() { <-st.reading }()
	}
	if c.share != nil {
		c.share.settle(answer.size(), err == nil && answer.mark == wire.CalledNow)
		defer c.share.release()
	}
	st.answer(c, answer, err)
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
			return &callTarget{canister: canister, method: method, name: canister + "/" + method,
				isQuery: parts[1] == "query", options: optionsOf(values)}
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
	if err := st.reserve(ctx, c); err != nil {
		return jsonAnswer{}, err
	}
	q := fsm.Query{Canister: c.canister, Method: c.method, Arg: c.Args}
	return st.runQuery(ctx, c.replica, q, c.options, wire.ConsistencyLinearizable)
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
	if err := st.reserve(ctx, c); err != nil {
		return jsonAnswer{}, err
	}
	answer, err := st.runUpdate(ctx, c.replica, msg, c.options)
	id := telemetry.MessageID{Session: msg.Session, Sequence: msg.Sequence}
	tracer.Answered(id, fsm.RoundNumber(answer.Round), err)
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

	if answer.size() > wire.StreamBuffer {
		st.encoding <- struct{}{}
		defer func() { <-st.encoding }()
	}
	body := make([]byte, 0, len(answer.Result)+usualFieldBytes)
	body = answer.appendTail(append(answer.appendHead(body), answer.Result...))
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
