package fuzzcmd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fsmcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/fuzz/twin"
	"github.com/lockstep-raft/lockstep/node/outcall"
)

// fuzzOptions holds the flags of cluster fuzz, and what the command has opened from them. A field without a comment is
// the flag of the same name.
type fuzzOptions struct {
	// modules are the application's modules, once it is open.
	modules []workload.Module
	// oldVersions are the opened values of --upgrade-from.
	oldVersions application.OldVersions

	// spec has the flags that describe the application, such as --module and --data.
	spec     application.Spec
	outcalls cli.Outcalls
	// notes are the warnings from opening the application, such as remarks about --data.
	notes []string
	// disabledFaults has the words of --no.
	disabledFaults       []string
	failOn, without      []string
	show                 []string
	selfCalls, keepGoing bool
	race                 bool
	seed, steps          uint64
	duration             time.Duration
	jobs                 int
	corpus, out          string
	replays              []string
	json                 bool
	junit                testcmd.JUnitFlag
	shard                testcmd.ShardFlag
}

const maxFuzzJobs = 256

// NewFuzzCommand returns the command cluster fuzz.
func NewFuzzCommand() *cobra.Command {
	o := &fuzzOptions{}
	c := &cobra.Command{
		Use:     "fuzz --module [NAME=]PATH... [-- COMMAND]",
		Short:   "Search for calls and faults that break a raft.FSM or program",
		Long:    fuzzHelp,
		Example: fuzzExample,
		Annotations: map[string]string{
			cli.OtherLanguagesLong:    fuzzOtherLanguages,
			cli.OtherLanguagesExample: fuzzOtherLanguagesExample,
		},
		Args: testcmd.CommandArguments,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c) },
	}
	addFuzzApplicationFlags(c, &o.spec)
	o.outcalls.RegisterFile(c)
	f := c.Flags()
	f.StringSliceVar(&o.disabledFaults, "no", nil,
		"do not inject these `faults` (see docs/reference/fuzzing.md): "+
			"all, or some of "+sequence.Set[sequence.Fault](sequence.Faults).String()+". With lockstepFSM(t), only "+
			"all or crashes: both leave out kills and failing writes")
	f.BoolVar(&o.race, "race", false,
		"also run the logs of a raft.FSM under the race detector, with Persist and getters concurrent to Apply and "+
			"Restore; takes a second build")
	f.BoolVar(&o.selfCalls, "self-calls", false, "also inject faults into a program's calls to itself")
	f.StringSliceVar(&o.failOn, "fail-on", nil, fuzzFailOnUsage)
	f.BoolVar(&o.keepGoing, "keep-going", false,
		"keep searching after a violation; each parallel search (see --jobs) stops after 32 distinct violations")
	f.Uint64Var(&o.seed, "seed", 0,
		"seed of the search; the same --seed, --steps and --jobs repeat a search, apart from what it learns from "+
			"unit tests (default: random)")
	f.StringVar(&o.shard.Text, "shard", "",
		"with `I/N`, search as one of N machines, with a seed that no other has; I counts from 1 to N. Give each "+
			"its own --out, and pass these folders to cluster chaos merge")
	f.Uint64Var(&o.steps, "steps", 0,
		"end after this many steps (calls, deliveries and faults); --duration then applies only if it is set "+
			"explicitly")
	f.DurationVar(&o.duration, "duration", 30*time.Second, "how long to search; 0 for no limit")
	f.IntVar(&o.jobs, "jobs", 0, "number of parallel searches (default: one for each processor)")
	f.StringVar(&o.corpus, "corpus", "",
		"save the call sequences that reach new code in this `directory`, and start from those already there")
	f.StringArrayVar(&o.replays, "replay", nil,
		"replay this saved sequence, or all in a directory, instead of searching (repeatable)")
	f.StringVar(&o.out, "out", "fuzz", "`directory` for report.html and for the call sequences that cause violations")
	f.StringSliceVar(&o.show, "show", nil,
		"with `state`, show the fields and log lines of a Go program's failure even with --data, which may be private")
	f.BoolVar(&o.json, "json", false, "print the result as JSON")
	o.junit.Register(c)
	testcmd.MarkRefusals(c, &o.junit, &o.shard)
	f.StringSliceVar(&o.without, "without", nil,
		"turn off these `parts` of the fuzzer, to measure their benefit: guidance (coverage feedback), states "+
			"(resuming from saved states), bursts (many calls of a Go package in one transaction)")
	testcmd.HideSelfTestFlags(c, "without")
	fsmcmd.GroupRefusedFlags(c)
	return c
}

