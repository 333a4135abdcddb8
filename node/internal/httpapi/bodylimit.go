package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// newestLimitsTimeout bounds the delay of a refusal on a replica that cannot reach a leader.
const newestLimitsTimeout = 10 * time.Second

// bodyLimit returns the limit for the body of r, a message of the given kind. This replica may not have applied an
// acknowledged change of limits yet, so it asks for the newest ones before it refuses the announced length. If that
// fails, the limit that it knows applies.
func (s *Server) bodyLimit(r *http.Request, rep Replica, kind fsm.Kind) uint64 {
	limit := limitOf(rep.Machine().Limits(), kind)
	if r.ContentLength <= int64(limit) {
		return limit
	}
	newest, err := s.newestLimits(r, rep)
	if err != nil {
		return limit
	}
	return limitOf(newest, kind)
}

// newestLimits returns at least ArgBytes and ModuleBytes, from a linearizable read on the leader.
func (s *Server) newestLimits(r *http.Request, rep Replica) (limits fsm.Limits, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), newestLimitsTimeout)
	defer cancel()
	if rep.IsLeader() {
		err := rep.WaitLinearizable(ctx)
		return rep.Machine().Limits(), err
	}
	peer, err := s.leaderFor(r)
	if err != nil {
		return limits, err
	}
	request, err := requestTo(ctx, peer, http.MethodGet, "/v1/limits", nil)
	if err != nil {
		return limits, err
	}
	request.Header.Set(wire.HeaderForwarded, s.cfg.ID)
	code, answer, err := wire.Exchange(s.peerClient, request)
	if err != nil {
		return limits, err
	}
	if code != http.StatusOK {
		return limits, fmt.Errorf("read the leader's limits: status %d", code)
	}
	var named struct{ ArgBytes, ModuleBytes uint64 }
	err = json.Unmarshal(answer, &named)
	limits.ArgBytes, limits.ModuleBytes = named.ArgBytes, named.ModuleBytes
	return limits, err
}

func limitOf(limits fsm.Limits, kind fsm.Kind) uint64 {
	switch {
	case hasModule(kind):
		return limits.ModuleBytes
	case kind == fsm.KindLimits:
		return max(limits.ArgBytes, fsm.MinLimitsBytes)
	}
	return limits.ArgBytes
}
