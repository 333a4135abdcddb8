package chaoscmd

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fsmcmd"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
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
	s.Listener = fsmcmd.Listener{
		Phase: func(name string) {
			out.shown = 0 // each phase counts its own seconds
			out.phase(name)
		},
		Progress: out.showProgress,
		Found:    out.found,
		Built:    func(id string) { o.shard.identifyMachine(machine.Name, id) },
	}
	if out.saves() {
		s.Out = o.out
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

// machineOutput returns the output for a machine that runs natively, and so has no injected faults.
func (o *fuzzOptions) machineOutput(c *cobra.Command, cfg fuzzConfig) *fuzzOutput {
	cfg.Off = sequence.Faults
	return newFuzzOutput(c, o, &cfg)
}