func addFuzzApplicationFlags(c *cobra.Command, s *application.Spec) {
	testcmd.AddApplicationFlags(c, s, append(testcmd.ModuleFlagNames, "upgrade-from", "upgrade-arg", "data", "workload",
		"module-cache",
		"no-unit-tests")...)
	cli.SetUsage(c, "module", "a program to test: [NAME=]PATH, where PATH is the directory of a Go package, or a "+
		".wasm or .wat file (repeatable)")
	cli.SetUsage(c, "did", "Candid interface (.did) file to use for a module; with "+
		"several programs, NAME=FILE (repeatable)")
	cli.SetUsage(c, "init",
		"install argument of the --module, as ARG, or as NAME=ARG if there are several programs (repeatable; alias: "+
			"--arg). For a Go package, ARG is a JSON array of the constructor's arguments. By default, the argument "+
			"is generated, or is empty for a raft.FSM or if its types are unknown")
	cli.SetUsage(c, "data", "start from the state in this backup file or data directory. If a --module has the name "+
		"of a program in that state, the search tests upgrading the program to that module")
	cli.SetUsage(c, "caller", "caller ID (a principal) of the user \"owner\", who installs the modules")
	cli.SetUsage(c, "limits", "resource limits (see cluster limits) to set on every program of --module and --data, "+
		"such as Fuel=20000000,InstallFuel=1000000000")
	cli.SetUsage(c, "call",
		"update to call: '[WEIGHT] [NAME.]METHOD [ARG]'; WEIGHT is its relative frequency, NAME its "+
			"program; without ARG, arguments are generated. With --call or --query, the search calls only the methods "+
			"that these flags name (repeatable)")
	cli.SetUsage(c, "query", "query to call, in the syntax of --call (repeatable)")
	cli.SetUsage(c, "workload", "JSON Lines file of messages; the search runs the first 1000 once, and uses them as "+
		"its starting point (format: docs/reference/workloads.md)")
}

// replayCommand returns the command that replays the saved sequence in file, with further flags. If file is "", the
// command lacks --replay.
func (o *fuzzOptions) replayCommand(file string, flags ...string) string {
	// A saved sequence has its own calls.
	spec := o.spec
	spec.Calls, spec.Queries, spec.Workload = nil, nil, ""
	args := slices.Concat(spec.Args(), o.outcalls.Args(), flags)
	if file != "" {
		args = append(args, "--replay", file)
	}
	return "cluster fuzz" + testcmd.CommandLine(args...)
}

// Config describes the application and its search.
type Config struct {
	runner.Config
	fuzz.Options

	// The remaining fields are only for the native judge.

	// failOnUpgrade has the words of --fail-on that concern an upgrade (see fsmcmd.Upgrade.FailOn).
	failOnUpgrade sequence.Set[sequence.Problem]
	// failOnDiskErrors is set by --fail-on disk-errors.
	failOnDiskErrors bool
	// failOnRaces is set by --fail-on races.
	failOnRaces bool
	// noCrashes is set if --no leaves out kills and failing writes.
	noCrashes bool
	// race is set by --race, and by --fail-on races.
	race bool
}

// config validates the flags that control the search, and converts them to a Config. runApplication adds the
// application later.
func (o *fuzzOptions) config(c *cobra.Command) (cfg Config, err error) {
	changed := c.Flags().Changed
	searchFlags := []string{"keep-going", "seed", "shard", "steps", "duration", "jobs", "corpus", "without"}
	for _, flag := range searchFlags {
		if len(o.replays) > 0 && changed(flag) {
			return cfg, fmt.Errorf("--%s is for a search, not for --replay", flag)
		}
	}
	if err := o.checkCommand(c.Flags().Args()); err != nil {
		return cfg, err
	}

	cfg.SelfCalls = o.selfCalls
	cfg.Options = fuzz.Options{Seed: o.seed, Steps: o.steps, Duration: o.duration, Jobs: o.jobs,
		KeepGoing: o.keepGoing, Corpus: o.corpus, BriefTwins: true, Packages: o.spec.TestedPackages()}
	switch {
	case o.duration < 0:
		return cfg, fmt.Errorf("invalid --duration %v: want 0 or more", o.duration)
	case changed("steps") && o.steps == 0:
		return cfg, errors.New("invalid --steps 0: want 1 or more")
	case changed("jobs") && (o.jobs < 1 || o.jobs > maxFuzzJobs):
		return cfg, fmt.Errorf("invalid --jobs %d: want 1 to %d", o.jobs, maxFuzzJobs)
	case o.out == "":
		return cfg, errors.New("invalid --out: want a directory")
	}
	if err := testcmd.CheckShowState(o.show); err != nil {
		return cfg, err
	}
	cfg.Private = testcmd.PrivateNote(o.spec.Data, o.show)

	// Fill in the defaults that depend on the host or on other flags.
	if !changed("seed") {
		cfg.Seed = 1 + rand.Uint64N(1_000_000)
	}
	if err := o.shard.Parse(changed("shard")); err != nil {
		return cfg, err
	}
	cfg.Seed = o.shard.SearchSeed(cfg.Seed)
	if !changed("jobs") {
		cfg.Jobs = runtime.GOMAXPROCS(0)
	}
	if changed("steps") && !changed("duration") {
		cfg.Duration = 0
	}

	// Crashes are a fault of the native judge only, so they get a field of their own.
	faults := append(slices.Clip(sequence.Faults), sequence.FaultCrashes)
	if cfg.Off, err = sequence.ParseSet(o.disabledFaults, faults); err != nil {
		return cfg, fmt.Errorf("--no: %w", err)
	}
	cfg.noCrashes = cfg.Off.Has(sequence.FaultCrashes)
	cfg.Off = slices.DeleteFunc(cfg.Off, func(f sequence.Fault) bool { return f == sequence.FaultCrashes })

	if err := o.parseFailOn(&cfg); err != nil {
		return cfg, err
	}
	techniques := []fuzz.Technique{fuzz.TechniqueGuidance, fuzz.TechniqueStates, fuzz.TechniqueBursts}
	if cfg.Without, err = sequence.ParseSet(o.without, techniques); err != nil {
		return cfg, fmt.Errorf("--without: %w", err)
	}
	return cfg, nil
}

