package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/watch"
)

const (
	// watchName is the metric label of polls.
	watchName = "watch"
	// outcomeUnchanged ends a poll without a new answer.
	outcomeUnchanged = "unchanged"

	defaultWait = 8 * time.Second
	// maxWatchArg bounds a poll's arguments. They do not count against Config.QueueBytes while it waits, or watches
	// could take all of that from the calls.
	maxWatchArg = 16 << 10
)

// briefParameter is how a follower tells the leader that a poll is brief.
const briefParameter = "brief"

var (
	errWatchArg = fmt.Errorf("the arguments of a watch may take at most %d bytes", maxWatchArg)
	errNoPlace  = &wire.StatusError{Code: http.StatusTooManyRequests,
		Err: errors.New("the answer has not changed, and too many watches are waiting here; try again")}
)

// poll is a request for a watch.
type poll struct {
	watch.Poll
	options callOptions
	// isBrief is set for the poll of a running watch that has no place. It gets a new answer at once, or else a refusal
	// that makes its client pause. So the watch goes on, more slowly, without holding a connection.
	isBrief bool
}

// watch handles GET or POST /v2/json/{canister}/watch/{method}.
func (s *Server) watch(w http.ResponseWriter, r *http.Request) {
	r.Header.Del(wire.HeaderCaller)
	rep, err := s.backend.Serving()
	if err != nil {
		s.end(w, watchName, nil, wire.Refused(err))
		return
	}
	p, err := s.readPoll(w, r)
	if err != nil {
		s.end(w, watchName, nil, err)
		return
	}

	a := admission{isFirst: p.Seen == "", isForwarded: !rep.IsLeader()}
	refusal := s.holdPlace(w, r, a, p.Query.Arg, func() { s.servePoll(w, r, rep, p) })
	switch {
	case refusal == nil:
	case a.isFirst:
		s.end(w, watchName, nil, refusal)

	// After a failover, more watches may be running than this node has places for. None of them must end.
	case a.isForwarded:
		r.URL.RawQuery += "&" + briefParameter
		s.forwardRequest(w, r, watchName, p.Query.Arg)
	default:
		p.isBrief = true
		s.servePoll(w, r, rep, p)
	}
}

// servePoll answers a poll on the leader.
func (s *Server) servePoll(w http.ResponseWriter, r *http.Request, rep Replica, p poll) {
	if p.isBrief {
		p.Wait = 0
	}

	answer, err := s.awaitAnswer(r.Context(), rep, p)
	switch {
	case answer.Outcome != outcomeUnchanged:
		s.endJSON(w, watchName, answer, err)
	case p.isBrief:
		s.end(w, watchName, nil, errNoPlace)
	default:
		s.count(watchName, nil)
		writeJSON(w, http.StatusOK, unchanged{Outcome: outcomeUnchanged, Token: p.Seen})
	}
}

// admitPoll is holdPlace for a request that fails if it finds no place.
func (s *Server) admitPoll(w http.ResponseWriter, r *http.Request, a admission, body []byte, serve func()) {
	if refusal := s.holdPlace(w, r, a, body, serve); refusal != nil {
		s.end(w, watchName, nil, refusal)
	}
}

// holdPlace holds the place of a request while it forwards the request's body to the leader, or calls serve. If there
// is no place, it returns the refusal, and leaves the response to the caller.
func (s *Server) holdPlace(w http.ResponseWriter, r *http.Request, a admission, body []byte, serve func()) error {
	if a.isForwarded {
		serve = func() { s.forwardRequest(w, r, watchName, body) }
		a.isForwarded = s.knownLeader() != "" // without a leader, no second connection is opened
	}
	if s.listener != nil && r.Header.Get(wire.HeaderForwarded) == "" { // a follower pools its connections
		a.connection = r.RemoteAddr
	}

	release, err := s.polls.admit(w, a)
	if err != nil {
		return err
	}
	defer func() { release(r.Context().Err() == nil) }()
	serve()
	return nil
}

// unchanged is the response to a poll whose wait has ended. It names no round: under load, the query may not have run
// on the newest.
type unchanged struct {
	Outcome string `json:"outcome"`
	Token   string `json:"token"`
}

func (s *Server) readPoll(w http.ResponseWriter, r *http.Request) (p poll, _ error) {
	arg, release, err := s.body(w, r, fixedLimit(maxWatchArg))
	if err == nil {
		release()
	}
	if len(arg) == 0 {
		arg = argument(r)
	}
	if code, _ := explain(err); code == http.StatusRequestEntityTooLarge || len(arg) > maxWatchArg {
		err = &wire.StatusError{Code: http.StatusRequestEntityTooLarge, Err: errWatchArg}
	}
	if err != nil {
		return p, err
	}

	values := r.URL.Query()
	p.Query = fsm.Query{Canister: r.PathValue("canister"), Method: r.PathValue("method"), Arg: arg}
	p.Seen = values.Get("seen")
	p.isBrief = values.Has(briefParameter)
	p.options = optionsOf(values)
	p.Wait, err = waitOf(values)
	return p, err
}

func waitOf(values url.Values) (time.Duration, error) {
	if c := values.Get("consistency"); c != "" && c != wire.ConsistencyLinearizable {
		return 0, wire.BadRequest("consistency is %.100q, but a watch is always %s", c, wire.ConsistencyLinearizable)
	}
	return wire.ParseTimeout("wait", values.Get("wait"), defaultWait)
}

// awaitAnswer serves a poll on the leader. Only an answer with a token lets the watch go on.
func (s *Server) awaitAnswer(ctx context.Context, rep Replica, p poll) (jsonAnswer, error) {
	if err := rep.WaitLinearizable(ctx); err != nil {
		return jsonAnswer{}, err
	}
	asked := p.Query
	call, err := s.checkCall(rep.Machine(), asked, p.options)
	if err != nil {
		return jsonAnswer{}, err
	}
	if !isQuery(call.program.Methods[call.method]) {
		return jsonAnswer{}, wire.BadRequest("%s is an update: only a query can be watched", asked.Method)
	}

	// The response must arrive within the request's time.
	if end, set := ctx.Deadline(); set {
		left := time.Until(end) * 9 / 10
		p.Wait = min(p.Wait, left)
		p.Deadline = time.Now().Add(left)
	}
	p.Title = asked.Canister + "." + asked.Method
	p.Query.Method = call.method
	p.Query.Arg = call.arg
	a, err := rep.Watch(ctx, p.Poll)
	if err != nil {
		return jsonAnswer{}, wire.Refused(err)
	}
	if a.Token == p.Seen {
		return jsonAnswer{Outcome: outcomeUnchanged}, nil
	}

	// A stopped program may start again. But a deleted program or method ends the watch.
	isRefusal := a.Status == fsm.StatusRefused
	if isRefusal {
		if _, err := s.checkCall(rep.Machine(), asked, p.options); err != nil {
			return jsonAnswer{}, err
		}
	}

	r := goResult{canister: asked.Canister,
		Result: a.Result, Index: a.Index, Time: a.Time, Root: a.Root}
	s.blameArgument(ctx, rep, call, &r)
	answer := answerOf(r)
	if isRefusal || answer.Outcome != outcomeRefused {
		answer.Token = a.Token
	}
	return answer, nil
}
