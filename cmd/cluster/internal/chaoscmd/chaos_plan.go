package chaoscmd

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// onePlan returns the plan to run: from --plan, or else from --seed, which it picks at random if unset. If neither
// --sim nor --real was given and the plan file cannot be simulated, it sets o.real.
func (o *chaosOptions) onePlan(c *cobra.Command) (*plan.Plan, error) {
	if o.planFile == "" {
		for o.seed == 0 {
			o.seed = rand.Uint64() >> 40 // short enough to be typed
		}
		return o.generateSinglePlan()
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
	o.app.Adapt(p)
	if why := p.Supports(plan.Sim); why != nil && !o.sim && !o.real {
		o.real = true
		if _, _, err := o.check(given(c)); err != nil { // a real run would ignore the flags for simulations
			return nil, fmt.Errorf("--plan %s needs real processes: %w\n%w", o.planFile, why, err)
		}
	}
	switch {
	case o.traced.tracer != nil:
		err = real.SupportsExact(p)
	case o.real:
		err = real.Supports(p)
	default:
		err = p.Supports(plan.Sim)
	}
	if err != nil {
		return nil, fmt.Errorf("--plan %s: %w", o.planFile, err)
	}
	return p, nil
}

// again returns the command line that repeats this run. If the plan came from standard input, it names the copy in the
// report directory dir.
func (o *chaosOptions) again(dir string) string {
	switch o.planFile {
	case "":
		return o.rerun(o.seed)
	case "-":
		return o.rerunPlan(filepath.Join(dir, report.PlanFile))
	}
	return o.rerunPlan(o.planFile)
}

// rerunPlan returns the command that runs the plan in a file.
func (o *chaosOptions) rerunPlan(path string) string {
	return fmt.Sprintf("cluster chaos %s --plan %s", o.layer(), cli.QuoteArg(path)) + o.bugs() + ordered(o.order) +
		o.turn.flags() + o.command.flags()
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
	return text + commandLine(o.own.Args()...) + o.outcalls.Text()
}

// provokes reports whether an injectable bug comes with a plan that is written to trigger it.
func provokes(bug string) bool {
	return slices.ContainsFunc(plant.All(), func(p plant.Plant) bool { return p.Name == bug })
}

// generateSinglePlan generates the plan for --seed, or returns the plan that triggers the bug of --plant.
func (o *chaosOptions) generateSinglePlan() (*plan.Plan, error) {
	for _, p := range plant.All() {
		if p.Name == o.plant {
			return p.Plan(o.seed)
		}
	}
	return o.generatePlan(o.seed), nil
}

func (o *chaosOptions) layer() string {
	switch {
	case o.traced.wanted:
		return "--real --exact"
	case o.real:
		return "--real"
	}
	return "--sim"
}

// rerun returns the command that generates and runs a seed's plan again.
func (o *chaosOptions) rerun(seed uint64) string {
	text := fmt.Sprintf("cluster chaos %s --seed %d", o.layer(), seed)
	if o.seeds != "" && provokes(o.plant) { // --seed would select the bug's dedicated plan
		text = fmt.Sprintf("cluster chaos %s --seeds %d-%d", o.layer(), seed, seed)
	}
	if o.time != 0 {
		text += fmt.Sprintf(" --time %v", o.time)
	}
	if o.nodes != 0 {
		text += fmt.Sprintf(" --nodes %d", o.nodes)
	}
	return text + o.bugs() + ordered(o.order) + o.turn.flags() + o.command.flags()
}

// generatePlan generates the plan for a seed.
func (o *chaosOptions) generatePlan(seed uint64) *plan.Plan {
	return o.app.Adapt(o.generateBasePlan(seed))
}

func (o *chaosOptions) generateBasePlan(seed uint64) *plan.Plan {
	shape := plan.Shape{Replicas: o.nodes, Time: plan.Time{Run: o.time}}
	if o.command.args != nil {
		shape.Time.Run, shape.Command = cmp.Or(o.time, defaultLapTime), true
	}
	if o.traced.tracer != nil {
		p := generateRealPlan(seed, shape)
		real.CutPower(p)
		return p
	}
	if o.real {
		return o.command.adaptGenerated(generateRealPlan(seed, shape))
	}
	return generateSimPlan(seed, shape)
}
