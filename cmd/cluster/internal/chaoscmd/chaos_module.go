package chaoscmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/application"
	"github.com/lockstep-raft/lockstep/memstore"
)

// ownOptions are the flags for running the user's own modules or data in place of the built-in canisters, and the
// results of reading them.
type ownOptions struct {
	modules          []string
	did, init        []string
	workload, caller string
	noProperties     bool
	calls, queries   []string
	limits           []string
	tracker          string
	data             string // --data; see data.go
	cache            string // shared directory of compiled modules; if "", each run has its own

	shared bool // share a module cache even without --module, for the modules that a command after "--" installs

	state       *workload.State       // the state read from --data
	read        []workload.Module     // the modules read from --module, or found in state
	text        []byte                // contents of the --workload file
	parsedCalls []workload.Call       // the parsed --call and --query flags
	compiler    *application.Compiler // precompiles modules into cache
	canisters   []chaos.Canister      // names, principals and properties, for the output
	noQueries   bool                  // the workload has no queries
}

func (o *ownOptions) register(c *cobra.Command) {
	f := c.Flags()
	f.StringArrayVar(&o.modules, "module", nil,
		"run [NAME=]FILE.wasm or .wat instead of the built-in canisters (repeatable)")
	o.registerArguments(c)
	f.StringVar(&o.workload, "workload", "",
		"JSON Lines file that lists or generates the messages for your canisters (format: docs/workloads.md)")
	f.StringVar(&o.tracker, "tracker", "",
		"mechanism that all replicas use to find the memory pages that your canisters write; cluster run --help "+
			"lists the choices (default: the plan chooses for each replica)")
	f.StringVar(&o.cache, "module-cache", "",
		"cache compiled modules in this `directory`, which must be writable only by you (default: a temporary one)")
}

// registerArguments adds the flags that say how modules are installed and called.
func (o *ownOptions) registerArguments(c *cobra.Command) {
	f := c.Flags()
	f.StringArrayVar(&o.did, "did", nil,
		"Candid interface (.did) file to use instead of the one embedded in your module; with several modules, "+
			"NAME=FILE (repeatable)")
	f.StringArrayVar(&o.init, "init", nil,
		"install argument of the --module, as ARG, or as NAME=ARG if there are several modules (repeatable; alias: "+
			"--arg). In ARG, ${OTHER} stands for the principal of the module named OTHER. By default, the argument "+
			"is generated from the Candid interface, or is empty if there is none")
	f.StringVar(&o.caller, "caller", "",
		"principal (caller ID) that installs and calls your canisters (default: 2vxsx-fae, anonymous)")
	f.StringSliceVar(&o.limits, "limits", nil,
		"resource limits (see cluster limits) to set on your canisters after they are installed, such as "+
			"Fuel=20000000,MemoryBytes=1GiB")
	f.StringArrayVar(&o.calls, "call", nil,
		"update for clients to call: '[WEIGHT] [NAME.]METHOD [ARG]', such as '3 inc ()'; WEIGHT is its relative "+
			"frequency, NAME its canister (repeatable)")
	f.StringArrayVar(&o.queries, "query", nil, "query for clients to call, in the syntax of --call (repeatable)")
	cli.Alias(c, "arg", "init")
}

// flags returns the flags that were set, as command-line text.
func (o *ownOptions) flags() string {
	text := ""
	add := func(flag string, values ...string) {
		for _, v := range values {
			if v != "" {
				text += " --" + flag + " " + cli.QuoteArg(v)
			}
		}
	}
	add("data", o.data)
	add("module", o.modules...)
	add("did", o.did...)
	add("init", o.init...)
	add("caller", o.caller)
	add("limits", o.limits...)
	add("call", o.calls...)
	add("query", o.queries...)
	add("workload", o.workload)
	add("tracker", o.tracker)
	if o.noProperties && text != "" {
		text += " --no-properties"
	}
	return text
}

// check validates the flags, without reading any files.
func (o *ownOptions) check() error {
	if _, err := memstore.ParseTracker(o.tracker); o.tracker != "" && err != nil {
		return fmt.Errorf("--tracker: %w", err)
	}
	switch {
	case o.data != "":
		return o.checkData()
	case len(o.modules) == 0 && o.tracker != "":
		return errors.New("--tracker is for --module: other runs test the trackers")
	case len(o.modules) == 0 && len(o.limits) > 0:
		return errors.New("--limits is for --module")
	case len(o.modules) == 0 && o.flags() != "":
		return errors.New("--did, --init, --caller, --call, --query and --workload are for --module")
	case o.workload != "" && len(o.calls)+len(o.queries) > 0:
		return errors.New("--workload and --call or --query: choose one")
	}
	return nil
}

// open reads the files that the flags name.
func (o *ownOptions) open(c *cobra.Command) error {
	if len(o.modules) == 0 {
		return nil
	}
	for _, text := range o.modules {
		m, err := readModule(c, text)
		if err != nil {
			return err
		}
		o.read = append(o.read, m)
	}
	if err := o.describe(c, o.read); err != nil {
		return err
	}
	var err error
	if o.workload != "" {
		o.text, err = cli.ReadLimited(c, o.workload, workload.MaxBytes)
	} else {
		o.parsedCalls, err = application.ParseCalls(o.calls, o.queries, o.read)
	}
	if err != nil {
		return err
	}
	load, err := o.load(1)
	if err != nil {
		return err
	}
	w, all, err := load.Open("")
	if err != nil {
		return err
	}
	o.noQueries = len(w.Queries(1, 1)) == 0
	return o.wire(all)
}

// load returns the clients' workload for a seed, or nil to use the plan's built-in one. If load succeeds for one seed,
// it succeeds for all.
func (o *ownOptions) load(seed uint64) (*workload.Load, error) {
	switch {
	case o.state != nil:
		return o.stateLoad(seed)
	case len(o.read) == 0:
		return nil, nil
	case o.workload != "":
		return &workload.Load{Name: o.workload, Text: o.text, Modules: o.read}, nil
	}
	return workload.Draw(o.read[0].Name, o.read, o.parsedCalls, seed)
}

// describe sets each module's caller, limits and Candid interface from --caller, --limits and --did.
func (o *ownOptions) describe(c *cobra.Command, modules []workload.Module) error {
	if o.caller != "" {
		caller, err := fsm.ParseCaller(o.caller)
		if err != nil {
			return fmt.Errorf("--caller: %w", err)
		}
		for i := range modules {
			modules[i].Caller = caller
		}
	}
	if len(o.limits) > 0 {
		limits := fsm.ExpandUnits(strings.Join(o.limits, " "))
		if err := fsm.CheckCanisterLimits(limits); err != nil {
			return fmt.Errorf("--limits: %w", err)
		}
		for i := range modules {
			modules[i].Limits = limits
		}
	}
	return o.giveInterfaces(c, modules)
}

// apply adapts a plan to the user's modules and workload.
func (o *ownOptions) apply(p *plan.Plan) *plan.Plan {
	if len(o.read) > 0 {
		o.fitPlan(p)
		p.Workload.Name = o.read[0].Name
		for i := range p.Replicas {
			p.Replicas[i].Tracker = cmp.Or(o.tracker, p.Replicas[i].Tracker)
		}
		if o.noQueries {
			p.Workload.Queries, p.Workload.Stale = 0, 0
		}
	}
	return p
}
