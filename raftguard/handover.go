package raftguard

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// transferTimeouts is how many election timeouts a leader may refuse commands during a leadership transfer. Raft allows
// a transfer one timeout, and then waits for the request in flight.
const transferTimeouts = 3

// transferGuard restarts a leader that is stuck in a leadership transfer. In hashicorp/raft 1.7.3, a second transfer to
// a peer whose replication stalled and then ended blocks forever on a channel send (leadershipTransfer,
// triggerDeferErrorCh). Raft then refuses all commands and membership changes until it restarts, even in later terms. A
// leader whose transfer merely failed twice, with no command in between, is restarted too; another replica then leads.
type transferGuard struct {
	limit time.Duration
	term  func() uint64
	now   func() time.Time
	fence *Fence

	// mu guards the fields below. refusingSince is the time from which raft has refused every command because of a
	// transfer, or zero while it accepts commands. sinceTerm is the term in which those refusals began.
	mu            sync.Mutex
	refusingSince time.Time
	sinceTerm     uint64
}

// observe is called with the result of each proposed entry. It stops the replica with a *ReopenError once raft has
// returned only ErrLeadershipTransferInProgress for longer than h.limit, within one term.
func (h *transferGuard) observe(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		h.refusingSince = time.Time{}
		return
	}
	term, now := h.term(), h.now()
	if h.refusingSince.IsZero() || h.sinceTerm != term {
		h.refusingSince, h.sinceTerm = now, term
		return
	}
	if lasted := now.Sub(h.refusingSince); lasted > h.limit {
		h.fence.Stop(&ReopenError{Why: fmt.Sprintf(
			"raft has refused every round for %v, in term %d, because a leadership transfer is stuck", lasted, term)})
	}
}
