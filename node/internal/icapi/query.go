package icapi

import (
	"context"
	"errors"
	"sync"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// node is the identity that signs query responses. Its key is a test key that is not secret, and is the same on all
// replicas, so an agent's cached copy stays valid when the members change.
var node = sync.OnceValue(func() *envelope.Identity {
	return envelope.NewIdentity(envelope.Ed25519, "lockstep test node key, proves nothing")
})

type queryResponse struct {
	Status string      `cbor:"status"`
	Reply  *queryReply `cbor:"reply,omitzero"`
	*reject
	Signatures []nodeSignature `cbor:"signatures"`
}

type queryReply struct {
	Arg []byte `cbor:"arg"`
}

type nodeSignature struct {
	Timestamp uint64 `cbor:"timestamp"`
	Signature []byte `cbor:"signature"`
	Identity  []byte `cbor:"identity"`
}

// query runs a query and returns its signed answer.
func (x *exchange) query(ctx context.Context, state *fsm.StateView) ([]byte, error) {
	if err := x.checkSize(state.Info().Limits); err != nil {
		return nil, err
	}
	reply, err := x.evaluate(ctx, state)
	r, rejected := errors.AsType[*reject](err)
	if err != nil && !rejected {
		return nil, err
	}
	now := uint64(x.leader.RoundTime().UnixNano())
	fields := []envelope.Field{envelope.Nat("timestamp", now), envelope.Bytes("request_id", x.id[:])}
	response := queryResponse{Status: "rejected", reject: r}
	if rejected {
		fields = append(fields,
			envelope.Nat("reject_code", uint64(r.Code)), envelope.Bytes("reject_message", r.Message))
		if r.Label != "" {
			fields = append(fields, envelope.Bytes("error_code", r.Label))
		}
	} else {
		// The copy is never nil, so that an empty reply is not encoded as CBOR null.
		response.Status, response.Reply = "replied", &queryReply{append([]byte{}, reply...)}
		fields = append(fields, envelope.Value("reply", envelope.HashMap(envelope.Bytes("arg", reply))))
	}
	hash := envelope.HashMap(append(fields, envelope.Bytes("status", response.Status))...)
	signature := node().SignPayload(append([]byte("\x0bic-response"), hash[:]...))
	response.Signatures = []nodeSignature{{now, signature, node().Principal()}}
	return envelope.Marshal(response), nil
}

// evaluate returns the reply to a query. An error may be a *reject.
func (x *exchange) evaluate(ctx context.Context, state *fsm.StateView) ([]byte, error) {
	c := &x.Content
	if x.Manages() {
		return x.queryManagement(ctx, state)
	}
	target := state.CanisterAt(c.Canister)
	if reply, found := queryStandIn(target, c); found {
		return reply, nil
	}
	if r := x.unavailable(target); r != nil {
		return nil, r
	}
	return x.ask(ctx, target.Name)
}

// ask runs the request as a query of the named canister.
func (x *exchange) ask(ctx context.Context, name string) ([]byte, error) {
	c := &x.Content
	a, err := x.leader.RunQuery(ctx,
		fsm.Query{Canister: name, Method: c.Method, Arg: c.Arg, Caller: c.Sender, FromPage: x.fromPage})
	if err != nil {
		return nil, wire.Refused(err)
	}
	if !x.Manages() {
		x.Mark = a.Mark(name)
	}
	if r := rejectOf(&a.Result, x.failing(), x.Manages()); r != nil {
		return nil, r
	}
	return a.Reply, nil
}
