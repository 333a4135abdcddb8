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

// bodyLimit is the largest size allowed for the body of one request.
type bodyLimit struct {
	bytes uint64
	// newest, if not nil, returns a value of bytes that includes every acknowledged change of limits.
	newest func() (uint64, error)
}

func fixedLimit(bytes uint64) bodyLimit { return bodyLimit{bytes: bytes} }

// messageLimit returns the limit for the body of r, which has a message of the given kind and overhead more bytes.
func (s *Server) messageLimit(r *http.Request, rep Replica, kind fsm.Kind, overhead uint64) bodyLimit {
	return bodyLimit{overhead + limitOf(rep.Machine().Limits(), kind), func() (uint64, error) {
		limits, err := s.newestLimits(r, rep)
		return overhead + limitOf(limits, kind), err
	}}
}

// leaderArgLimit returns the limit for the arguments of a call, on rep, which must be the leader.
func leaderArgLimit(ctx context.Context, rep Replica) *bodyLimit {
	return &bodyLimit{bytes: rep.Machine().Limits().ArgBytes, newest: func() (uint64, error) {
		limits, err := leaderLimits(ctx, rep)
		return limits.ArgBytes, err
	}}
}

// check returns an error with the status 413 unless a body may have size bytes.
func (l *bodyLimit) check(size int64) error {
	if l.allows(size) {
		return nil
	}
	return &wire.StatusError{
		Code: http.StatusRequestEntityTooLarge,
		Err:  fmt.Errorf("body has %d bytes, at most %d are allowed", size, l.bytes),
	}
}

// allows reports whether a body may have size bytes. This replica may not have applied an acknowledged change of
// limits yet, so allows asks for the newest limit once before it refuses. If that fails, the known limit applies.
func (l *bodyLimit) allows(size int64) bool {
	if size > int64(l.bytes) && l.newest != nil {
		if bytes, err := l.newest(); err == nil {
			l.bytes = bytes
		}
		l.newest = nil
	}
	return size <= int64(l.bytes)
}

// leaderLimits returns the limits from a linearizable read on rep, which must be the leader. After an error, they are
// the limits that rep has applied.
func leaderLimits(ctx context.Context, rep Replica) (fsm.Limits, error) {
	ctx, cancel := context.WithTimeout(ctx, newestLimitsTimeout)
	defer cancel()
	err := rep.WaitLinearizable(ctx)
	return rep.Machine().Limits(), err
}

// newestLimits returns at least ArgBytes and ModuleBytes, from a linearizable read on the leader.
func (s *Server) newestLimits(r *http.Request, rep Replica) (limits fsm.Limits, err error) {
	if rep.IsLeader() {
		return leaderLimits(r.Context(), rep)
	}
	ctx, cancel := context.WithTimeout(r.Context(), newestLimitsTimeout)
	defer cancel()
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
