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

// This file has the parts of cluster fuzz that concern the native judge of a raft.FSM: it translates the flags for
// package fsmcmd, and shows the judge's progress.

// runNativeMachine searches or replays a machine whose tests declare lockstepFSM, and prints the result. It takes the
// place of runApplication, and builds no module.
func (o *fuzzOptions) runNativeMachine(c *cobra.Command, cfg Config, machine fsmcmd.Machine) error {
	changed := c.Flags().Changed
	out := o.machineOutput(c, cfg)
	if err := out.begin(); err != nil {
		return err
	}

	s := &fsmcmd.Search{Machine: machine, Corpus: o.corpus, Replays: o.replays, NoUnitTests: o.spec.NoUnitTests,
		SearchCommand: c.CommandPath() + testcmd.GivenFlags(c)}
	s.Options = cfg.judgeOptions()
	s.Options.FinishRecorded = !changed("duration") && !changed("steps")
	s.Options.NeedAllKinds = cfg.FailOn.Has(sequence.ProblemNeverSucceeded)
	s.Listener = out.machineListener()
	s.Built = func(id string) { o.shard.IdentifyMachine(machine.Name, id) }
	if out.writesFiles() {
		s.Out = o.out
	}
	if old := o.oldVersions[machine.Name]; old != nil {
		s.Upgrade = &fsmcmd.Upgrade{From: old, FailOn: cfg.failOnUpgrade}
	}
	if c.Flags().NArg() > 0 {
		s.Command = new(commandToRecord(c))
	}

	if o.corpus != "" {
		err := os.MkdirAll(o.corpus, 0o777)
		if s.Command != nil { // fail now, and not after a long recording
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
	return out.finish(result)
}

// judgeOptions returns the options of the native judge, for a machine with lockstepFSM and for a native run alike.
func (cfg *Config) judgeOptions() fsmcheck.Options {
	return fsmcheck.Options{Seed: cfg.Seed, Steps: cfg.Steps, Duration: cfg.Duration, Jobs: cfg.Jobs,
		KeepGoing: cfg.KeepGoing, FailOnPanics: cfg.FailOn.Has(sequence.ProblemTrap), NoCrashes: cfg.noCrashes,
		FailOnDiskErrors: cfg.failOnDiskErrors, Race: cfg.race, FailOnRaces: cfg.failOnRaces}
}

// checkCrashFlags returns an error if --no or --fail-on disk-errors can have no effect. machine is nil unless the
// module's tests declare lockstepFSM.
func (o *fuzzOptions) checkCrashFlags(cfg Config, machine *fsmcmd.Machine) error {
	const needsDisk = " is for a raft.FSM on disk, whose tests declare lockstepFSM(t) (see docs/raft-fsm.md)"
	switch {
	case machine != nil && cfg.failOnDiskErrors && cfg.noCrashes:
		return errors.New("--fail-on disk-errors needs the failing writes that --no leaves out: remove one of them")
	case machine != nil:
		return nil
	case cfg.failOnDiskErrors:
		return errors.New("--fail-on disk-errors" + needsDisk)
	case len(o.replays) > 0 && len(o.disabledFaults) > 0:
		return errors.New("--no is for a search, not for --replay")
	case cfg.noCrashes && len(cfg.Off) < len(sequence.Faults): // "--no all" is allowed
		return errors.New("--no crashes" + needsDisk)
	}
	return nil
}

// replayFlags returns the flags for crashes, disk errors and races that the replay of v must repeat. Only a log of the
// native judge needs any.
func (f *fuzzOutput) replayFlags(r *runner.Result, v *runner.Failure) (flags []string) {
	if !bytes.HasPrefix(v.Text, []byte(sequence.LogFormatName)) {
		return nil
	}

	if f.cfg.noCrashes && r.UsesLockstepFSM {
		flags = append(flags, "--no", string(sequence.FaultCrashes))
	}
	if v.CrossesVersions {
		return flags
	}

	if f.cfg.failOnDiskErrors {
		flags = append(flags, "--fail-on", string(fsmcmd.ProblemDiskErrors))
	}
	if f.opts.race {
		flags = append(flags, "--race")
	}
	if f.cfg.failOnRaces {
		flags = append(flags, "--fail-on", string(fsmcmd.ProblemRaces))
	}
	return flags
}

// machineListener returns the callbacks that show the progress of the native judge. Its Built is nil.
func (f *fuzzOutput) machineListener() fsmcmd.Listener {
	return fsmcmd.Listener{
		Phase: func(name string) {
			f.lastProgress = 0 // each phase counts its own seconds
			f.beginPhase(name)
		},
		Progress: f.showProgress,
		Found:    f.printFound,
	}
}

// newNativeRun returns the native run for the raft.FSMs among the modules of t.
func (f *fuzzOutput) newNativeRun(t *runner.Target) *fsmcmd.NativeRun {
	s := &fsmcmd.NativeRun{Target: t, Listener: f.machineListener(), Dirs: application.PackageDirs(f.opts.spec.Modules),
		NoUnitTests: f.opts.spec.NoUnitTests, Options: f.cfg.judgeOptions()}
	if f.writesFiles() {
		s.Out = f.opts.out
	}
	return s
}

// machineOutput returns the output for a machine that runs natively, and so has none of a module's faults.
func (o *fuzzOptions) machineOutput(c *cobra.Command, cfg Config) *fuzzOutput {
	cfg.Off = sequence.Faults
	return newFuzzOutput(c, o, &cfg)
}
