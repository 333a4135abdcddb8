package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
)

// ErrAuditMismatch is matched by the error of Client.Audit if the replica has found a difference, then or earlier.
var ErrAuditMismatch = errors.New("live memory differs from the page trie")

// AuditReport is the answer to POST /v1/audit: the replica has compared all live memory and found no difference.
type AuditReport struct {
	Node string `json:"node"`
	fsm.AuditResult
}

// Audit compares the live memory of all canisters of this replica with its state. A difference is an *fsm.AuditError
// and stops the replica.
func (n *Node) Audit(ctx context.Context) (AuditReport, error) {
	r, err := n.serving()
	if err != nil {
		return AuditReport{}, err
	}
	if r.parts.Audit == nil {
		return AuditReport{}, fmt.Errorf("the state machine of node %s has no memory audit", n.cfg.ID)
	}
	result, err := r.parts.Audit(ctx)
	return AuditReport{Node: n.cfg.ID, AuditResult: result}, err
}

// audit is POST /v1/audit. It is never forwarded.
func (s *server) audit(w http.ResponseWriter, r *http.Request) {
	report, err := s.backend.Audit(r.Context())
	switch mismatch, found := errors.AsType[*fsm.AuditError](err); {
	case found:
		s.fail(w, http.StatusConflict, refused(mismatch))
	case err != nil:
		s.fail(w, http.StatusServiceUnavailable, refused(err))
	default:
		writeJSON(w, http.StatusOK, report)
	}
}

// Audit has the node at addr compare all live memory with its state, within ClientConfig.Timeout. The error is nil only
// if the audit was complete and found no difference; see ErrAuditMismatch.
func (c *Client) Audit(ctx context.Context, addr string) (AuditReport, error) {
	var out AuditReport
	err := c.try(ctx, addr, call{path: "/v1/audit"}, &out)
	if failed, ok := errors.AsType[*CallError](err); ok && failed.Code == http.StatusConflict {
		failed.Err = ErrAuditMismatch
	}
	return out, err
}
