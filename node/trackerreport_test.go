package node

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/memstore"
)

// A node whose tracker nobody chose takes the fastest that the machine allows, and says so in its status and its log.
func TestTrackerIsAuto(t *testing.T) {
	want := memstore.Probe()
	for _, tracker := range []memstore.Tracker{"", memstore.TrackerAuto} {
		if got := (Config{Tracker: tracker}).WithDefaults().Tracker; got != want.Tracker {
			t.Errorf("tracker %q became %q, want %q", tracker, got, want.Tracker)
		}
	}
	var log bytes.Buffer
	logTracker(want.Tracker, slog.New(slog.NewTextHandler(&log, nil)))
	if text := log.String(); strings.Count(text, "\n") != 1 ||
		!strings.Contains(text, "tracker="+string(want.Tracker)) {
		t.Errorf("the log has %q, want one line with the tracker", text)
	}
}
