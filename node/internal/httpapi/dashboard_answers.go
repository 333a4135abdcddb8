package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/watch"
)

// A browser has six connections to a host, so the dashboard sends the polls of all its watches in one request. Only its
// script may rely on this route. Each poll has the rights and the limits of a single one.

const (
	// maxLiveQueries bounds the polls of a request, and maxLiveBytes its body.
	maxLiveQueries = 200
	maxLiveBytes   = 256 << 10
	// maxLiveText bounds the text of one answer, and so the results of a request. The page shows less than that.
	maxLiveText = 32 << 10
	// gatherTime is the least time that a request goes on after its first new answer. An update often changes several.
	gatherTime = 50 * time.Millisecond
	// confirmTime is how long a request waits for a new answer. A page that then gets no response knows that a query is
	// slow, and that its answers may be old.
	confirmTime = time.Second

	// outcomeBehind says that the page's answer may be out of date, and that there is no newer one yet.
	outcomeBehind = "behind"
)

// liveQuery is one poll.
type liveQuery struct {
	Program string `json:"program"`
	Method  string `json:"method"`
	Args    string `json:"args"`
	Seen    string `json:"seen"`
	// IsStale asks for a prompt response even if no answer changes, since the page waits to confirm this one.
	IsStale bool `json:"is_stale"`
}

// liveAnswer is the answer to a poll. One without a token ends its watch.
type liveAnswer struct {
	Outcome string `json:"outcome"`
	// Text is the result in JSON, or the error. As a string, it keeps the digits of a large integer from JSON.parse.
	Text string `json:"text"`
	// Bytes is the length of the whole text if Text is only its beginning.
	Bytes int    `json:"bytes,omitempty"`
	Token string `json:"token,omitempty"`
}

// newLiveAnswer copies at most maxLiveText bytes of text, so that the request does not keep the query's result.
func newLiveAnswer[T ~string | ~[]byte](outcome string, text T, token string) *liveAnswer {
	a := &liveAnswer{Outcome: outcome, Token: token}
	if len(text) > maxLiveText {
		a.Bytes = len(text)
		text = text[:maxLiveText]
	}
	a.Text = strings.Clone(string(text)) // the encoder replaces half a character
	return a
}

// liveAnswers handles POST /dashboard/answers. Its body is an array of liveQuery. The response has a liveAnswer for
// each, or null if that is unchanged.
func (s *Server) liveAnswers(w http.ResponseWriter, r *http.Request) {
	r.Header.Del(wire.HeaderCaller)
	rep, err := s.backend.Serving()
	if err != nil {
		s.end(w, watchName, nil, wire.Refused(err))
		return
	}
	body, queries, err := s.readLiveQueries(w, r)
	if err != nil {
		s.end(w, watchName, nil, err)
		return
	}

	isFirst := slices.ContainsFunc(queries, func(q liveQuery) bool { return q.Seen == "" })
	a := admission{isFirst: isFirst, isForwarded: !rep.IsLeader(), further: len(queries) - 1}
	s.admitPoll(w, r, a, body, func() {
		answers, err := s.awaitAny(r.Context(), rep, queries)
		if s.count(watchName, err); err != nil {
			s.failCall(w, err)
			return
		}
		writeJSON(w, http.StatusOK, answers)
	})
}

func (s *Server) readLiveQueries(w http.ResponseWriter, r *http.Request) (body []byte, queries []liveQuery, err error) {
	body, release, err := s.body(w, r, fixedLimit(maxLiveBytes))
	if err != nil {
		return nil, nil, err
	}
	release() // as for a single poll

	if err := json.Unmarshal(body, &queries); err != nil || len(queries) == 0 || len(queries) > maxLiveQueries {
		return nil, nil, wire.BadRequest("want an array of 1 to %d queries", maxLiveQueries)
	}
	return body, queries, nil
}

// awaitAny returns when all polls have ended. After the first new answer or confirmTime, or if one is stale, each ends
// as soon as it is up to date. An error means that the request should be repeated.
func (s *Server) awaitAny(request context.Context, rep Replica, queries []liveQuery) ([]*liveAnswer, error) {
	ctx, fail := context.WithCancelCause(request)
	defer fail(nil)
	settle := make(chan struct{})
	gather := sync.OnceFunc(func() { time.AfterFunc(gatherTime, func() { close(settle) }) })
	defer time.AfterFunc(confirmTime, gather).Stop()

	answers := make([]*liveAnswer, len(queries))
	var polls sync.WaitGroup
	for i, q := range queries {
		if q.IsStale {
			gather()
		}
		polls.Go(func() {
			answer, err := s.awaitLive(ctx, rep, q, settle)
			answers[i] = answer
			if err != nil {
				fail(err)
			} else if answer != nil {
				gather()
			}
		})
	}
	polls.Wait()
	return answers, context.Cause(ctx)
}

// awaitLive serves one poll. It returns nil if the answer is unchanged, and an answer for a refusal that would recur.
func (s *Server) awaitLive(ctx context.Context, rep Replica, q liveQuery, settle <-chan struct{}) (*liveAnswer, error) {
	if len(q.Args) > maxWatchArg {
		return &liveAnswer{Outcome: outcomeRefused, Text: errWatchArg.Error()}, nil
	}

	query := fsm.Query{Canister: q.Program, Method: q.Method, Arg: []byte(q.Args)}
	p := watch.Poll{Query: query, Seen: q.Seen, Wait: defaultWait, Settle: settle}
	answer, err := s.awaitAnswer(ctx, rep, poll{Poll: p})
	if errors.Is(err, watch.ErrBehind) {
		return &liveAnswer{Outcome: outcomeBehind, Token: q.Seen}, nil
	}
	if err != nil {
		code, public := explain(err)
		if code >= http.StatusInternalServerError || code == http.StatusTooManyRequests {
			return nil, err
		}
		return newLiveAnswer(outcomeRefused, public.Error(), ""), nil
	}

	switch {
	case answer.Outcome == outcomeUnchanged:
		return nil, nil
	case answer.Outcome == outcomePanic && answer.Status == fsm.StatusOutOfFuel: // it makes no invariant false
		return newLiveAnswer("out of fuel", *answer.Error, answer.Token), nil
	case answer.Error != nil:
		return newLiveAnswer(answer.Outcome, *answer.Error, answer.Token), nil
	}
	return newLiveAnswer(answer.Outcome, answer.Result, answer.Token), nil
}
