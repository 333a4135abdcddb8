package ctl

import (
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// upgradeSuffix follows a canister's name in node.BusyReport.Methods while it is upgraded.
const upgradeSuffix = ":upgrade"

func isUpgrade(running string) bool { return strings.HasSuffix(running, upgradeSuffix) }

// upgradeSteps shows the slow steps that follow the compilation of an upgrade, each once.
type upgradeSteps struct {
	command *cobra.Command
	name    string
	// endCompiling ends the step before them.
	endCompiling func()

	mu    sync.Mutex
	shown int // the number of the last step that was shown
}

func (u *upgradeSteps) observe(s *node.StatusReport) {
	switch {
	case s.Busy != nil && slices.Contains(s.Busy.Methods, u.name+upgradeSuffix):
		u.show(2, "moving the state of "+u.name+" to its new code; calls wait meanwhile")
	case slices.Contains(s.Optimizing, u.name):
		u.show(1, "optimizing the new code of "+u.name+", to shorten the pause; calls go on meanwhile")
	}
}

func (u *upgradeSteps) show(number int, step string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if number > u.shown {
		u.shown = number
		u.endCompiling()
		cli.ShowStep(u.command, step)
	}
}
