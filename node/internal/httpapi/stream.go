package httpapi

import (
	"bufio"
	"io"
	"net/http"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// streamQueries limits the queries of one stream that are in progress at a time, to bound the memory for their replies.
// A query counts until its reply is in the write buffer.
const streamQueries = 8

// stream is one request to /v1/messages on the leader. Its updates enter rounds in the order of their lines.
type stream struct {
	streamBase
	// caller comes from the request's header. Each line may override it, and the timeout.
	caller string

	window  chan struct{} // semaphore for the messages that workers have; see wire.StreamWindow
	reading chan struct{} // semaphore for running queries; see streamQueries

	// bytes is the size of the unanswered messages. freed is signaled when it falls.
	bytes atomic.Int64
	freed chan struct{}

	replies *replyWindow
}

func newStream(base streamBase, caller string) *stream {
	return &stream{
		streamBase: base,
		caller:     caller,
		replies:    newReplyWindow(),
		window:     make(chan struct{}, wire.StreamWindow),
		reading:    make(chan struct{}, streamQueries),
		freed:      make(chan struct{}, 1),
	}
}

// messages handles POST /v1/messages.
func (s *Server) messages(w http.ResponseWriter, r *http.Request) {
	s.serveStream(w, r, func(base streamBase) lineTaker { return newStream(base, r.Header.Get(wire.HeaderCaller)) })
}

func (st *stream) takeAll(client io.Reader) error {
	// The decoder alone would read only 4 KiB at a time.
	text := textfile.NewReader(bufio.NewReaderSize(client, wire.StreamBuffer))
	lines := wire.ScanLines(text, wire.MaxLineBytes)
	// Stop at a read error: Scan would still return the last line, which may be cut off.
	for number := uint64(1); lines.Scan() && lines.Err() == nil; number++ {
		rep, err := st.leading()
		if err != nil {
			return err
		}
		line := &wire.MessageLine{ID: number, Caller: st.caller}
		if err = line.Decode(lines.Bytes()); err == nil {
			err = st.take(rep, line)
		}
		if err != nil {
			st.answer(line, wire.Answer{}, err)
		}
	}
	return lines.Err()
}

// take submits the message of one line. If it returns nil, a worker goroutine will write the outcome; otherwise the
// caller must report the error.
func (st *stream) take(rep Replica, line *wire.MessageLine) error {
	argBytes := rep.Machine().Limits().ArgBytes
	if uint64(len(line.Arg)+len(line.Text)) > argBytes {
		// A new leader may not have applied a change of limits yet. If the read fails, the known limit applies.
		newest, _ := leaderLimits(st.ctx, rep)
		argBytes = newest.ArgBytes
	}
	msg, limit, err := line.Message(st.defaultTimeout, argBytes)
	if err != nil {
		return err
	}
	st.cfg.Metrics.Tracer.Received(&msg, "stream")
	size := len(msg.Arg) + len(line.Text) + len(line.Canister) + len(line.Method)
	if err := st.reserve(size); err != nil {
		return err
	}
	share, err := st.replies.reserve(st.ctx, msg.Method)
	if err != nil {
		st.release(size)
		return wire.Refused(err)
	}
	t := &task{line: line, size: size, share: share}
	t.ctx = ctxwait.WithLazyTimeout(st.ctx, limit)
	deadline, _ := t.ctx.Deadline()
	if line.Query {
		q := fsm.Query{Canister: msg.Canister, Method: msg.Method, Arg: msg.Arg, Caller: msg.Caller}
		wait := rep.BeginLinearizable()
		st.window <- struct{}{}
		st.workers.queue(&st.workers.queries, deadline, func() { st.query(t, rep, q, wait) })
		return nil
	}
	ticket, err := st.enqueue(t.ctx, rep, msg)
	st.window <- struct{}{}
	if err != nil {
		st.workers.run(func() { st.finish(t, wire.Answer{}, err) })
		return nil
	}
	st.workers.queue(&st.workers.updates, deadline, func() { st.update(t, ticket) })
	return nil
}

// reserve waits until the stream's unanswered messages are below wire.StreamWindowBytes, and then charges size bytes to
// the stream and to the server's budget for request bodies.
func (st *stream) reserve(size int) error {
	for st.bytes.Load() >= wire.StreamWindowBytes {
		<-st.freed
	}
	err := st.Hold(size)
	if err == nil {
		st.bytes.Add(int64(size))
	}
	return err
}

func (st *stream) release(size int) {
	st.Free(size)
	st.bytes.Add(-int64(size))
	select {
	case st.freed <- struct{}{}:
	default:
	}
}
