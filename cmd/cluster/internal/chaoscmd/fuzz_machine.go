package chaoscmd

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fsmcmd"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmcheck"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/run/application"
)

// runMachine is like runIn for a raft.FSM that runs natively.
func (o *fuzzOptions) runMachine(c *cobra.Command, cfg fuzzConfig, machine fsmcmd.Machine) error {
	changed := c.Flags().Changed
	out := o.machineOutput(c, cfg)
	if err := out.begin(); err != nil {
		return err
	}

	s := &fsmcmd.Search{Machine: machine, Corpus: o.corpus, Replays: o.replays, NoUnitTests: o.own.NoUnitTests,
		Again: c.CommandPath() + givenFlags(c)}
	s.Options = fsmcheck.Options{
		Seed: cfg.Seed, Steps: cfg.Steps, Duration: cfg.Duration, Jobs: cfg.Jobs, KeepGoing: cfg.KeepGoing,
		FinishRecorded: !changed("duration") && !changed("steps"),
		FailOnPanics:   cfg.FailOn.Has(sequence.ProblemTrap),
		NeedAllKinds:   cfg.FailOn.Has(sequence.ProblemNeverSucceeded),
	}
	s.Listener = out.machineListener()
	s.Built = func(id string) { o.shard.identifyMachine(machine.Name, id) }
	if out.saves() {
		s.Out = o.out
	}
	if old := o.olds[machine.Name]; old != nil {
		s.Upgrade = &fsmcmd.Upgrade{From: old, FailOnRollback: cfg.failOnRollback}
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
	out.phases.end()
	if err != nil {
		return err
	}
	return out.end(result)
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

// newSupplement returns the native judge of the raft.FSMs among the modules.
func (f *fuzzOutput) newSupplement(t *runner.Target) *fsmcmd.Supplement {
	cfg := f.cfg
	s := &fsmcmd.Supplement{Target: t, Listener: f.machineListener(), Dirs: application.PackageDirs(f.o.own.Modules),
		NoUnitTests: f.o.own.NoUnitTests}
	s.Options = fsmcheck.Options{Seed: cfg.Seed, Steps: cfg.Steps, Duration: cfg.Duration, Jobs: cfg.Jobs,
		KeepGoing: cfg.KeepGoing, FailOnPanics: cfg.FailOn.Has(sequence.ProblemTrap)}
	if f.saves() {
		s.Out = f.o.out
	}
	return s
}

// machineOutput returns the output for a machine that runs natively, and so has no injected faults.
func (o *fuzzOptions) machineOutput(c *cobra.Command, cfg fuzzConfig) *fuzzOutput {
	cfg.Off = sequence.Faults
	return newFuzzOutput(c, o, &cfg)
}