// run validates the flags, and runs the search or replay, either of modules or of a native machine. It records the
// result for --junit and --shard.
func (o *fuzzOptions) run(c *cobra.Command) error {
	cfg, err := o.config(c)
	if err == nil && len(o.spec.Modules) == 0 && o.spec.Data == "" {
		err = errors.New("there is nothing to test: give --module with a Go package or a module, or --data")
	}
	if err != nil {
		return cli.UsageError(c, err)
	}

	machine, err := fsmcmd.Select(c, o.spec.Modules, o.failOn)
	if err != nil {
		return err
	}
	if err := o.checkCrashFlags(cfg, machine); err != nil {
		return cli.UsageError(c, err)
	}

	search := func() error {
		err := o.openOldVersions(c, cfg, machine)
		defer o.oldVersions.Close()
		if err != nil {
			return err
		}

		if machine != nil {
			return o.runNativeMachine(c, cfg, *machine)
		}
		if o.spec.Data == "" {
			return o.runApplication(c, cfg, "")
		}
		return cli.WithScratch(c, func(dir string) error { return o.runApplication(c, cfg, dir) })
	}
	return o.junit.Record(c, &o.spec, func() error {
		return o.shard.Record(o.out, campaign.Identity{Command: testcmd.CampaignCommand(c)}, search)
	})
}

// searchCommand returns the command that repeats a search. It leaves out the command after "--", so it does not record
// again.
func searchCommand(c *cobra.Command, r *runner.Result) string {
	flags := testcmd.GivenFlags(c, "seed", "shard", "jobs")
	return fmt.Sprintf("%s%s --seed %d --jobs %d", c.CommandPath(), flags, r.Seed, r.Jobs)
}

