package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// smallArgument is the size below which no argument is blamed for the fuel or the stack of its call.
const smallArgument = 1 << 10

// blameArgument sets r.tooCostly if the call has used up its fuel or its stack before the method began. A module cannot
// report that itself, so it gets a query that only decodes the argument. That changes no replicated outcome. If the
// query fails otherwise, as in the module of an earlier release, the call remains a panic.
func (s *Server) blameArgument(ctx context.Context, rep Replica, call goCall, r *goResult) {
	exhaustion := exhaustionOf(r.Answer)
	if exhaustion == nil || len(call.arg) < smallArgument {
		return
	}
	if current, _ := s.programs.lookup(rep.Machine(), r.canister); current != call.program {
		return
	}

	request := codec.Inspection{Method: slices.Index(call.program.sorted(), call.method), Arg: call.arg}
	q := fsm.Query{Canister: r.canister, Method: metadata.InspectExport, Arg: request.Encode()}
	if a, err := s.read(ctx, rep, q, wire.ConsistencyStale); err == nil && a.Status == r.Status {
		r.tooCostly = exhaustionOf(a)
	}
}

// exhaustionOf returns the refusal of arguments whose decoding has ended with a, or nil if a has reached no limit.
func exhaustionOf(a wire.Answer) error {
	switch {
	case a.Status == fsm.StatusOutOfFuel:
		return &wire.StatusError{Code: http.StatusRequestEntityTooLarge,
			Err: fmt.Errorf("the arguments are too large to decode: %s (limit Fuel)", a.Text)}
	case a.Status == fsm.StatusTrapped && strings.HasSuffix(a.Text, "call stack exhausted"):
		return wire.BadRequest("the arguments are nested too deeply for their unmarshaler (limit StackUnits)")
	}
	return nil
}
