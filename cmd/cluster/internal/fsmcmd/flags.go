package fsmcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// A machine that runs only natively supports a subset of the flags of cluster fuzz. This file detects such a machine,
// and refuses the other flags.

// Machine is a --module whose package's tests declare lockstepFSM.
type Machine struct {
	// Name is the module's name, as in --module NAME=PATH.
	Name string
	// Dir is the package's directory.
	Dir string
}

// supportedFlags are the flags that work for a Machine. All others are refused, so a new flag is never ignored.
var supportedFlags = []string{"module", "no-unit-tests", "fail-on", "keep-going", "seed", "shard", "steps", "duration",
	"jobs", "corpus", "replay", "out", "json", "junit", "upgrade-from", "no", "race"}

// supportedFailOn are the values of --fail-on that work, besides "all".
var supportedFailOn = sequence.Set[sequence.Problem]{sequence.ProblemTrap, sequence.ProblemNeverSucceeded,
	sequence.ProblemNondeterminism, sequence.ProblemSnapshots, ProblemRollback, ProblemDiskErrors, ProblemRaces,
	ProblemUpgradeDifferences}

// GroupRefusedFlags gives the flags of c that do not work for a machine their own heading in the help.
func GroupRefusedFlags(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(supportedFlags, f.Name) {
			cli.GroupFlag(c, f.Name, "Flags that need WebAssembly, and are refused with lockstepFSM(t):")
		}
	})
}

// Select returns the Machine among the values of --module, or nil if there is none. It returns a usage error if the
// other flags of c do not work for a Machine. failOn has the words of --fail-on.
func Select(c *cobra.Command, modules, failOn []string) (*Machine, error) {
	for _, module := range modules {
		name, dir := application.SplitModule(module)
		if !gobuild.IsPackage(dir) {
			continue
		}
		declares, err := gobuild.DeclaresNativeFSM(dir)
		if err != nil {
			return nil, fmt.Errorf("--module %s: %w", module, err)
		}
		if !declares {
			continue
		}

		err = checkFlags(c.Flags(), failOn)
		if len(modules) > 1 {
			err = errors.New("it must be the only --module")
		}
		if err != nil {
			return nil, cli.UsageError(c, fmt.Errorf("the tests of %s declare lockstepFSM, so its machine runs "+
				"natively, and not as WebAssembly: %w", dir, err))
		}
		return &Machine{Name: name, Dir: dir}, nil
	}
	return nil, nil
}

// checkFlags returns an error that names all flags that do not work.
func checkFlags(flags *pflag.FlagSet, failOn []string) error {
	var refused []string
	flags.Visit(func(f *pflag.Flag) {
		if !slices.Contains(supportedFlags, f.Name) {
			refused = append(refused, "--"+f.Name)
		}
	})
	for _, word := range failOn {
		if _, err := sequence.ParseSet([]string{word}, nil, supportedFailOn...); err != nil {
			refused = append(refused, "--fail-on "+strings.TrimSpace(word))
		}
	}
	off, _ := flags.GetStringSlice("no")
	for _, word := range off {
		if _, err := sequence.ParseSet([]string{word}, nil, sequence.FaultCrashes); err != nil {
			refused = append(refused, "--no "+strings.TrimSpace(word))
		}
	}

	if refused == nil {
		return nil
	}
	return fmt.Errorf("remove %s, which only WebAssembly supports", strings.Join(refused, ", "))
}
