package chaoscmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
)

// chaosFlags are the flags of the command, in the order of its help.
var chaosFlags = []string{
	"sim", "real", "exact", "seed", "seeds", "budget", "shard", "plan", "duration", "nodes", "out", "jobs", "runs",
	"order", "show", "until", "until-round", "then-seed", "then-calm", "certain", "planted", "plant", "shrink",
	"rejudge", "json", "junit", "verbose", "module", "did", "init", "caller", "limits", "call", "query", "workload",
	"tracker", "module-cache", "no-properties", "data", "allow-outcall", "outcalls", "listen", "lie", "corpus",
	"upgrade-from", "upgrade-arg", "fail-on", "no-unit-tests", "direct",
}

// given returns the names of the flags that the user set.
func given(c *cobra.Command) []string {
	var names []string
	for _, name := range chaosFlags {
		if c.Flags().Changed(name) {
			names = append(names, name)
		}
	}
	return names
}

// checkAlone rejects flags that would be silently ignored in combination with others.
func (o *chaosOptions) checkAlone(given []string) error {
	switch {
	case o.turn.until == 0 && slices.Contains(given, "until"):
		return errors.New("--until 0s: use a moment after the start")
	case o.turn.round == 0 && slices.Contains(given, "until-round"):
		return errors.New("--until-round 0: use a round from 1 on")
	case o.turn.seed == 0 && slices.Contains(given, "then-seed"):
		return errors.New("--then-seed 0: use a seed from 1 on")
	case o.lie && o.sim:
		return errors.New("--lie is for real runs: use --plant to inject a bug into a simulation")
	case o.rejudge != "":
		return onlyWith(given, "rejudge", "it judges a report and runs nothing", "json", "junit", "verbose")
	case o.planted && o.real:
		return onlyWith(given, "planted", "it has one plan, and keeps no report", "real", "nodes", "duration", "json",
			"junit", "verbose")
	case o.planted:
		return onlyWith(given, "planted", "it has plans of its own and keeps no reports", "sim", "jobs", "json",
			"junit", "verbose")
	case o.shrink && slices.Contains(given, "junit"):
		return errors.New("--shrink does not go with --junit: its result is a plan")
	case o.jobs != 0 && o.seeds == "":
		return fmt.Errorf("--jobs is for --seeds: runs of one plan are made one after the other")
	}
	return nil
}

// onlyWith returns an error if the user combined flag with any flag that the list "with" does not allow. given lists
// the flags that the user set, and why is the reason that the error gives.
func onlyWith(given []string, flag, why string, with ...string) error {
	var others []string
	for _, name := range given {
		if name != flag && !slices.Contains(with, name) {
			others = append(others, "--"+name)
		}
	}
	if len(others) == 0 {
		return nil
	}
	return fmt.Errorf("--%s does not go with %s: %s", flag, strings.Join(others, " and "), why)
}

// checkOutcalls returns an error if --outcalls or --allow-outcall would have no effect, or if --allow-outcall is given
// for a run that must not reach the network: a simulation, or a run on --data.
func (o *chaosOptions) checkOutcalls() error {
	network := len(o.outcalls.Allow) > 0
	switch {
	case !network && o.outcalls.File == "":
	case len(o.own.Modules) == 0 && o.own.Data == "" && o.command.args == nil:
		return errors.New("--outcalls and --allow-outcall are for --module, --data or a command")
	case network && o.own.Data != "":
		return errors.New("a run on --data sends no outcalls: answer them with --outcalls FILE")
	case network && !o.real:
		return errors.New("a simulation sends no outcalls: answer them with --outcalls FILE, or use --real")
	}
	return nil
}

// checkExact returns an error if --exact is given without --real, or with options that would make the run unrepeatable:
// a command after "--", or --allow-outcall.
func (o *chaosOptions) checkExact() error {
	switch {
	case !o.exact:
	case !o.real:
		return errors.New("--exact is for --real: simulations are exact by themselves")
	case o.command.args != nil:
		return errors.New("--exact does not go with a command, which would run in real time")
	case len(o.outcalls.Allow) > 0:
		return errors.New("an exact run sends no outcalls: answer them with --outcalls FILE")
	}
	return nil
}

// traces returns the values of --show that name a simulation's traces.
func (o *chaosOptions) traces() []string {
	return slices.DeleteFunc(slices.Clone(o.show), func(what string) bool { return what == chaosrun.ShowState })
}

// checkShow validates --show.
func (o *chaosOptions) checkShow() error {
	if len(o.traces()) > 0 && (o.real || o.planted || o.shrink || o.seeds != "" || o.rejudge != "") {
		return errors.New("--show is for one simulated plan: --seed or --plan")
	}
	return chaosrun.ValidateShow(o.traces())
}
