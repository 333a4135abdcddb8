package chaoscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// chaosCommand is a running `cluster chaos`: its flags, and the layer that they have chosen.
type chaosCommand struct {
	*chaosOptions
	app       *application.App
	layer     chaosrun.Layer
	runner    chaosrun.Runner
	diagnoses *testcmd.Diagnoses
	// expected is the result of expectedUpdates.
	expected check.Successes
	// tests is nil unless the unit tests were recorded.
	tests *fuzz.RecordedTests
	// interrupt is closed when the user interrupts the command. It may be nil.
	interrupt <-chan struct{}
}

// run executes the command. Any error without an exit code of its own means that the runs could not be executed.
func (o *chaosOptions) run(c *cobra.Command) error {
	seeds, err := o.check(given(c))
	if err = errors.Join(err, o.outcalls.Open(c)); err != nil {
		return cli.UsageError(c, err)
	}
	return o.junit.Record(c, &o.own, func() error {
		if o.rejudge != "" {
			cli.KeepPrivateLike(filepath.Join(o.rejudge, report.HistoryFile))
			return o.judgeAgain(c)
		}
		b := &batch{out: o.output(c), seeds: seeds, shard: &o.shard, command: testcmd.GivenCommand(c, "seeds"),
			began: time.Now()}
		if o.seeds != "" && o.out != "" && o.shard.Text == "" {
			o.shard.Page = filepath.Join(o.out, campaign.PageFile)
		}
		return o.shard.Record(o.out, campaign.Identity{Command: testcmd.CampaignCommand(c), Seeds: &seeds},
			func() error { return (&chaosCommand{chaosOptions: o}).execute(c, b) })
	})
}

// chooseLayer returns the layer that the flags select. If they select none and the plan p, which may be nil, cannot be
// simulated, it chooses real processes.
func (o *chaosOptions) chooseLayer(c *cobra.Command, p *plan.Plan) (chaosrun.Layer, error) {
	switch {
	case o.exact:
		return chaosrun.Exact, nil
	case o.real:
		return chaosrun.Real, nil
	case o.sim || p == nil || p.Supports(plan.Sim) == nil:
		return chaosrun.Simulated, nil
	}
	o.real = true
	_, err := o.check(given(c)) // a real run would ignore the flags for simulations
	if err != nil {
		err = fmt.Errorf("--plan %s needs real processes: %w\n%w", o.planFile, p.Supports(plan.Sim), err)
	}
	return chaosrun.Real, err
}

// execute opens the application and the runner, and runs what the flags ask for.
func (o *chaosCommand) execute(c *cobra.Command, b *batch) (err error) {
	p, err := o.readPlan(c)
	if err == nil {
		o.layer, err = o.chooseLayer(c, p)
	}
	if err != nil {
		return err
	}
	out := b.out
	o.sayOtherBuild(out)
	ctx, forget := o.interrupts(c.Context(), out)
	defer forget()
	closeCommand, err := o.openCommand(c, out)
	if err != nil {
		return err
	}
	defer closeCommand()
	out.step("reading the application")
	olds, err := o.own.OpenOldVersions(ctx)
	if err != nil {
		return err
	}
	defer olds.Close()
	if err := o.selectFSM(ctx, c); err != nil {
		return cli.UsageError(c, err)
	}
	o.app = cli.NewApp(c, o.own)
	o.app.Olds = olds
	o.app.MayUpgrade = o.command.args == nil // a command may install other versions itself
	o.app.PlanUpgrades = p != nil && p.Workload.Upgrades != ""
	defer o.app.Close()
	o.shard.Watch(o.app)
	if err := o.openApp(ctx, out); err != nil {
		return err
	}
	if o.expected, err = o.expectedUpdates(); err != nil {
		return err
	}

	// The command's own corpus is no part of a shard's identity: a test with a random argument gives each another one.
	o.shard.IdentifyProgram(o.app, o.outcalls.Answers)
	removeCorpus, err := o.prepareCorpus(ctx, c, b)
	defer func() {
		removeCorpus(err)
		_ = o.tests.Close() // leftovers only waste space
	}()
	if err != nil {
		return err
	}
	if o.app.HasPrivateCalls() {
		cli.KeepPrivate()
	}
	out.step("preparing the run")
	o.diagnoses = testcmd.NewDiagnoses(o.own.Modules, out.slow)
	config := runnerConfig(o.app)
	config.Parallel, config.Say, config.Interrupt = o.jobs, out.say, o.interrupt
	config.Plant, config.Turn, config.Show = o.plant, o.turn.turn(), o.traces()
	config.Lie, config.Command = o.lie, o.command.template
	config.AllowOutcalls, config.OutcallAnswers = o.outcalls.Allow, o.outcalls.Answers
	if o.runner, err = o.layer.Open(config); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, o.runner.Close()) }()
	switch {
	case o.planted:
		return o.runPlanted(ctx, out, testcmd.GivenCommand(c))
	case o.seeds != "":
		return o.runBatch(ctx, b)
	}
	if p, err = o.onePlan(p); err != nil {
		return err
	}
	if o.shrink {
		return o.runShrink(ctx, out, p)
	}
	return o.runOne(ctx, out, p)
}

// runnerConfig returns the configuration of a runner that starts this program.
func runnerConfig(app *application.App) chaosrun.Config {
	return chaosrun.Config{App: app, Version: cli.BuildVersion().Program(),
		ReplicaArgs: []string{"cluster", replicaCommand}, DriverArgs: []string{"cluster", driverCommand}}
}

// openApp reads and introduces the user's application. A state must have a method to call, and must be small enough if
// the run is simulated.
func (o *chaosCommand) openApp(ctx context.Context, out *chaosOutput) error {
	if err := o.app.Open(ctx); err != nil {
		return err
	}
	if s := o.app.Stored; s != nil {
		if load, err := o.app.Load(1); err != nil || len(load.Text) == 0 {
			return errors.Join(err, wording.Errorf("%s has no running canister with a method to call", s.Source))
		}
		if most := o.layer.MaxStateBytes; most > 0 && s.Bytes > most {
			return fmt.Errorf("%s has %s of state, and a simulation takes at most %s: use --real",
				s.Source, cli.BytesText(s.Bytes), cli.BytesText(most))
		}
		if round := o.turn.round; round != 0 && round <= uint64(s.Round) {
			return fmt.Errorf("--until-round %d: %s is of round %d, so use a later one", round, s.Source, s.Round)
		}
		out.say(testcmd.StateText(s))
	}
	if out.introduce(o.app); o.command.args != nil {
		out.notJudged = testcmd.WithFSMNotice(o.command.notice(),
			o.app.Modules) // the user's command tests the application
	}
	sayCompiling := out.say
	if out.brief {
		sayCompiling = nil
	}
	return o.app.ShareCompiled(o.command.args != nil, sayCompiling, o.interrupt)
}
