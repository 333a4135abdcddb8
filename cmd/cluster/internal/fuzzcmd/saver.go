package fuzzcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// Saver saves the result of another command's search as cluster fuzz would, so that cluster fuzz can replay it.
type Saver struct{ output *fuzzOutput }

// NewSaver returns the Saver for a search of the application that spec describes.
func NewSaver(c *cobra.Command, spec application.Spec, outcalls cli.Outcalls, modules []workload.Module) Saver {
	// Such a search uses none of these flags, so the command that replays it must not have them.
	spec.Tracker, spec.NoProperties = "", false
	spec.UpgradeFrom, spec.UpgradeArgs = nil, nil
	return Saver{newFuzzOutput(c, &fuzzOptions{spec: spec, outcalls: outcalls, modules: modules}, nil)}
}

// Save writes the violations of a search with the configuration cfg, their native tests and the report into out. It
// returns the report's path.
func (s Saver) Save(ctx context.Context, cfg *Config, r *runner.Result, out string) (report string, err error) {
	s.output.cfg = cfg
	s.output.opts.out = out
	s.output.addNativeTests(ctx, r)
	return s.output.save(r)
}

// ReplayCommand returns the command that replays a saved sequence, without the flag --replay.
func (s Saver) ReplayCommand() string { return s.output.opts.replayCommand("") }
