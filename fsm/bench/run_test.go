package bench

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// TestOnly: only the named parts are measured. An unknown name is refused with the list of valid ones.
func TestOnly(t *testing.T) {
	longtest.Require(t, "runs a benchmark")
	r, err := Run(context.Background(), Config{Dir: t.TempDir(), Only: []string{"bytes"}})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Figures) == 0 || slices.ContainsFunc(r.Figures, func(f display.Figure) bool { return !strings.HasSuffix(f.Work, "bytes written") }) {
		t.Errorf("asked for the bytes written, measured %+v", r.Figures)
	}
	if _, err := Run(context.Background(), Config{Dir: t.TempDir(), Only: []string{"speeed"}}); err == nil || !strings.Contains(err.Error(), "restore") {
		t.Errorf("a part that does not exist: %v", err)
	}
}
