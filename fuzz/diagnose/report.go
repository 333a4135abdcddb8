package diagnose

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

const (
	// statesFolder is where cluster inspect looks for the states of a report.
	statesFolder = "states"
	// maxKeptBytes limits the canisters' linear memories, without zero pages, in a state that a report keeps.
	maxKeptBytes = 256 << 20
)

// keepState writes the machine's state into the report, if there is one that may hold it.
func (p *player) keepState() error {
	if p.Report == "" || p.Private != "" {
		return nil
	}

	status := p.machine.Status()
	if size := memoryBytes(status); size > maxKeptBytes {
		return fmt.Errorf("it has %d MiB, and the limit is %d", size>>20, maxKeptBytes>>20)
	}
	_, err := replay.WriteCheckpoint(p.machine, filepath.Join(p.Report, statesFolder, "failed"), status.Index)
	return err
}

func memoryBytes(s fsm.MachineStatus) (size uint64) {
	for _, c := range s.Canisters {
		size += uint64(c.PagesUsed) * gostate.PageSize
	}
	return size
}

// AddToReport saves a story in the folder of a finished report, and writes the report's page again.
func AddToReport(dir string, s *story.Story) error {
	plan, planErr := os.ReadFile(filepath.Join(dir, report.PlanFile))
	verdict, verdictErr := report.ReadVerdict(dir)
	storyText, storyErr := json.MarshalIndent(s, "", "  ")
	if err := errors.Join(planErr, verdictErr, storyErr); err != nil {
		return err
	}
	if verdict == nil {
		return fmt.Errorf("%s has no %s", dir, report.VerdictFile)
	}

	if err := fsutil.WriteFile(filepath.Join(dir, story.File), append(storyText, '\n'), 0o644); err != nil {
		return err
	}
	return report.Complete(dir, string(plan), *verdict)
}
