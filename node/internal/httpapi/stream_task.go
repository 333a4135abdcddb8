package httpapi

import (
	"bytes"
	"context"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// task is a message of a stream, with the reservations that it holds until its outcome is written.
type task struct {
	ctx   *ctxwait.Lazy
	line  *wire.MessageLine
	size  int
	share *replyShare
}

func (st *stream) enqueue(ctx context.Context, rep Replica, msg fsm.Message) (Ticket, error) {
	if err := admit(ctx, rep, &msg); err != nil {
		return nil, err
	}
	if err := st.precompile(ctx, rep, &msg); err != nil {
		return nil, err
	}
	return rep.Enqueue(msg)
}

// update waits for an update's round. If the update is pending then, a new goroutine waits for its result.
func (st *stream) update(t *task, ticket Ticket) {
	finish := func() {
		a, err := ticket.Wait(t.ctx)
		st.finishUpdate(t, a, err)
	}
	if !ticket.EndsPending(t.ctx) {
		finish()
		return
	}
	t.share.release() // the canister may be waiting for a later line of this stream
	st.workers.group.Go(finish)
}

// finishUpdate is like finish, but leaves the waiting for a slow client to a new goroutine. The updates behind this one
// must have their replies counted, and be withdrawn at their deadlines, even while the client reads nothing.
func (st *stream) finishUpdate(t *task, a wire.Answer, err error) {
	t.share.settle(replyBytes(&a), a.Fuel > 0)
	if isLarge(&a) {
		st.answerLater(t, a, err)
		return
	}
	var buffer [wire.UsualLineBytes]byte
	text := st.appendOutcome(buffer[:0], t.line, a, err)
	if st.out.Offer(text) {
		st.free(t)
		return
	}
	held := bytes.Clone(text)
	st.workers.group.Go(func() {
		_, _ = st.out.Write(held) // the client may have disconnected
		st.free(t)
	})
}

func (st *stream) answerLater(t *task, a wire.Answer, err error) {
	st.workers.group.Go(func() {
		st.answer(t.line, a, err)
		st.free(t)
	})
}

// query runs a query after wait, which is from Replica.BeginLinearizable, has succeeded.
func (st *stream) query(t *task, rep Replica, q fsm.Query, wait func(context.Context) error) {
	var a wire.Answer
	err := wait(t.ctx)
	if err == nil {
		st.reading <- struct{}{}
		defer func() { <-st.reading }()
		if a, err = st.read(t.ctx, rep, q, wire.ConsistencyLinearizable); err != nil {
			err = wire.Refused(err)
		}
	}
	st.finish(t, a, err)
}

// finish writes a message's outcome and frees its reservations.
func (st *stream) finish(t *task, a wire.Answer, err error) {
	t.share.settle(replyBytes(&a), a.Fuel > 0)
	st.answer(t.line, a, err)
	st.free(t)
}

// free frees the reservations of a message whose outcome is written.
func (st *stream) free(t *task) {
	t.ctx.Release()
	t.share.release()
	st.release(t.size)
	<-st.window
}

func replyBytes(a *wire.Answer) int { return len(a.Reply) + len(a.Text) }

// isLarge reports whether an answer may be encoded only with streamBase.encoding held.
func isLarge(a *wire.Answer) bool { return replyBytes(a) > wire.StreamBuffer }

// answer writes a message's outcome.
func (st *stream) answer(line *wire.MessageLine, a wire.Answer, err error) {
	if isLarge(&a) {
		st.encoding <- struct{}{}
		defer func() { <-st.encoding }()
	}
	var buffer [wire.UsualLineBytes]byte
	_, _ = st.out.Write(st.appendOutcome(buffer[:0], line, a, err)) // the client may have disconnected
}

// appendOutcome appends the line with a message's outcome to text, and counts the message as a request.
func (st *stream) appendOutcome(text []byte, line *wire.MessageLine, a wire.Answer, err error) []byte {
	name, out := "update", wire.OutcomeLine{ID: line.ID, Code: http.StatusOK}
	if line.Query {
		name = queryName
	}
	st.cfg.Metrics.Tracer.Answered(telemetry.MessageID{Session: fsm.SessionID(line.Session), Sequence: line.Sequence},
		a.Round, err)
	if st.count(name, err); err == nil {
		out.Response, out.Called = newResponse(st.cfg.ID, a), a.Mark(line.Canister) == wire.CalledNow
	} else {
		out.Code, err = explain(err)
		out.Error, out.Outcome = hostlimit.Explain(err).Error(), wire.OutcomeOf(err)
	}
	return out.AppendJSON(text)
}
