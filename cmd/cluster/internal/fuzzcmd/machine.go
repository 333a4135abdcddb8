package fuzzcmd

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fsmcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// runMachine is like runIn for a raft.FSM that runs natively.
func (o *fuzzOptions) runMachine(c *cobra.Command, cfg Config, machine fsmcmd.Machine) error {
	changed := c.Flags().Changed
	out := o.machineOutput(c, cfg)
	if err := out.begin(); err != nil {
		return err
	}

	s := &fsmcmd.Search{Machine: machine, Corpus: o.corpus, Replays: o.replays, NoUnitTests: o.own.NoUnitTests,
		Again: c.CommandPath() + testcmd.GivenFlags(c)}
	s.Options = cfg.judgeOptions()
	s.Options.FinishRecorded = !changed("duration") && !changed("steps")
	s.Options.NeedAllKinds = cfg.FailOn.Has(sequence.ProblemNeverSucceeded)
	s.Listener = out.machineListener()
	s.Built = func(id string) { o.shard.IdentifyMachine(machine.Name, id) }
	if out.saves() {
		s.Out = o.out
	}
	if old := o.olds[machine.Name]; old != nil {
		s.Upgrade = &fsmcmd.Upgrade{From: old, FailOn: cfg.failOnUpgrade}
	}
	if c.Flags().NArg() > 0 {
		s.Command = new(commandToRecord(c))
	}
	if o.corpus != "" {
		err := os.MkdirAll(o.corpus, 0o777)
		if s.Command != nil { // a recording may take long
			err = errors.Join(err, checkWritable(o.corpus))
		}
		if err != nil {
			return fmt.Errorf("--corpus: %w", err)
		}
	}

	result, err := s.Run(c)
	out.phases.End()
	if err != nil {
		return err
	}
	return out.end(result)
}

// judgeOptions returns the options of any native judge.
func (cfg *Config) judgeOptions() fsmcheck.Options {
	return fsmcheck.Options{Seed: cfg.Seed, Steps: cfg.Steps, Duration: cfg.Duration, Jobs: cfg.Jobs,
		KeepGoing: cfg.KeepGoing, FailOnPanics: cfg.FailOn.Has(sequence.ProblemTrap), NoCrashes: cfg.noCrashes,
		FailOnDiskErrors: cfg.failOnDiskErrors, Race: cfg.race, FailOnRaces: cfg.failOnRaces}
}

// checkCrashFlags returns an error if --no or --fail-on disk-errors can have no effect. machine may be nil.
func (o *fuzzOptions) checkCrashFlags(cfg Config, machine *fsmcmd.Machine) error {
	const needsDisk = " is for a raft.FSM on disk, whose tests declare lockstepFSM(t) (see docs/raft-fsm.md)"
	switch {
	case machine != nil && cfg.failOnDiskErrors && cfg.noCrashes:
		return errors.New("--fail-on disk-errors needs the failing writes that --no leaves out: remove one of them")
	case machine != nil:
		return nil
	case cfg.failOnDiskErrors:
		return errors.New("--fail-on disk-errors" + needsDisk)
	case len(o.replays) > 0 && len(o.off) > 0:
		return errors.New("--no is for a search, not for --replay")
	case cfg.noCrashes && len(cfg.Off) < len(sequence.Faults):
		return errors.New("--no crashes" + needsDisk)
	}
	return nil
}

// replayFlags returns the flags for crashes and races that apply to the replay of v.
func (f *fuzzOutput) replayFlags(r *runner.Result, v *runner.Failure) (flags []string) {
	if !bytes.HasPrefix(v.Text, []byte(sequence.LogFormatName)) {
		return nil
	}

	if f.cfg.noCrashes && r.IsOfTest {
		flags = append(flags, "--no", string(sequence.FaultCrashes))
	}
	if v.CrossesVersions {
		return flags
	}

	if f.cfg.failOnDiskErrors {
		flags = append(flags, "--fail-on", string(fsmcmd.ProblemDiskErrors))
	}
	if f.o.race {
		flags = append(flags, "--race")
	}
	if f.cfg.failOnRaces {
		flags = append(flags, "--fail-on", string(fsmcmd.ProblemRaces))
	}
	return flags
}

// machineListener returns the functions that show the progress of a native judge. It leaves out Built.
func (f *fuzzOutput) machineListener() fsmcmd.Listener {
	return fsmcmd.Listener{
		Phase: func(name string) {
			f.shown = 0 // each phase counts its own seconds
			f.phase(name)
		},
		Progress: f.showProgress,
		Found:    f.found,
	}
}

// newNativeRun returns the native judge of the raft.FSMs among the modules.
func (f *fuzzOutput) newNativeRun(t *runner.Target) *fsmcmd.NativeRun {
	s := &fsmcmd.NativeRun{Target: t, Listener: f.machineListener(), Dirs: application.PackageDirs(f.o.own.Modules),
		NoUnitTests: f.o.own.NoUnitTests, Options: f.cfg.judgeOptions()}
	if f.saves() {
		s.Out = f.o.out
	}
	return s
}

// machineOutput returns the output for a machine that runs natively, and so has none of a module's faults.
func (o *fuzzOptions) machineOutput(c *cobra.Command, cfg Config) *fuzzOutput {
	cfg.Off = sequence.Faults
	return newFuzzOutput(c, o, &cfg)
}
