package chaoscmd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/fuzzer"
)

// fuzzOptions are the flags of cluster fuzz.
type fuzzOptions struct {
	fuzzApplication
	off, failOn, without []string
	selfCalls, keepGoing bool
	seed, steps          uint64
	duration             time.Duration
	jobs                 int
	corpus, cache, out   string
	replays              []string
	json                 bool
}

const maxFuzzJobs = 256

// NewFuzzCommand returns the command cluster fuzz.
func NewFuzzCommand() *cobra.Command {
	o := &fuzzOptions{}
	c := &cobra.Command{
		Use:     "fuzz --module [NAME=]FILE...",
		GroupID: cli.GroupRun,
		Short:   "Search for calls, delivery orders and faults that break an application",
		Long: `Searches for a sequence of calls, delivery orders and faults that breaks an application, shrinks it,
and saves it as a text file. It runs the state machine in this process, without Raft.

The application states its rules as Boolean queries without arguments:
  invariant_*   must be true after every step
  at_rest_*     must be true when no call is outstanding and timers have run
An upgrade that traps or runs out of fuel is a violation too.

The calls come from the simulated users user1, user2, user3, owner (who installs the modules) and
anonymous. If a module has canister_inspect_message, a canister named outsider calls too, since that
hook does not see calls from canisters. In the arguments of --init, --upgrade-arg, --call and
--query, ${NAME} stands for the principal (the ID) of that user or module.

Exit codes: 0 no violation was found, 1 a violation, 2 undecided (for example, there was nothing to
check, no update succeeded, or the search was interrupted), 3 usage error or the search could not
run.`,
		Example: `  cluster fuzz --module app.wasm
  cluster fuzz --module bank.wasm --module shop.wasm --init 'shop=(principal "${bank}")'
  cluster fuzz --module app=new.wasm --upgrade-from app=old.wasm
  cluster fuzz --module app.wasm --replay fuzz/`,
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c) },
	}
	o.register(c)
	o.outcalls.RegisterFile(c)
	f := c.Flags()
	f.StringSliceVar(&o.off, "no", nil,
		"do not inject these `faults` (see docs/fuzzing.md): "+
			"all, or some of "+fuzzer.Set[fuzzer.Fault](fuzzer.Faults).String())
	f.BoolVar(&o.selfCalls, "self-calls", false, "also inject faults into a canister's calls to itself")
	f.StringSliceVar(&o.failOn, "fail-on", nil,
		"treat these `warnings` as violations: \"all\", or a list of \"traps\" (a method traps), \"fuel\" (a method "+
			"uses over half its fuel limit), \"memory\" (repeated calls keep growing the memory), \"calls\" (calls "+
			"between canisters never finish)")
	f.BoolVar(&o.keepGoing, "keep-going", false,
		"keep searching after a violation; each parallel search (see --jobs) stops after 32 distinct violations")
	f.Uint64Var(&o.seed, "seed", 0,
		"seed of the search; the same --seed, --steps and --jobs repeat a search exactly (default: random)")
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
	f.StringVar(&o.cache, "module-cache", "",
		"cache compiled modules in this `directory`, which must be writable only by you (default: no cache)")
	f.BoolVar(&o.json, "json", false, "print the result as JSON")
	f.StringSliceVar(&o.without, "without", nil,
		"turn off these `parts` of the fuzzer, to measure their benefit: guidance (coverage feedback), states "+
			"(resuming from saved states)")
	return c
}

// config validates the flags that control the search and converts them to a fuzzer.Config. fuzzApplication.open
// adds the application later.
func (o *fuzzOptions) config(c *cobra.Command) (cfg fuzzer.Config, err error) {
	changed := c.Flags().Changed
	for _, flag := range []string{"no", "keep-going", "seed", "steps", "duration", "jobs", "corpus", "without"} {
		if len(o.replays) > 0 && changed(flag) {
			return cfg, fmt.Errorf("--%s is for a search, not for --replay", flag)
		}
	}
	cfg = fuzzer.Config{SelfCalls: o.selfCalls, Seed: o.seed, Steps: o.steps, Duration: o.duration, Jobs: o.jobs,
		KeepGoing: o.keepGoing, Corpus: o.corpus, Cache: o.cache}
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
	if !changed("seed") {
		cfg.Seed = 1 + rand.Uint64N(1_000_000)
	}
	if !changed("jobs") {
		cfg.Jobs = runtime.GOMAXPROCS(0)
	}
	if changed("steps") && !changed("duration") {
		cfg.Duration = 0
	}
	if cfg.Off, err = fuzzer.ParseSet(o.off, fuzzer.Faults); err != nil {
		return cfg, fmt.Errorf("--no: %w", err)
	}
	if cfg.FailOn, err = fuzzer.ParseSet(o.failOn, fuzzer.Warnings); err != nil {
		return cfg, fmt.Errorf("--fail-on: %w", err)
	}
	techniques := []fuzzer.Technique{fuzzer.TechniqueGuidance, fuzzer.TechniqueStates}
	if cfg.Without, err = fuzzer.ParseSet(o.without, techniques); err != nil {
		return cfg, fmt.Errorf("--without: %w", err)
	}
	return cfg, nil
}

func (o *fuzzOptions) run(c *cobra.Command) error {
	cfg, err := o.config(c)
	if err == nil {
		err = o.check()
	}
	if err != nil {
		return cli.UsageError(c, err)
	}
	if o.data == "" {
		return o.runIn(c, cfg, "")
	}
	return cli.WithScratch(c, func(dir string) error { return o.runIn(c, cfg, dir) })
}

// runIn loads the application, then searches or replays, and prints the result. scratch is a temporary directory for
// the copy of --data.
func (o *fuzzOptions) runIn(c *cobra.Command, cfg fuzzer.Config, scratch string) error {
	if err := o.open(c, &cfg, scratch); err != nil {
		return err
	}
	target, err := fuzzer.NewTarget(cfg)
	if err != nil {
		return err
	}
	sequences, err := o.readReplays(target)
	if err != nil {
		return err
	}
	out := newFuzzOutput(c, o, &cfg)
	if err := out.begin(); err != nil {
		return err
	}
	if os.Getenv("GOGC") == "" {
		// Collect garbage less often: the live heap is small, and each step allocates.
		defer debug.SetGCPercent(debug.SetGCPercent(400))
	}
	ctx, forget := cli.CancelledBySignal(c, "ending the search")
	defer forget()
	var result *fuzzer.Result
	if len(sequences) > 0 {
		result, err = target.Replay(ctx, sequences)
	} else {
		result, err = target.Search(ctx,
			fuzzer.Listener{Phase: out.phase, Progress: out.progress, Found: out.found})
	}
	if errors.Is(err, context.Canceled) {
		return &cli.ExitError{Code: cli.ExitUndecided, Err: errors.New("interrupted: there is no verdict")}
	}
	if err != nil {
		return err
	}
	return out.end(result)
}

func (o *fuzzOptions) readReplays(t *fuzzer.Target) (sequences []*fuzzer.Sequence, err error) {
	for _, path := range o.replays {
		files := []string{path}
		if info, statErr := os.Stat(path); statErr == nil && info.IsDir() {
			if files, err = fuzzer.SequenceFiles(path); err == nil && len(files) == 0 {
				err = fmt.Errorf("%s has no .txt file", path)
			}
		}
		for i := 0; i < len(files) && err == nil; i++ {
			var s *fuzzer.Sequence
			s, err = t.ReadSequence(files[i])
			sequences = append(sequences, s)
		}
		if err != nil {
			return nil, fmt.Errorf("--replay: %w", err)
		}
	}
	return sequences, nil
}
