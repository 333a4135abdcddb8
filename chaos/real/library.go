package real

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// libraryClient sends one client's calls through node.Client, as a user's Go program does. That client finds the
// leader, retries and opens streams by itself. All its attempts are one call in the history, so the checks verify the
// outcome that it reports.
type libraryClient struct {
	run     *run
	session *node.Session
	// sequence is the number of the session's newest message.
	sequence uint64
}

// traceEvery is the interval, in sequence numbers, between the messages that are traced.
const traceEvery = 8

// libraryChanges lists the kinds of messages that node.Session can send. 0 is a method call.
var libraryChanges = []fsm.Kind{0, fsm.KindInstall, fsm.KindUpgrade, fsm.KindReinstall, fsm.KindStop, fsm.KindStart,
	fsm.KindDelete}

// canSend reports whether node.Client can send the request. That client assigns sequence numbers itself, so it cannot
// repeat an earlier message.
func (l *libraryClient) canSend(q *request) bool {
	if q.signed != nil {
		return false
	}
	if q.class != history.Update || q.change == fsm.KindOpenSession {
		return true
	}
	return l.session != nil && q.session == l.session.ID() && q.sequence == l.sequence+1 &&
		slices.Contains(libraryChanges, q.change) && len(q.variables) == 0
}

// send is like caller.send. l.takes(q) must be true.
func (l *libraryClient) send(ctx context.Context, q *request) (history.Event, fsm.Status) {
	client, ctx := l.run.caller.library, node.WithCaller(ctx, q.caller)
	var response node.Response
	var err error
	switch {
	case q.change == fsm.KindOpenSession:
		return l.open(ctx)
	case q.class == history.Query:
		response, err = client.Query(ctx, q.canister, q.method, q.arg)
	case q.class == history.StaleQuery:
		response, err = client.QueryStale(ctx, l.run.caller.addresses[q.node-1],
			fsm.Query{Canister: q.canister, Method: q.method, Arg: q.arg})
	case q.change == 0:
		response, err = l.update(ctx, q)
	default:
		l.sequence++
		response, err = l.session.Change(sender.Unchecked(ctx), q.canister, fsm.Message{Kind: q.change, Module: q.arg,
			Arg: q.initial, SkipPreUpgrade: q.upgrade.SkipPreUpgrade, Memory: q.upgrade.Memory})
	}
	if err != nil {
		return sender.FailedEvent(err), 0
	}
	return q.setResponse(&response)
}

// open opens a session. Its event has no index and no root, since node.Client does not report them.
func (l *libraryClient) open(ctx context.Context) (history.Event, fsm.Status) {
	session, err := l.run.caller.library.OpenSession(ctx)
	if err != nil {
		return sender.FailedEvent(err), 0
	}
	l.session, l.sequence = session, 0
	return history.Event{Kind: history.Returned, Outcome: history.OK, Session: session.ID(),
		Round: session.Opened(), Ran: session.Opened(), Text: fsm.StatusReplied.String()}, fsm.StatusReplied
}

// update calls an update method. In a plan with inspections, it traces some of the calls.
func (l *libraryClient) update(ctx context.Context, q *request) (node.Response, error) {
	trace := ""
	if l.sequence++; l.sequence%traceEvery == 2 && l.run.inspector != nil {
		tracing, cancel := context.WithTimeout(ctx, inspectTimeout)
		trace, _, _ = l.session.TraceNext(tracing) // faults may prevent it
		cancel()
	}
	response, err := l.session.Update(ctx, q.canister, q.method, q.arg)
	if err == nil && trace != "" {
		l.checkTrace(ctx, trace, &response)
	}
	return response, err
}

// checkTrace checks that the replica which answered a traced message logged the same round as the response names. A
// missing log line is no error: the replica may have missed the request to trace, or have been restarted.
func (l *libraryClient) checkTrace(ctx context.Context, trace string, response *node.Response) {
	at := slices.IndexFunc(l.run.members, func(m *member) bool { return replicahooks.ReplicaName(m.number) == response.Node })
	if at < 0 || !sender.Ran(response.Status) {
		return
	}
	logs, err := l.run.caller.library.Logs(ctx, l.run.caller.addresses[at], 1, 0)
	if err != nil {
		return
	}
	prefix := "trace " + trace + " answered "
	for _, line := range logs.Lines {
		if logged, found := strings.CutPrefix(line.Text, prefix); found {
			e := history.Event{Kind: history.Inspected, Outcome: history.OK, Node: uint8(at + 1), Text: "trace"}
			if want := fmt.Sprintf("round=%d", response.Round); logged != want {
				e.Outcome, e.Text = history.Refused, fmt.Sprintf("trace: the log has %q, want %s", line.Text, want)
			}
			l.run.record(e)
		}
	}
}
