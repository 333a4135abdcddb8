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
	// stuckDownloads is the number of downloads of the same rounds from which on a client counts as a stuck writer.
	stuckDownloads = 3

	// These are the newest rule sets of writers that do not state theirs: 0.11 asks for holds, and 0.10 does not.
	rulesOfSilentHolder = fsm.Rules9
	rulesOfNonHolder    = fsm.Rules8
)

// holder is the last request of one writer.
type holder struct {
	wire.Hold
	// seen is the time of the request.
	seen time.Time
	// repeats is the number of equal downloads so far. It is 0 for a request of a hold.
	repeats int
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

	// The downloads at this index were this writer's own, or those of the writer that it replaces.
	delete(h.downloads, request.After)
	return nil
}

// noteDownload records a download of rounds by a client that states no rule set. A writer that cannot read them
// repeats the download every second, while other clients move on.
func (h *logHold) noteDownload(request wire.Hold) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.downloads, func(_ uint64, w holder) bool {
		return w.isExpired() || (w.repeats < stuckDownloads && time.Since(w.seen) > writerSilence)
	})

	// A writer that advances leaves an entry each second, so the oldest of those that were repeated least makes room.
	before, isKnown := h.downloads[request.After]
	if !isKnown && len(h.downloads) >= maxHolders {
		least := slices.MinFunc(slices.Collect(maps.Values(h.downloads)), func(a, b holder) int {
			return cmp.Or(cmp.Compare(a.repeats, b.repeats), a.seen.Compare(b.seen))
		})
		delete(h.downloads, least.After)
	}

	if h.downloads == nil {
		h.downloads = map[uint64]holder{}
	}
	request.Rules = rulesOfNonHolder
	h.downloads[request.After] = holder{Hold: request, seen: time.Now(), repeats: before.repeats + 1}
}

// writers returns the writers whose leases last.
func (h *logHold) writers() []holder {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := slices.Collect(maps.Values(h.holders))
	for _, w := range h.downloads {
		if w.repeats >= stuckDownloads {
			all = append(all, w)
		}
	}
	return slices.DeleteFunc(all, holder.isExpired)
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
