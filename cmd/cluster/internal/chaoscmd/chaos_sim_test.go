package chaoscmd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/report"
)

// A simulation that ended without a result is printed with its report if it has one, and is not shrunk.
func TestSimulationWithoutAnAnswer(t *testing.T) {
	for name, recorded := range map[string]bool{"recorded": true, "nothing recorded": false} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if recorded {
				if err := os.WriteFile(filepath.Join(dir, report.PageFile), nil, 0o644); err != nil {
					t.Fatal(err)
				}
			}
			failed := errors.New("the simulation was ended after 2m0s")
			r := chaosRun{Err: failed, Verdict: check.Failed(failed),
				Dir: dir, Rerun: "cluster chaos --sim --seed 1"}
			var text strings.Builder
			newChaosOutput(&text, false).verdict(r)
			newChaosOutput(&text, false).line(1, r)
			newChaosOutput(&text, true).line(1, r)
			said := text.String()
			if !strings.Contains(said, "HARNESS ERROR: "+failed.Error()) || strings.Contains(said, "shrink") {
				t.Errorf("it says\n%s", said)
			}
			_, err := os.Stat(filepath.Join(dir, report.PageFile))
			if there := !errors.Is(err, fs.ErrNotExist); there != recorded || strings.Contains(said, report.PageFile) != recorded {
				t.Errorf("the page is there: %v, it says\n%s", there, said)
			}
		})
	}
}
