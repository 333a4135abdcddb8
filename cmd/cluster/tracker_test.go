package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/chaoscmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/offline"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/serve"
)

// Every command that runs canisters says in its help that it takes the tracker auto.
func TestTrackerIsAuto(t *testing.T) {
	for _, c := range []*cobra.Command{serve.NewNodeCommand(), chaoscmd.NewRunCommand(), offline.NewReplayCommand()} {
		for line := range strings.Lines(c.UsageString()) {
			if strings.HasPrefix(strings.TrimSpace(line), "--tracker ") && !strings.Contains(line, `(default "auto")`) {
				t.Errorf("%s: %s", c.Name(), line)
			}
		}
		if f := c.Flags().Lookup("tracker"); f == nil || f.Value.String() != "auto" {
			t.Errorf("%s: the tracker is %v", c.Name(), f)
		}
	}
}
