package drillcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/diagnose"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// runDrills runs the chosen drills on replica processes, and reports on them.
func (o *drillOptions) runDrills(ctx context.Context, c *cobra.Command, chosen []drill.Drill) error {
	if err := o.out.Clear(); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	app := cli.NewApp(c, o.own)
	defer app.Close()
	if err := o.openApp(ctx, c, app); err != nil {
		return err
	}
	r := &drillReport{Subject: o.subject(), Seed: o.seed, Started: time.Now(), Flags: o.flagsToRepeat(c),
		NotJudged: testcmd.WithFSMNotice(testcmd.NotJudged(&o.own, app.Modules, app.Canisters), app.Modules),
		Stories:   map[string]*story.Story{}, Terms: cli.Terms(c), Several: len(chosen) > 1}
	diagnoses := testcmd.NewDiagnoses(o.own.Modules, cli.SlowSteps(c))
	for i, d := range chosen {
		if r.Interrupted {
			r.NotRun = append(r.NotRun, d.Name)
			o.junit.Add(r.NotRunCase(d.Name))
			continue
		}
		config, err := drillConfig(c, fmt.Sprintf("drill %d of %d, %s: ", i+1, len(chosen), d.Name), o.verbose)
		if err != nil {
			return err
		}
		config.Nodes, config.SizeMiB, config.Seed = o.nodes, o.size, o.seed
		config.Load, config.ModuleCache = o.load, o.own.Cache
		config.Args = append(config.Args, o.outcalls.Args()...)
		result := drill.Run(ctx, d, config)
		kept := result.Folder
		source := diagnose.Imported(o.load.Start(), kept)
		r.Stories[d.Name] = diagnoses.Story(ctx, o.failedRun(app, &result), source, kept)
		r.Results, r.Interrupted = append(r.Results, result), ctx.Err() != nil
		o.junit.Add(r.Case(&result))
		if !o.asJSON {
			r.PrintDrill(c.OutOrStdout(), &result)
			continue
		}

		texts := wording.Export(&result)
		if result.Properties != nil {
			texts = append(report.EventTexts([]check.Finding{*result.Properties}, nil), texts...)
		}
		event := r.Terms.JSON(drillEvent{&result, r.Stories[d.Name]}, texts...)
		if err := cli.PrintJSON(c, event); err != nil {
			return err
		}
	}
	return o.finish(c, r)
}

// drillEvent is the JSON output for one drill.
type drillEvent struct {
	*drill.Result
	Story *story.Story `json:"story,omitempty"`
}

// failedRun describes a drill in which a property may have been false.
func (o *drillOptions) failedRun(app *application.App, result *drill.Result) diagnose.Config {
	c := diagnose.Config{Modules: app.Modules, Cache: o.own.Cache}
	if result.Properties != nil && result.Folder != "" {
		c.Findings = []check.Finding{*result.Properties}
	}
	if o.own.Data != "" {
		c.Private = testcmd.PrivateFolderNote(result.Folder)
	}
	return c
}

// finish writes the report, prints the summary, and returns the command's exit code as an error.
func (o *drillOptions) finish(c *cobra.Command, r *drillReport) (err error) {
	w, page := c.OutOrStdout(), ""
	if o.out.Dir == "" && !o.asJSON && cli.NewScreen(w).Terminal { // in scripts, a drill that passes leaves no files
		o.out.Dir, err = os.MkdirTemp("", "lockstep-drills-")
	}
	if err == nil {
		page, err = o.out.Write(r)
	}
	if !o.asJSON {
		err = errors.Join(err, r.PrintSummary(w, page))
	} else if err == nil && r.Interrupted {
		return &cli.ExitError{Code: r.Verdict().ExitCode(),
			Err: errors.New("interrupted: the drills that follow were not run")}
	}
	return drillExit(r.Verdict(), err)
}

// drillExit returns the error that ends a command with the exit code of a verdict. err is a failure to report it.
func drillExit(v verdict.Verdict, err error) error {
	if err != nil {
		v = verdict.Worst(v, verdict.Error)
	}
	if code := v.ExitCode(); code != cli.ExitOK {
		return &cli.ExitError{Code: code, Err: err}
	}
	return nil
}

// openApp prepares the modules of --module or the state of --data, if any, for all drills: it sets the workload and the
// default of --nodes, prints the canisters, and compiles their modules.
func (o *drillOptions) openApp(ctx context.Context, c *cobra.Command, app *application.App) (err error) {
	if err := app.Open(ctx); err != nil {
		return err
	}
	if app.HasPrivateCalls() {
		cli.KeepPrivate()
	}
	if o.load, err = app.Load(o.seed); err != nil || o.load == nil {
		return err
	}
	if err := app.SaveCorpus(o.out.Dir); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	say := func(text string) { cli.Printf(c.ErrOrStderr(), "%s\n", text) }
	if app.Stored != nil {
		if !c.Flags().Changed("nodes") {
			o.nodes = min(max(app.Stored.Voters, o.nodes), localcluster.MaxNodes)
		}
		say(testcmd.StateText(app.Stored))
	}

	lines := testcmd.ProgramLines(app.Canisters, cli.Terms(c))
	var sayCompiling func(string)
	if o.verbose {
		lines = testcmd.CanisterLines(app.Canisters, cli.Terms(c))
		sayCompiling = say
	}
	for _, line := range append(lines, testcmd.FSMLines(app.Modules...)...) {
		say(line)
	}

	if err = app.ShareCompiled(false, sayCompiling, nil); err == nil {
		o.own.Cache = app.Spec.Cache
		app.Compile(ctx, canister.OptTiered)
	}
	return err
}

// subject names what the drills run on, or returns "" for the built-in canisters.
func (o *drillOptions) subject() string {
	if o.own.Data == "-" {
		return "the backup from standard input"
	}
	return o.own.Data + strings.Join(o.own.Modules, " and ")
}

// flagsToRepeat returns the flags that run a drill again with the same messages, as text with a leading space.
func (o *drillOptions) flagsToRepeat(c *cobra.Command) string {
	args := append([]string{"--seed", strconv.FormatUint(o.seed, 10)}, o.own.Args()...)
	for _, name := range []string{"nodes", "size", "outcalls"} {
		if f := c.Flags().Lookup(name); f.Changed {
			args = append(args, "--"+name, f.Value.String())
		}
	}
	return testcmd.CommandLine(args...)
}

// drillConfig returns a drill configuration whose replicas run this executable. Each step of the drill appears in the
// progress line, prefixed with title, and is also printed if verbose is set.
func drillConfig(c *cobra.Command, title string, verbose bool) (drill.Config, error) {
	program, err := os.Executable()
	if err != nil {
		return drill.Config{}, fmt.Errorf("find this program to start replicas of it: %w", err)
	}
	progress := func(text string) { cli.SetStep(c, title+text) }
	return drill.Config{Program: program, Args: []string{"cluster", "node"}, Progress: progress,
		Step: func(text string) {
			if progress(text); verbose {
				printProse(c.ErrOrStderr(), "    ", text)
			}
		}}, nil
}
