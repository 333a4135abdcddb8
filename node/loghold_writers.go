package node

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const (
	// writerSilence is the time without a request after which a writer counts as stopped. Its hold lasts longer.
	writerSilence = 30 * time.Second

	// rulesOfSilentHolder is the newest rule set of a writer that does not state it, as that of 0.11 does not.
	rulesOfSilentHolder = fsm.Rules9
)

// holder is the last request of one writer.
type holder struct {
	wire.Hold
	// seen is the time of the request.
	seen time.Time
}

func (w holder) isExpired() bool { return time.Since(w.seen) > holdLease }

// renew records that a writer needs the entries after an index.
func (h *logHold) renew(request wire.Hold) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.holders, func(_ uint64, w holder) bool { return w.isExpired() })
	if _, isKnown := h.holders[request.Writer]; !isKnown && len(h.holders) >= maxHolders {
		return fmt.Errorf("the log is already kept for %d writers", maxHolders)
	}

	if h.holders == nil {
		h.holders = map[uint64]holder{}
	}
	request.Rules = cmp.Or(request.Rules, rulesOfSilentHolder)
	h.holders[request.Writer] = holder{Hold: request, seen: time.Now()}
	return nil
}

// writers returns the writers whose leases last.
func (h *logHold) writers() []holder {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(h.holders)), holder.isExpired)
}

// wanted returns the lowest index after which a writer needs the log, or math.MaxUint64.
func (h *logHold) wanted() uint64 {
	lowest := uint64(math.MaxUint64)
	for _, w := range h.writers() {
		if w.After >= h.givenUp {
			lowest = min(lowest, w.After)
		}
	}
	return lowest
}

// outdated returns the running writers that do not know the cluster's rule set.
func (h *logHold) outdated(rules fsm.Rules) (reports []WriterReport) {
	for _, w := range h.writers() {
		if w.Rules < rules && time.Since(w.seen) <= writerSilence {
			reports = append(reports, WriterReport{Host: w.Host, Rules: uint64(w.Rules), After: w.After})
		}
	}
	slices.SortFunc(reports, func(a, b WriterReport) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.After, b.After))
	})
	return reports
}
