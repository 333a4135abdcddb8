package chaoscmd

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/application"
	"github.com/lockstep-raft/lockstep/internal/appproperty"
	"github.com/lockstep-raft/lockstep/internal/fuzzer"
	"github.com/lockstep-raft/lockstep/internal/outcall"
	"github.com/lockstep-raft/lockstep/internal/storedstate"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// fuzzApplication are the flags of cluster fuzz that describe the application.
type fuzzApplication struct {
	outcalls               cli.Outcalls
	modules, dids, inits   []string
	olds, upgradeArgs      []string
	limits, calls, queries []string
	caller, data, workload string

	canisters []fuzzer.Canister
	// principals maps the name of each simulated user and each canister to its principal.
	principals map[string]string
	// notes are the remarks for the user that came up while --data was read.
	notes []string
}

func (o *fuzzApplication) register(c *cobra.Command) {
	f := c.Flags()
	f.StringArrayVar(&o.modules, "module", nil, "a module to test: [NAME=]FILE.wasm or .wat (repeatable)")
	f.StringArrayVar(&o.dids, "did", nil,
		"Candid interface (.did) file to use instead of the one embedded in a module; with several canisters, "+
			"NAME=FILE (repeatable)")
	f.StringArrayVar(&o.inits, "init", nil,
		"install argument of the --module, as ARG, or as NAME=ARG if there are several canisters (repeatable; alias: "+
			"--arg). By default, the argument is generated from the Candid interface, or is empty if there is none")
	f.StringArrayVar(&o.olds, "upgrade-from", nil,
		"older .wasm file to install first, to test the upgrade from it to --module; with several canisters, "+
			"NAME=FILE (repeatable)")
	f.StringArrayVar(&o.upgradeArgs, "upgrade-arg", nil,
		"argument for upgrades, as ARG, or as NAME=ARG if there are several canisters (repeatable; default: the "+
			"install argument). The install argument of a canister from --data is unknown: if it takes one, it is "+
			"upgraded only if you set this flag")
	f.StringVar(&o.data, "data", "",
		"start from the state in this backup file or data directory. If a --module has the name of a canister in "+
			"that state, the search tests upgrading the canister to that module")
	f.StringVar(&o.caller, "caller", "", "principal (caller ID) of the user \"owner\", who installs the modules")
	f.StringSliceVar(&o.limits, "limits", nil,
		"resource limits (see cluster limits) to set on every canister of --module and --data, such as "+
			"Fuel=20000000,InstallFuel=1000000000")
	f.StringArrayVar(&o.calls, "call", nil,
		"update for the users to call: '[WEIGHT] [NAME.]METHOD [ARG]'; WEIGHT is its relative frequency, NAME its "+
			"canister; without ARG, arguments are generated. With --call or --query, the users call only the methods "+
			"that these flags name (repeatable)")
	f.StringArrayVar(&o.queries, "query", nil, "query for the users to call, in the syntax of --call (repeatable)")
	f.StringVar(&o.workload, "workload", "",
		"JSON Lines file of messages; the search runs the first 1000 once, and uses them as its starting point "+
			"(format: docs/workloads.md)")
	cli.Alias(c, "arg", "init")
}

func (o *fuzzApplication) check() error {
	if len(o.modules) == 0 && o.data == "" {
		return errors.New("there is nothing to test: give --module FILE.wasm, or --data")
	}
	return nil
}

// flags returns the flags that describe the application as command-line text, for the printed --replay command.
func (o *fuzzApplication) flags() string {
	return flagText("data", o.data) + flagText("module", o.modules...) + flagText("did", o.dids...) +
		flagText("init", o.inits...) + flagText("upgrade-from", o.olds...) + flagText("upgrade-arg", o.upgradeArgs...) +
		flagText("caller", o.caller) + flagText("limits", o.limits...) + o.outcalls.Text()
}

// open reads the files that the flags name into cfg.
func (o *fuzzApplication) open(c *cobra.Command, cfg *fuzzer.Config, scratch string) (err error) {
	if o.caller != "" {
		if cfg.Owner, err = fsm.ParseCaller(o.caller); err != nil {
			return fmt.Errorf("--caller: %w", err)
		}
	}
	if err := o.outcalls.Open(c); err != nil {
		return err
	}
	// Open has validated the file, so parsing fails only if --outcalls was not given.
	if answers, err := outcall.ParseAnswers(o.outcalls.Answers); err == nil {
		cfg.Outcalls = answers.Respond
	}
	next := fsm.CanisterID(1)
	if o.data != "" {
		if next, err = o.openData(c, cfg, scratch); err != nil {
			return err
		}
	}
	if err := o.openModules(c, next); err != nil {
		return err
	}
	if err := o.describe(c, cfg.Owner); err != nil {
		return err
	}
	cfg.Canisters = o.canisters
	return o.openCalls(c, cfg)
}

