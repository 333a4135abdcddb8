package icapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// call runs an update call and returns the body of the HTTP response: a certificate with the call's result or, if the
// call was refused before it entered the log, a rejection. The body is nil if the client must poll for the result.
func (x *exchange) call(ctx context.Context, signer *certifier) ([]byte, error) {
	status, time, err := x.run(ctx)
	if r, rejected := errors.AsType[*reject](err); rejected {
		response := callResponse{reject: r}
		if !x.route.async {
			response.Status = "non_replicated_rejection"
		}
		return envelope.Marshal(response), nil
	}
	if err == nil && !status.Management {
		answer := wire.Answer{Result: status.Result, Duplicate: x.known != nil}
		x.Mark = answer.Mark(canister.PrincipalText(x.Content.Canister))
	}
	if err != nil || x.route.async || status.Result.Status == fsm.StatusPending {
		return nil, err
	}
	certificate := signer.certify(x.id, statusTree(status), time)
	return envelope.Marshal(callResponse{Status: "replied", Certificate: certificate}), nil
}

type callResponse struct {
	Status      string `cbor:"status,omitzero"`
	Certificate []byte `cbor:"certificate,omitzero"`
	*reject
}

// run submits the call, unless the state already has its result. It returns the request's status, and the agent time of
// a state that had this status.
func (x *exchange) run(ctx context.Context) (*fsm.RequestStatus, int64, error) {
	msg, err := x.admit(ctx)
	// Before rejecting the call, catch up and check again: a new leader may not yet have applied the canister's
	// installation, or an earlier run of this request.
	if err != nil {
		if err := x.leader.WaitLinearizable(ctx); err != nil {
			return nil, 0, err
		}
		if msg, err = x.admit(ctx); err != nil {
			return nil, 0, err
		}
	}
	if x.known != nil && (x.route.async || x.known.Result.Status != fsm.StatusPending) {
		return x.known, x.knownAt, nil
	}
	submit := x.leader.Submit
	if x.route.async {
		submit = x.leader.Begin
	}
	a, err := submit(ctx, *msg)
	// The request was accepted earlier and only this resubmission failed, so the outcome is unknown.
	if err != nil && x.known != nil {
		return nil, 0, wire.Unknown(err)
	}
	if err != nil {
		return nil, 0, err
	}
	// The round's time is the agent time unless it is ahead of the clock.
	if a.Status == fsm.StatusRefused || x.anonymousPage() || a.Time > x.leader.RoundTime().UnixNano() {
		return x.recorded(ctx, &a)
	}
	return &fsm.RequestStatus{Request: *msg.Extra.Request, Management: msg.Canister == fsm.ManagementCanister,
		Result: a.Result}, a.Time, nil
}

// recorded returns the status that the state has recorded for a call whose round has ended with the answer a. Only a
// recorded refusal can be certified; any other becomes an HTTP error.
//
// The record also shows whose request ran. If a program's request with the same ID was not applied yet when admit read
// the state, a holds the program's result, which a web page must not see.
func (x *exchange) recorded(ctx context.Context, a *wire.Answer) (*fsm.RequestStatus, int64, error) {
	state, err := x.leader.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, 0, wire.Unknown(err)
	}
	status, time := state.Request(x.id), state.Info().AgentTime
	switch err := state.Release(); {
	case err != nil:
		return nil, 0, err
	case status != nil && a.Status == fsm.StatusRefused:
		return status, time, x.checkRepeat(status)
	case status != nil: // the state may have dropped a long reply already
		return &fsm.RequestStatus{Request: status.Request, Management: status.Management, Result: a.Result}, time,
			x.checkRepeat(status)
	case a.Status != fsm.StatusRefused:
		return nil, 0, wire.Unknown(errors.New("the request has run, and has expired since"))
	case a.Text == fsm.TextRequestsFull:
		return nil, 0, &wire.StatusError{Code: http.StatusTooManyRequests, Err: errors.New(a.Text)}
	}
	return nil, 0, badRequest("%s", a.Text)
}

// checkRepeat returns an error if the sender may not see the result of the recorded request with the call's ID.
func (x *exchange) checkRepeat(recorded *fsm.RequestStatus) error {
	if x.fromPage && (recorded.Management || x.anonymousPage() && !recorded.FromPage) {
		return forbidden("a web page may not repeat the request of a program")
	}
	return nil
}

