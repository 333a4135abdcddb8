package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Below /v2/json, the module converts arguments and results, with encoding/json and the program's own types. The server
// passes the text on, so nothing that it does depends on the version of the program that will run the call.

// runUpdate runs an update, of a single request or of a stream.
func (s *Server) runUpdate(ctx context.Context, rep Replica, msg fsm.Message, o callOptions) (jsonAnswer, error) {
	q := fsm.Query{Canister: msg.Canister, Method: msg.Method, Arg: msg.Arg}
	call, invalid := s.checkCall(rep.Machine(), q, o)

	// Only a refusal needs the newest state. A new leader may not have applied an acknowledged upgrade yet.
	if invalid != nil {
		if err := rep.WaitLinearizable(ctx); err != nil {
			return jsonAnswer{}, wire.Refused(err)
		}
		call, invalid = s.checkCall(rep.Machine(), q, o)
	}

	a, err := submitCall(ctx, rep, msg, call, invalid)
	if err != nil {
		return jsonAnswer{}, err
	}
	rep.HintWatches(msg.Canister, call.arg)
	r := goResult{Answer: a, canister: msg.Canister, invalid: invalid}
	s.blameArgument(ctx, rep, call, &r)
	return answerOf(r), nil
}

// runQuery runs a query, of a single request or of a stream, once the local state has the given consistency.
func (s *Server) runQuery(
	ctx context.Context, rep Replica, q fsm.Query, o callOptions, consistency string,
) (jsonAnswer, error) {
	call, err := s.checkCall(rep.Machine(), q, o)
	if err != nil {
		return jsonAnswer{}, err
	}
	a, err := s.readCall(ctx, rep, q, call, consistency)
	if err != nil {
		return jsonAnswer{}, err
	}
	r := goResult{Answer: a, canister: q.Canister}
	s.blameArgument(ctx, rep, call, &r)
	return answerOf(r), nil
}

// checkCall checks the call that q describes against the local state. The error is a *wire.StatusError.
func (s *Server) checkCall(m Machine, q fsm.Query, o callOptions) (goCall, error) {
	p, err := s.programs.lookup(m, q.Canister)
	if err != nil {
		return goCall{}, err
	}
	if !metadata.TakesJSON(p.did) {
		return goCall{}, olderModule(q.Canister)
	}
	call, err := p.newCall(q.Method)
	if err != nil {
		return goCall{}, err
	}

	var isEntry bool
	if call.arg, isEntry, err = candidjson.ForModule(p.Description, call.method, q.Arg); err != nil {
		return goCall{}, wire.BadRequest("%s: %w", q.Method, err)
	}

	if o.invalid != nil {
		return goCall{}, o.invalid
	}
	limits := m.Limits()
	if o.wantsErrorValues { // they must not change the outcome, not even that of a retry
		o.suffix = codec.ErrorValuesSuffix(min(limits.SessionReplyBytes, limits.Canister.ReplyBytes)) + o.suffix
	}
	if o.suffix != "" {
		call.arg = slices.Concat(call.arg, []byte(o.suffix))
	}

	switch limit := limits.ArgBytes; {
	case uint64(len(call.arg)) <= limit:
		return call, nil
	case isEntry:
		return goCall{}, entryTooLarge(limit)
	default:
		return goCall{}, argumentsTooLarge(limit)
	}
}

// callOptions are the parameters of a call's URL.
type callOptions struct {
	suffix           string // see argumentSuffix
	wantsErrorValues bool
	invalid          error
}

func optionsOf(values url.Values) (o callOptions) {
	o.suffix, o.invalid = argumentSuffix(values)
	o.wantsErrorValues = values.Has("error_as")
	return o
}

// argumentSuffix returns the white space that passes a request's options on to the module.
func argumentSuffix(options url.Values) (suffix string, _ error) {
	if options.Has("exact") {
		results, err := strconv.ParseUint(options.Get("exact"), 10, 8)
		if err != nil {
			return "", wire.BadRequest("exact is %.100q, must be the method's number of results, or 0 for any",
				options.Get("exact"))
		}
		suffix = codec.ExactSuffix(int(results))
	}

	switch option := options.Get("errors"); option {
	case "":
	case "names":
		suffix += codec.SentinelsSuffix
	default:
		return "", wire.BadRequest("errors is %.100q, must be names", option)
	}
	return suffix, nil
}

func olderModule(name string) error {
	return &wire.StatusError{Code: http.StatusConflict, Err: fmt.Errorf("the module of %q was built by an earlier "+
		"release, and takes no calls below /v2/json: build it again, and upgrade the program to the new module. "+
		"If the program cannot be upgraded, reinstall it", name)}
}

// notCandid is the text with which the module of an earlier release rejects JSON.
const notCandid = "invalid argument: not Candid: it does not begin with DIDL"

// answerOf returns the response to a call, with the result or the error in its reply.
func answerOf(r goResult) jsonAnswer {
	if r.isRejection() && r.Text == notCandid { // such a module came between the check and the call
		r.invalid = olderModule(r.canister)
	}
	j, hasReply := r.json()
	if !hasReply {
		return j
	}

	switch reply, ok := codec.ParseJSONReply(r.Reply); {
	case !ok && r.Duplicate:
		j.lose("its first attempt was not made below /v2/json, so its result has another form")
	case !ok:
		j.lose("the program was replaced by one that does not answer in JSON")
	case reply.Failed:
		j.fail(http.StatusUnprocessableEntity, outcomeError, string(reply.Text))
		j.ErrorIs = reply.Sentinels
		if json.Valid(reply.Values) {
			j.ErrorAs = reply.Values
		}
	default:
		j.Result = reply.Text
	}
	return j
}
