package drillcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// runQuick runs drills in this process.
func (o *drillOptions) runQuick(ctx context.Context, c *cobra.Command) (err error) {
	o.junit.SetAgain(fmt.Sprintf("%s --seed %d", testcmd.GivenCommand(c, "seed"), o.seed))
	dir, err := os.MkdirTemp("", "lockstep-drill-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	e, err := drill.NewEnsemble(drill.EnsembleConfig{Dir: dir, Replicas: o.nodes, SizeMiB: o.size, Seed: o.seed})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.Close()) }()
	began := time.Now()
	for n := range o.count {
		if ctx.Err() != nil {
			return &cli.ExitError{Code: cli.ExitUndecided,
				Err: fmt.Errorf("interrupted in drill %d of %d", n+1, o.count)}
		}
		cli.SetStep(c, fmt.Sprintf("drill %d of %d", n+1, o.count))
		name, err := e.Drill()
		if drill.IsViolation(err) {
			return &cli.ExitError{Code: cli.ExitBad,
				Err: fmt.Errorf("drill %d (%s, seed %d): %w", n+1, name, o.seed, err)}
		}
		if err != nil {
			return fmt.Errorf("drill %d (%s, seed %d): %w", n+1, name, o.seed, err)
		}
	}
	if o.asJSON {
		return cli.PrintJSON(c, map[string]any{"verdict": verdict.Passed, "drills": o.count,
			"elapsed_ns": time.Since(began), "replicas": o.nodes, "size_mib": o.size, "seed": o.seed})
	}
	took := time.Since(began)
	printProse(c.OutOrStdout(), "passed  ", fmt.Sprintf(
		"%s in %.2fs: %.0f a minute, each with every root compared (%d replicas, about %d MiB)",
		display.Count(uint64(o.count), "drill"), took.Seconds(), float64(o.count)/took.Minutes(), o.nodes, o.size))
	return nil
}