// openData adds the canisters of --data to the application. It returns the ID that the next new canister will get.
func (o *fuzzApplication) openData(c *cobra.Command, cfg *fuzzer.Config, scratch string) (fsm.CanisterID, error) {
	progress := func(step string) { cli.SetStep(c, step) }
	state, err := storedstate.Open(c.Context(), o.data, storedstate.Options{Scratch: scratch, Progress: progress})
	if err != nil {
		return 0, fmt.Errorf("--data: %w", err)
	}
	modules, err := state.Modules()
	if err != nil {
		return 0, fmt.Errorf("--data: %w", err)
	}
	for i, m := range modules {
		o.canisters = append(o.canisters,
			fuzzer.Canister{Module: m, ID: state.Contents.Canisters[i].ID, Restored: true})
	}
	o.notes = state.Notes
	cfg.Restore = func(m *fsm.Machine) error {
		checkpoint, err := snapshot.OpenDirLazily(state.Checkpoint)
		if err != nil {
			return err
		}
		return errors.Join(m.RestoreCheckpoint(checkpoint), checkpoint.Close())
	}
	return state.Contents.NextCanister, nil
}

func (o *fuzzApplication) canister(name string) *fuzzer.Canister {
	if i := slices.IndexFunc(o.canisters, func(c fuzzer.Canister) bool { return c.Name == name }); i >= 0 {
		return &o.canisters[i]
	}
	return nil
}

// openModules adds the canisters of --module in the order of their names, as run and chaos install them.
func (o *fuzzApplication) openModules(c *cobra.Command, next fsm.CanisterID) error {
	var modules []workload.Module
	for _, text := range o.modules {
		m, err := readModule(c, text)
		if err != nil {
			return err
		}
		modules = append(modules, m)
	}
	modules, err := workload.CompleteModules(modules, nil)
	if err != nil {
		return err
	}
	limits := fsm.ExpandUnits(strings.Join(o.limits, " "))
	if err := fsm.CheckCanisterLimits(limits); limits != "" && err != nil {
		return fmt.Errorf("--limits: %w", err)
	}
	for _, m := range modules {
		if restored := o.canister(m.Name); restored != nil {
			restored.Old, restored.Module = new(restored.Module), m
		} else {
			for slices.ContainsFunc(o.canisters, func(c fuzzer.Canister) bool { return c.ID == next }) {
				// Skip an ID that a canister of --data already has, having been created with specified_id.
				next++
			}
			o.canisters, next = append(o.canisters, fuzzer.Canister{Module: m, ID: next}), next+1
		}
	}
	for i := range o.canisters {
		o.canisters[i].Limits = limits
	}
	return nil
}

// perCanister parses the values of a repeatable NAME=VALUE flag, and calls do with each named canister and its value.
// If there is only one canister, NAME= may be left out. For --init it must then be left out: as in cluster run, the
// whole value is the argument, which may itself contain "=".
func (o *fuzzApplication) perCanister(
	flag string, values []string, do func(*fuzzer.Canister, string) error,
) error {
	var names []string
	for _, c := range o.canisters {
		names = append(names, c.Name)
	}
	assigned, err := appproperty.ByModule(values, names)
	if flag == "init" || flag == "upgrade-arg" {
		assigned, err = appproperty.Inits(values, names, o.principals)
	}
	for _, name := range slices.Sorted(maps.Keys(assigned)) {
		if value := assigned[name]; err == nil && len(names) == 1 && flag != "init" {
			err = do(o.canister(name), strings.TrimPrefix(value, name+"="))
		} else if err == nil {
			err = do(o.canister(name), value)
		}
	}
	if err != nil && !strings.HasPrefix(err.Error(), "--"+flag) {
		return fmt.Errorf("--%s: %w", flag, err)
	}
	return err
}

