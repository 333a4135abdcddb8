package node

import (
	"log/slog"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/memstore"
)

// logTracker logs the dirty-page tracker, and warns if the host does not support the fastest one.
func logTracker(t memstore.Tracker, log *slog.Logger) {
	if best := memstore.Probe(); best.Missing != "" && t == best.Tracker {
		log.Warn("canisters run slower than this machine could: "+best.Missing, "tracker", string(t))
		return
	}
	log.Info(wording.TrackerNote, "tracker", string(t))
}

// tracking returns the tracker t, wrapped to log a warning the first time that a canister's memory hits a limit of the
// host and falls back to the "cow" (copy-on-write) tracker.
func tracking(t memstore.Tracker, log *slog.Logger) memstore.Tracking {
	var once sync.Once
	return t.Telling(func(err error) {
		once.Do(func() {
			log.Warn("the memory of a canister hit a limit of the host and falls back to tracker cow; "+
				"its messages may take longer, "+
				"and other memories may follow", "tracker", string(t), "err", err)
		})
	})
}