// runApplication loads the application, searches or replays its modules, adds the native run of each raft.FSM, and
// prints the result. scratch is a temporary directory for the copy of --data.
func (o *fuzzOptions) runApplication(c *cobra.Command, cfg Config, scratch string) error {
	if err := o.outcalls.Open(c); err != nil {
		return err
	}
	// Open has validated the file, so parsing fails only if --outcalls was not given.
	if answers, err := outcall.ParseAnswers(o.outcalls.Answers); err == nil {
		cfg.Outcalls = answers.Alternatives
	}

	cli.SetStep(c, "reading the application")

	// Recording a command, testing snapshots and replaying a log all need the package's raft.FSM as the program.
	selectsFSM := func(path string) bool { return sequence.FailsOnSnapshots(path) || sequence.HasLog(path) }
	inFile := slices.ContainsFunc(o.replays, selectsFSM) || selectsFSM(o.corpus)
	if records := c.Flags().NArg() > 0; records || inFile || cfg.FailOn.Has(sequence.ProblemSnapshots) {
		o.spec.SelectFSM(c.Context(), cli.SlowSteps(c))
	}

	app := cli.NewApp(c, o.spec)
	defer app.Close()
	app.Olds = o.oldVersions
	app.Warn = func(note string) { o.notes = append(o.notes, note) }
	app.ReplaysJSON = slices.ContainsFunc(o.replays, sequence.HasJSONCall) || sequence.HasJSONCall(o.corpus)
	o.shard.Watch(app)
	if err := app.OpenFuzz(c.Context(), &cfg.Config, cfg.Seed, scratch); err != nil {
		return err
	}
	o.modules = app.Modules

	// The shards of a campaign must all test the same program, with the same outcalls and old modules.
	inputs := [][]byte{o.outcalls.Answers}
	for _, k := range cfg.Canisters {
		if k.Old != nil {
			inputs = append(inputs, k.Old.Wasm)
		}
	}
	o.shard.IdentifyProgram(app, inputs...)

	target, err := runner.NewTarget(cfg.Config)
	if err != nil {
		return err
	}
	cli.SetTerms(c, target.Terms())
	if _, err := twin.Programs(target, cfg.FailOn); err != nil {
		return err
	}

	// Check the remaining flags and files before anything slow begins.
	out := newFuzzOutput(c, o, &cfg)
	nativeRun := out.newNativeRun(target)
	if err := nativeRun.SetUpgrades(o.oldVersions, cfg.failOnUpgrade); err != nil {
		return cli.UsageError(c, err)
	}
	sequences, err := o.readReplays(target, nativeRun)
	if err != nil {
		return err
	}
	if err := nativeRun.CheckRace(); err != nil {
		return cli.UsageError(c, err)
	}
	if err := out.begin(); err != nil {
		return err
	}

	if err := o.recordCommand(c, target); err != nil {
		return err
	}
	if os.Getenv("GOGC") == "" {
		// Collect garbage less often: the live heap is small, and each step allocates.
		defer debug.SetGCPercent(debug.SetGCPercent(400))
	}

	// If --replay has only logs of the native judge, no module runs, and result stays nil.
	var result *runner.Result
	if len(sequences) > 0 || len(o.replays) == 0 {
		if result, err = out.runModules(app, nativeRun, sequences); err != nil {
			return err
		}
	}
	result = nativeRun.Add(c, result)
	out.phases.End()
	if err := nativeRun.UnusableOld(); err != nil && result.Verdict != verdict.Violation {
		return err
	}

	// An old version without a module is identified by the source hash from its native build.
	if ids := nativeRun.UnbuiltIDs(); ids != nil {
		o.shard.IdentifyProgram(app, append(inputs, ids...)...)
	}
	result.Notes = append(result.Notes, out.notes...)
	result.KeptGoing = out.cfg.KeepGoing
	return out.finish(result)
}

// runModules replays the sequences, or searches if there are none. It gives the search's logs to the native run.
func (f *fuzzOutput) runModules(app *application.App, nativeRun *fsmcmd.NativeRun,
	sequences []*sequence.Sequence) (result *runner.Result, err error) {
	ctx, forget := cli.CancelledBySignal(f.cmd, "ending the search")
	defer forget()

	if len(sequences) > 0 {
		if err := f.dropUnusedOldModules(nativeRun, sequences); err != nil {
			return nil, err
		}
		f.beginPhase("compiling and replaying")
		result, err = twin.Replay(ctx, nativeRun.Target, sequences)
		if err == nil {
			err = twin.TryOrders(ctx, nativeRun.Target, sequences, result)
		}
	} else {
		phase := func(name string) {
			f.beginPhase(name)
			app.SaveCompiled() // cache the compiled code now, since the search may be killed
		}
		options := f.cfg.Options
		options.JudgedElsewhere = nativeRun.TakeCorpus(options.Corpus)
		listener := fuzz.Listener{Phase: phase, Progress: f.showSearchProgress, Found: f.printFound,
			Logs: nativeRun.SetLogs}
		result, err = f.searchModules(ctx, nativeRun, options, listener)
	}
	f.phases.End()
	if errors.Is(err, context.Canceled) {
		return nil, &cli.ExitError{Code: cli.ExitUndecided, Err: errors.New("interrupted: there is no verdict")}
	}
	if err != nil {
		return nil, err
	}

	f.addNativeTests(ctx, result)
	nativeRun.Interrupted = ctx.Err() != nil
	return result, nil
}

// readReplays reads the files of --replay. It returns the modules' sequences, and gives the native judge's logs to
// nativeRun.
func (o *fuzzOptions) readReplays(t *runner.Target, nativeRun *fsmcmd.NativeRun) (sequences []*sequence.Sequence,
	err error) {
	for _, path := range o.replays {
		files, err := sequence.ReplayFiles(path)
		for i := 0; i < len(files) && err == nil; i++ {
			var isTaken bool
			if isTaken, err = nativeRun.TakeReplay(files[i]); !isTaken {
				var s *sequence.Sequence
				s, err = t.ReadFile(files[i])
				sequences = append(sequences, s)
			}
		}
		if err != nil {
			return nil, fmt.Errorf("--replay: %w", err)
		}
	}
	return sequences, nil
}