// admit checks the call against the newest state, and returns the message to propose for it. A *reject error is a
// rejection to send to the client.
func (x *exchange) admit(ctx context.Context) (*fsm.Message, error) {
	state, err := x.leader.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, wire.Refused(err)
	}
	c := &x.Content
	msg := &fsm.Message{Kind: fsm.KindUpdate, Caller: c.Sender, Method: c.Method, Arg: c.Arg, Extra: &fsm.MessageExtra{
		Request:  &fsm.Request{ID: x.id, Expiry: int64(c.Expiry), Target: c.Canister, Effective: x.effective},
		FromPage: x.fromPage,
	}}
	if x.known, x.knownAt = state.Request(x.id), state.Info().AgentTime; x.known != nil {
		err = x.addressRepeat(msg)
	} else {
		err = x.address(ctx, state, msg)
	}
	if err = errors.Join(err, state.Release()); err != nil || x.known != nil {
		return msg, err
	}
	if err := msg.Validate(); err != nil {
		return nil, badRequest("%w", err)
	}
	if msg.Canister == fsm.ManagementCanister {
		err = x.leader.Precompile(ctx, msg)
		if invalid, ok := errors.AsType[*wire.StatusError](err); ok {
			err = newReject(x.failing().InvalidModule(strings.TrimPrefix(invalid.Error(), "bad request: module: ")))
		}
		return msg, err
	}
	refusal, err := x.leader.Inspect(msg)
	if err != nil {
		return nil, wire.Refused(err)
	}
	if refusal != "" {
		return nil, newReject(x.failing().Inspection(refusal))
	}
	return msg, nil
}

// addressRepeat prepares msg for a request whose ID the state already knows. The message needs no argument, since the
// state machine will only look up the earlier result.
func (x *exchange) addressRepeat(msg *fsm.Message) error {
	if err := x.checkRepeat(x.known); err != nil {
		return err
	}
	if msg.Canister, msg.Arg = canister.PrincipalText(x.Content.Canister), nil; x.known.Management {
		msg.Canister = fsm.ManagementCanister
	}
	return nil
}

// address checks that a new call can run (rule set, expiry, size, and the state of its canister), and sets
// msg.Canister.
func (x *exchange) address(ctx context.Context, state *fsm.StateView, msg *fsm.Message) error {
	info := state.Info()
	if info.Rules < fsm.Rules4 {
		return &reject{Code: codeFatal, Message: fmt.Sprintf("this cluster has rule set %d, and calls over the "+
			"Internet Computer's interface need rule set %d: restart every replica with this release, one at a time; "+
			"the cluster then moves by itself", info.Rules, fsm.Rules4)}
	}
	now := time.Unix(0, info.AgentTimeAt(x.leader.RoundTime().UnixNano()))
	if err := x.checkExpiry(ctx, now); err != nil {
		return err
	}
	if err := x.checkSize(info.Limits); err != nil {
		return err
	}
	target := state.CanisterAt(x.Content.Canister)
	switch {
	case x.Manages():
		msg.Canister = fsm.ManagementCanister
		return x.admitManagement(ctx, state)
	case target == nil && string(x.Content.Canister) == cyclesLedger:
		return x.addressLedger(msg)
	}
	if r := x.unavailable(target); r != nil {
		return r
	}
	msg.Canister = target.Name
	return nil
}

func (x *exchange) checkSize(limits fsm.Limits) error {
	if n := len(x.Content.Arg); uint64(n) > limits.ArgBytes {
		return &wire.StatusError{Code: http.StatusRequestEntityTooLarge,
			Err: fmt.Errorf("argument has %d bytes, the cluster's limit ArgBytes allows %d", n, limits.ArgBytes)}
	}
	return nil
}

// unavailable returns the reject for a call to the canister c if it does not exist (c is nil), has no module or is not
// running. Otherwise it returns nil.
func (x *exchange) unavailable(c *fsm.CanisterInfo) *reject {
	switch {
	case c == nil:
		return notFound(x.Content.Canister)
	case c.Program == nil:
		return newReject(x.failing().System(codeCanisterError, fmt.Sprintf("canister %q has no module", c.Name)))
	case c.Life != fsm.Running:
		return newReject(x.failing().System(codeCanisterError, fmt.Sprintf("canister %q is %s", c.Name, c.Life)))
	}
	return nil
}

func notFound(principal []byte) *reject {
	call := callOf(principal)
	return newReject(call.System(codeDestination, "there is no canister "+call.Canister))
}
