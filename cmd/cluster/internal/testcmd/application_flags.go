package testcmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/application"
)

// applicationUsage is the help of the flags that describe an application. A command may replace it with cli.SetUsage.
var applicationUsage = map[string]string{
	"module": "run your program instead of the built-in ones: [NAME=]PATH, where PATH is the directory of a Go " +
		"package, or a .wasm or .wat file (repeatable)",
	"did": "Candid interface (.did) file to use instead of the module's own; with several " +
		"modules, NAME=FILE (repeatable)",
	"init": "install argument of the --module, as ARG, or as NAME=ARG if there are several modules (repeatable; " +
		"alias: --arg). For a Go package, ARG is a JSON array of the arguments of New. By default, the argument " +
		"is generated, or is empty for a raft.FSM or if its types are unknown",
	"caller": "caller ID (a principal) that installs and calls your programs (default: 2vxsx-fae, anonymous)",
	"limits": "resource limits (see cluster limits) to set on your programs after they are installed, such as " +
		"Fuel=20000000,MemoryBytes=1GiB",
	"call": "update for clients to call: '[WEIGHT] [NAME.]METHOD [ARG]', such as '3 Add [5]'; WEIGHT is its " +
		"relative frequency, NAME its program (repeatable)",
	"query": "query for clients to call, in the syntax of --call (repeatable)",
	"workload": "JSON Lines file that lists or generates the messages for your programs " +
		"(format: docs/reference/workloads.md)",
	"corpus": "`directory` of call sequences from cluster fuzz --corpus, which the clients play and interleave",
	"tracker": "mechanism that all replicas use to find the memory pages that your programs write; cluster run " +
		"--help lists the choices (default: the plan chooses for each replica)",
	"module-cache": "cache compiled modules in this `directory`, which must be writable only by you (default: " +
		"lockstep in your cache directory, or $LOCKSTEP_CACHE)",
	"data": "start from a copy of the state in this backup file, or in this data directory of a replica " +
		"or cluster",
	"no-properties": "do not check the application's properties: its methods Invariant… and AtRest…",
	"no-unit-tests": "do not run a Go package's unit tests to learn valid calls for the search, and do not search " +
		"natively, except to test the upgrade of a raft.FSM",
	"upgrade-from": "older Go package or .wasm file to install first, to test the upgrade from it to --module; " +
		"git:REVISION is that package at a revision of its repository; with several programs, NAME=PATH (repeatable)",
	"upgrade-arg": "argument for upgrades, as ARG, or as NAME=ARG if there are several programs (repeatable; " +
		"default: the install argument). The install argument of a program from --data is unknown: if it takes " +
		"one, it is upgraded only if you set this flag",
}

// Sentences on other languages, for the help of the commands that check properties or take --init.
const (
	OtherLanguagesProperties = "Properties are Boolean queries named invariant_* and at_rest_*."
	OtherLanguagesInit       = "In the ARG of --init, ${OTHER} stands for the principal of the module named OTHER."
)

// ModuleFlagNames are the flags that name modules, and say how they are installed and called.
var ModuleFlagNames = []string{"module", "did", "init", "caller", "limits", "call", "query"}

// AddApplicationFlags adds the named flags to c, in this order.
func AddApplicationFlags(c *cobra.Command, s *application.Spec, names ...string) {
	lists := map[string]*[]string{"module": &s.Modules, "did": &s.Interfaces, "init": &s.Inits, "call": &s.Calls,
		"query": &s.Queries, "upgrade-from": &s.UpgradeFrom, "upgrade-arg": &s.UpgradeArgs}
	texts := map[string]*string{"caller": &s.Caller, "workload": &s.Workload, "tracker": &s.Tracker, "data": &s.Data,
		"module-cache": &s.Cache}
	for _, name := range names {
		switch f, usage := c.Flags(), applicationUsage[name]; {
		case name == "limits":
			f.StringSliceVar(&s.Limits, name, nil, usage)
		case name == "no-properties":
			f.BoolVar(&s.NoProperties, name, false, usage)
		case name == "no-unit-tests":
			f.BoolVar(&s.NoUnitTests, name, false, usage)
		case lists[name] != nil:
			f.StringArrayVar(lists[name], name, nil, usage)
		case name == "corpus":
			f.Var((*pathFlag)(&s.Corpus), name, usage)
		default:
			f.StringVar(texts[name], name, "", usage)
		}
	}
	if c.Flags().Lookup("init") != nil {
		cli.Alias(c, "arg", "init")
	}
}

// pathFlag is a flag that must not be empty. An unset variable in a script would otherwise turn the flag off.
type pathFlag string

func (p *pathFlag) String() string { return string(*p) }
func (p *pathFlag) Type() string   { return "string" }

func (p *pathFlag) Set(text string) error {
	if text == "" {
		return errors.New("want a directory")
	}
	*p = pathFlag(text)
	return nil
}

// AddDataFlags adds --data, and the flags that say how a drill calls the user's canisters. source names the flags that
// those come from.
func AddDataFlags(c *cobra.Command, s *application.Spec, source string) {
	AddApplicationFlags(c, s, "data", "call", "query", "workload", "caller", "did", "no-properties")
	cli.SetUsage(c, "call", "update to send to a program of "+source+": '[WEIGHT] [NAME.]METHOD [ARG]'; WEIGHT is "+
		"its relative frequency, NAME its program (repeatable)")
	cli.SetUsage(c, "query", "query to send, in the syntax of --call (repeatable)")
	cli.SetUsage(c, "caller", "caller ID (a principal) that calls your programs (default: 2vxsx-fae, anonymous)")
	cli.SetUsage(c, "did", "Candid interface (.did) file to use for a program of "+source+
		"; with several programs, NAME=FILE")
}

// ModuleFlags are the flags that name a user's modules and their updates, for a command that needs no more.
type ModuleFlags struct{ spec application.Spec }

// Register adds --module, --workload, --did, --init, --caller and --call to c.
func (m *ModuleFlags) Register(c *cobra.Command) {
	AddApplicationFlags(c, &m.spec, "module", "workload", "did", "init", "caller", "call")
}

// Load reads the files that the flags name. It returns nil without --module.
func (m *ModuleFlags) Load(c *cobra.Command) (*workload.Load, error) {
	if len(m.spec.Modules) == 0 && m.spec.Args() != nil {
		return nil, cli.UsageError(c, errors.New("--did, --init, --caller, --call and --workload are for --module"))
	}
	if err := m.spec.Validate(); err != nil {
		return nil, cli.UsageError(c, err)
	}
	app := cli.NewApp(c, m.spec)
	if err := app.Open(c.Context()); err != nil {
		return nil, err
	}
	return app.Load(1)
}
