package chaoscmd

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/memstore"
)

// readPlan returns the plan of --plan, or nil. It sets o.origin and o.planCorpus.
func (o *chaosOptions) readPlan(c *cobra.Command) (*plan.Plan, error) {
	if o.planFile == "" {
		return nil, nil
	}
	text, err := cli.ReadLimited(c, o.planFile, plan.MaxBytes)
	if err == nil {
		text, err = textfile.Decode(text)
	}
	if err != nil {
		return nil, fmt.Errorf("--plan: %w", err)
	}
	p, err := plan.Parse(strings.NewReader(string(text)), o.planFile)
	if err != nil {
		return nil, fmt.Errorf("--plan: %w", err)
	}
	if err := validateReplicas(p); err != nil {
		return nil, fmt.Errorf("--plan: %s: %w", o.planFile, err)
	}

	path := realPath(o.planFile)
	o.origin = originOf(path, string(text))
	o.planCorpus = corpusOfPlan(path, string(text), o.origin)
	return p, nil
}

// realPath returns the file that a flag names, without links. It returns "" for a pipe.
func realPath(name string) string {
	if name == "-" {
		name = "/dev/stdin" // the shell may have opened a file
	}
	path, _ := filepath.EvalSymlinks(name)
	return path
}

// validateReplicas checks the names of trackers and optimisation levels, which package plan does not know. A replica
// with an unknown name would fail to start, and the run would report that as a violation.
func validateReplicas(p *plan.Plan) error {
	var errs []error
	for i, r := range p.Replicas {
		if _, err := memstore.ParseTracker(r.Tracker); r.Tracker != "" && err != nil {
			errs = append(errs, fmt.Errorf("replica %d: %w", i+1, err))
		}
		if (canister.EngineConfig{OptLevel: canister.OptLevel(r.Opt)}).Validate() != nil {
			errs = append(errs, fmt.Errorf("replica %d: opt %q: want one of %s", i+1, r.Opt, cli.OptLevels()))
		}
	}
	return errors.Join(errs...)
}

// onePlan returns the plan to run: given, which is that of --plan, or else the plan of --seed, which it picks at random
// if unset. With --plant, that is the plan that triggers the bug.
func (o *chaosCommand) onePlan(given *plan.Plan) (*plan.Plan, error) {
	if given != nil {
		if err := o.runner.Supports(o.app.Adapt(given)); err != nil {
			return nil, fmt.Errorf("--plan %s: %w", o.planFile, err)
		}
		if possible, _ := o.app.Upgrades(); given.Workload.Upgrades != "" && !possible {
			return nil, fmt.Errorf("--plan %s has upgrades=, which needs a --module whose upgrade keeps its state, "+
				"and no command", o.planFile)
		}
		return given, nil
	}
	for o.seed == 0 {
		o.seed = rand.Uint64() >> 40 // short enough to be typed
	}
	for _, p := range plant.All() {
		if p.Name == o.plant {
			return p.Plan(o.seed)
		}
	}
	return o.runner.Generate(o.seed, o.shape()), nil
}

func (o *chaosOptions) shape() plan.Shape {
	return plan.Shape{Replicas: o.nodes, Time: plan.Time{Run: o.time}}
}

// again returns the command line that repeats this run. If the plan came from standard input, it names the copy in the
// report directory dir.
func (o *chaosCommand) again(dir string) string {
	switch o.planFile {
	case "":
		return o.rerun(o.seed)
	case "-":
		return o.rerunPlan(filepath.Join(dir, report.PlanFile))
	}
	return o.rerunPlan(o.planFile)
}

// rerunPlan returns the command that runs the plan in a file.
func (o *chaosCommand) rerunPlan(path string) string {
	return fmt.Sprintf("cluster chaos %s --plan %s", o.layer.Flags, cli.QuoteArg(path)) + o.bugs() +
		orderFlag(o.order) + o.turn.flags() + o.command.flags()
}

// bugs returns part of the command line that repeats this run: the flags for the injected bug, the user's modules and
// outcalls.
func (o *chaosOptions) bugs() string {
	text := ""
	if o.plant != "" {
		text += " --plant " + o.plant
	}
	if o.lie {
		text += " --lie"
	}
	if o.own.NoProperties && o.command.args != nil && o.own.Args() == nil {
		text += " --no-properties"
	}
	if o.own.NoUnitTests && len(o.own.Modules) > 0 && !o.own.HasMessages() {
		text += " --no-unit-tests"
	}
	return text + testcmd.CommandLine(o.own.Args()...) + o.outcalls.Text()
}

// provokes reports whether an injectable bug comes with a plan that is written to trigger it.
func provokes(bug string) bool {
	return slices.ContainsFunc(plant.All(), func(p plant.Plant) bool { return p.Name == bug })
}

// rerun returns the command that generates and runs a seed's plan again.
func (o *chaosCommand) rerun(seed uint64) string {
	text := fmt.Sprintf("cluster chaos %s --seed %d", o.layer.Flags, seed)
	if o.seeds != "" && provokes(o.plant) { // --seed would select the bug's dedicated plan
		text = fmt.Sprintf("cluster chaos %s --seeds %d-%d", o.layer.Flags, seed, seed)
	}
	if o.time != 0 {
		text += fmt.Sprintf(" --duration %v", o.time)
	}
	if o.nodes != 0 {
		text += fmt.Sprintf(" --nodes %d", o.nodes)
	}
	return text + o.bugs() + orderFlag(o.order) + o.turn.flags() + o.command.flags()
}

// orderFlag returns the --order flag for a command line, or "" for the default order.
func orderFlag(order uint64) string {
	if order == 0 {
		return ""
	}
	return fmt.Sprintf(" --order %d", order)
}
