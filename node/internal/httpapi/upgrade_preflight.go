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
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// estimateTimeout bounds the wait for the other members' estimates of an upgrade's memory.
const estimateTimeout = 3 * time.Second

// acceptedRisks reads each ?accept=NAME.
func acceptedRisks(r *http.Request) (accepted []preflight.Risk, _ error) {
	for _, name := range r.URL.Query()[wire.ParameterAccept] {
		if !slices.Contains(preflight.Risks(), preflight.Risk(name)) {
			return nil, wire.BadRequest("accept is %.100q, must be one of %s", name, preflight.Risks())
		}
		accepted = append(accepted, preflight.Risk(name))
	}
	return accepted, nil
}

// checkUpgrade refuses an upgrade that runs a risk which the request does not accept. Otherwise it completes the
// message's guard, and returns the warnings.
func (s *Server) checkUpgrade(r *http.Request, rep Replica, msg *fsm.Message) (warnings []string, err error) {
	ctx := r.Context()
	accepted, _ := acceptedRisks(r) // parseUpgrade has checked them

	select {
	case s.upgradeChecks <- struct{}{}:
		defer func() { <-s.upgradeChecks }()
	case <-ctx.Done():
		return nil, wire.Refused(ctx.Err())
	}

	// A new leader may not have applied an earlier attempt, an earlier upgrade or a change of the rule set yet.
	if err := rep.WaitLinearizable(ctx); err != nil {
		return nil, wire.Refused(err)
	}
	view, err := rep.Machine().View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, wire.Refused(err)
	}
	defer view.Release() // an error would recur at the machine's own next release
	if view.HasRun(msg) {
		return nil, nil
	}

	report, err := preflight.Check(ctx, view, msg, accepted)
	if err != nil {
		return nil, wire.Refused(err)
	}
	if err := msg.Validate(); err != nil {
		return nil, wire.BadRequest("%w", err)
	}
	figures, silent := s.estimateMemory(ctx, msg.Canister)
	report.Add(preflight.CheckMemory(figures, preflight.IsGuarded(msg)), accepted)
	for _, id := range silent {
		report.Warnings = append(report.Warnings, id+" did not answer, so its memory was not checked")
	}

	if len(report.Findings) > 0 {
		refusal := strings.Join(preflight.Lines(report.Findings), "\n")
		return nil, &wire.StatusError{Code: http.StatusConflict, Err: errors.New(refusal)}
	}
	return report.Warnings, nil
}

// estimateMemory returns the members' figures for an upgrade of the named program, and the IDs of those that did
// not answer in time.
func (s *Server) estimateMemory(ctx context.Context, name string) (all []preflight.Memory, silent []string) {
	own := s.backend.Status()
	if own.UpgradeMemory(name).Upgrade == 0 { // a small program need not wait for a member that hangs
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(ctx, estimateTimeout)
	defer cancel()
	peers := s.backend.Peers()
	all = make([]preflight.Memory, len(peers))
	var asked sync.WaitGroup
	for i, peer := range peers {
		asked.Go(func() {
			status := own
			if peer.ID != s.cfg.ID {
				status = s.statusOf(ctx, peer)
			}
			all[i] = status.UpgradeMemory(name)
		})
	}
	asked.Wait()

	for i, peer := range peers {
		if all[i].Replica == "" {
			silent = append(silent, peer.ID)
		}
	}
	return all, silent
}

// statusOf returns a member's status, which is zero if the member does not answer.
func (s *Server) statusOf(ctx context.Context, peer wire.Peer) (status wire.StatusReport) {
	request, err := requestTo(ctx, peer, http.MethodGet, "/v1/status", nil)
	if err != nil {
		return status
	}
	if _, body, err := wire.Exchange(s.peerClient, request); err == nil {
		_ = json.Unmarshal(body, &status) // the body of an error has none of these fields
	}
	return status
}