// describe gives each canister its environment variables, and applies --did, --upgrade-from, --init and --upgrade-arg
// to it.
func (o *fuzzApplication) describe(c *cobra.Command, owner []byte) error {
	principals := map[string]string{}
	for _, c := range o.canisters {
		principals[c.Name] = canister.PrincipalText(canister.Principal(uint64(c.ID)))
	}
	variables := appproperty.Variables(principals)
	for i := range o.canisters {
		o.canisters[i].Variables = variables
	}
	o.principals = fuzzer.Users(owner)
	maps.Copy(o.principals, principals)
	return errors.Join(
		o.perCanister("did", o.dids, func(k *fuzzer.Canister, path string) error {
			d, err := application.ReadInterface(cli.Files(c), path)
			if err == nil {
				k.Describe(d)
			}
			return err
		}),
		o.perCanister("upgrade-from", o.olds, func(k *fuzzer.Canister, path string) error {
			if k.Restored {
				return fmt.Errorf("canister %s begins with its module in --data", k.Name)
			}
			old, err := readModule(c, k.Name+"="+path)
			if err != nil {
				return errors.New("--upgrade-from" + strings.TrimPrefix(err.Error(), "--module"))
			}
			old.Variables = variables
			if k.Old = &old; old.Interface == nil && k.Interface != nil {
				old.Describe(k.Interface)
			}
			return nil
		}),
		o.perCanister("init", o.inits, func(k *fuzzer.Canister, text string) (err error) {
			if k.Restored {
				return fmt.Errorf("canister %s is installed already, in --data: use --upgrade-arg", k.Name)
			}
			if k.Old == nil {
				k.Arg, err = application.InitArgument(&k.Module, text)
			} else if k.Old.Arg, err = application.InitArgument(k.Old, text); err == nil {
				if k.Arg, err = application.InitArgument(&k.Module, text); err != nil && len(o.upgradeArgs) > 0 {
					// The text need not fit the new version of the module, which may get its argument from
					// --upgrade-arg.
					err = nil
				}
			}
			return err
		}),
		o.perCanister("upgrade-arg", o.upgradeArgs, func(k *fuzzer.Canister, text string) (err error) {
			if k.UpgradeArg, err = application.InitArgument(&k.Module, text); err != nil {
				k.UpgradeArg, err = untypedArgument(text, err)
			}
			return err
		}))
}

// untypedArgument encodes an upgrade argument that does not match the types of the install argument. A Candid interface
// does not describe upgrades, so the types are inferred from the text. Integers need annotations, as in (5 : nat).
// typed is the error from encoding with the install types; it is returned if inference fails too.
func untypedArgument(text string, typed error) ([]byte, error) {
	arg, err := candid.Encode(text, nil)
	if err != nil {
		return nil, typed
	}
	parts, _ := candid.Parts(nil, arg)
	if !strings.Contains(text, ":") && slices.ContainsFunc(parts,
		func(p candid.Part) bool { return p.Type.Kind == candid.Int }) {
		return nil, fmt.Errorf("%w; if upgrades take other types than installations, write them: (5 : nat)", typed)
	}
	return arg, nil
}

// workloadSeeds is how many messages of --workload seed the search.
const workloadSeeds = 1000

// openCalls reads --call, --query and --workload.
func (o *fuzzApplication) openCalls(c *cobra.Command, cfg *fuzzer.Config) (err error) {
	var modules []workload.Module
	for _, c := range o.canisters {
		modules = append(modules, c.Module)
	}
	if len(modules) == 0 {
		return fmt.Errorf("--data %s has no canister", o.data)
	}
	resolved := func(texts []string) (out []string) {
		for _, text := range texts {
			// An unknown ${NAME} is not an error here: a call's argument may contain any text.
			expanded, _ := appproperty.Expand(text, o.principals)
			out = append(out, expanded)
		}
		return out
	}
	own := &ownOptions{calls: resolved(o.calls), queries: resolved(o.queries)}
	if cfg.Calls, err = application.ParseCalls(own.calls, own.queries, modules); err != nil || o.workload == "" {
		return err
	}
	text, err := cli.ReadLimited(c, o.workload, workload.MaxBytes)
	if err != nil {
		return fmt.Errorf("--workload: %w", err)
	}
	w, err := workload.Parse(bytes.NewReader(text), o.workload)
	if err == nil {
		w, err = w.For(modules)
	}
	if err != nil {
		return err
	}
	for _, name := range w.Canisters() {
		if o.canister(name) == nil {
			return fmt.Errorf("--workload calls canister %s, which is no --module", name)
		}
	}
	for i := range min(w.Len(), workloadSeeds) {
		cfg.Messages = append(cfg.Messages, w.Message(cfg.Seed, i))
	}
	return nil
}

// flagText returns command-line text that repeats a flag for each nonempty value.
func flagText(flag string, values ...string) (text string) {
	for _, v := range values {
		if v != "" {
			text += " --" + flag + " " + cli.QuoteArg(v)
		}
	}
	return text
}
