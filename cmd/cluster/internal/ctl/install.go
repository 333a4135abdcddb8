package ctl

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/dryrun"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

func NewInstallCommand() *cobra.Command {
	var o moduleOptions
	var mode string
	c := &cobra.Command{
		Use:   "install NAME PATH",
		Short: "Install a Go package or a WebAssembly module on every replica",
		Long: `Installs a program under the name NAME on every replica. PATH is the directory of a Go package (see
"cluster build"), or a WebAssembly module in binary or text form. NAME has 1 to 64 characters from
a-z, 0-9, '-', '_' and '.'. The module is validated locally before it is sent. Every replica
compiles it before installing it, while other programs keep running.

--mode reinstall replaces an existing program and discards its state; pending calls to it fail.
--mode upgrade is the same as "cluster upgrade".
` + callExits,
		Example: `  cluster install locks ./locks
  cluster install --node 127.0.0.1:8001 game ./game --arg '[8, 8]'`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: "" +
				`--arg is the argument of canister_init or canister_post_upgrade: Candid text such as '(5)', or plain
text.`,
			cli.OtherLanguagesExample: "" +
				`  cluster install --node 127.0.0.1:8001 game ./game.wasm --arg "board 8x8"
  cluster install --node 127.0.0.1:8001 token ./token.wasm --arg '(record { name = "T" })'`,
		},
		Args: cli.Arguments(2, 2),
		RunE: func(c *cobra.Command, args []string) error {
			modes := map[string]fsm.Kind{"install": fsm.KindInstall, "reinstall": fsm.KindReinstall,
				"upgrade": fsm.KindUpgrade}
			kind, known := modes[mode]
			if !known {
				return cli.UsageError(c, fmt.Errorf("--mode is %q, must be install, reinstall or upgrade", mode))
			}
			return o.send(c, args, fsm.Message{Kind: kind})
		},
	}
	c.Flags().StringVar(&mode, "mode", "install",
		"install (a new program), reinstall (discard the state) or upgrade (see cluster upgrade)")
	o.register(c)
	return c
}

// A Rehearser tries an upgrade on a copy of the cluster's state, and prints the result. It completes the configuration,
// which has only what the command line says.
type Rehearser func(*cobra.Command, *ClientOptions, dryrun.Config) error

func NewUpgradeCommand(rehearse Rehearser) *cobra.Command {
	var o moduleOptions
	var skip, dryRun bool
	var memory string
	var failOn []string
	c := &cobra.Command{
		Use:   "upgrade NAME PATH",
		Short: "Replace a program's code and keep its state",
		Long: `PATH is the directory of a Go package, or a WebAssembly module. A Go package keeps the values of its
fields, also over new values from New or --arg. The upgrade fails if it finds one that would be
lost. If any step fails, the program is unchanged. A program with outstanding calls cannot be
upgraded: stop it first.

The upgrade is also refused in these cases, unless --accept names the case:

  broken-invariants  an invariant would be false that held before, or is new
  broken-clients     deployed clients would read or send wrong values without an error
  ignored-arg        the saved state overrides a value that --arg changes
  low-memory         it may need more memory than a replica has
  lost-heap          no hook saves the state of a module in another language

--dry-run changes nothing. It upgrades a copy of the cluster's state on this machine, and lists the
fields and the answers of queries that would change, the changes that would break clients, the
settings that would have no effect, the reasons for a refusal, and the properties that would become
false. It needs the rights of a backup. It exits with 0 if the upgrade would succeed, 1 for a
refusal, a newly false property or, with --fail-on answers, a changed answer, and 2 if it could not
rehearse or compare all fields, or if an added field may cause a new panic.
` + callExits,
		Example: `  cluster upgrade locks ./locks --dry-run --fail-on answers
  cluster upgrade locks ./locks`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: "" +
				`For a module in another language, the upgrade runs canister_pre_upgrade of the old module and
canister_post_upgrade of the new. Stable memory, the second memory for data that outlasts upgrades,
is kept. The heap (the Wasm linear memory) is discarded, unless you pass --wasm-memory keep or both
modules ask to keep it, as Motoko's enhanced orthogonal persistence does. Globals are always reset.
If a module without these hooks would lose its heap or its globals, the upgrade is refused, unless
you pass --wasm-memory.

--arg is the argument of canister_post_upgrade: Candid text such as '(5)', or plain text.`,
			cli.OtherLanguagesExample: "" +
				`  cluster upgrade --node 127.0.0.1:8001 game ./game-2.wasm
  cluster upgrade --node 127.0.0.1:8001 game ./game-2.wasm --skip-pre-upgrade --wasm-memory replace`,
		},
		Args: cli.Arguments(2, 2),
		RunE: func(c *cobra.Command, args []string) error {
			persistence, err := canister.ParseMemoryPersistence(memory)
			if err != nil {
				return cli.UsageError(c, fmt.Errorf("--wasm-memory: %w", err))
			}
			msg := fsm.Message{Kind: fsm.KindUpgrade, SkipPreUpgrade: skip, Memory: persistence}
			failsOnAnswers, err := o.parseFailOn(failOn, dryRun)
			if err != nil {
				return cli.UsageError(c, err)
			}
			if dryRun {
				return o.rehearse(c, args, dryrun.Config{Upgrade: msg, FailOnAnswers: failsOnAnswers}, rehearse)
			}
			return o.send(c, args, msg)
		},
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "rehearse on a copy of the state, and report what would change")
	c.Flags().StringSliceVar(&failOn, "fail-on", nil,
		"\"answers\": a dry run also fails on a changed answer. \"properties\" is the default")
	c.Flags().BoolVar(&skip, "skip-pre-upgrade", false, "skip canister_pre_upgrade, losing any data that it would save")
	c.Flags().StringVar(&memory, "wasm-memory", "",
		"\"keep\" or \"replace\" the program's heap (its Wasm linear memory). By default, it is kept only if both "+
			"the old and the new module ask for that")
	o.register(c)
	cli.SetUsage(c, "arg", "argument of the upgrade: a JSON array for a Go package (alias: --init)")
	return c
}

// moduleTimeout is the default timeout of the commands that send a module. On a busy machine, compiling a Go package's
// module or carrying a large state through an upgrade takes longer than defaultTimeout.
const moduleTimeout = 5 * time.Minute

// moduleOptions are the flags of the commands that send a module.
type moduleOptions struct {
	ClientOptions
	arg      string
	accepted cli.Accepted
}

// parseFailOn checks the words of --fail-on, and reports whether they include "answers".
func (o *moduleOptions) parseFailOn(words []string, isDryRun bool) (answers bool, _ error) {
	for _, word := range words {
		switch word = strings.TrimSpace(word); {
		case word == "answers" && !isDryRun:
			return false, errors.New("--fail-on answers needs --dry-run: only that compares answers")
		case word == "answers":
			answers = true
		case word != "properties":
			return false, fmt.Errorf("invalid --fail-on %q: want answers or properties", word)
		case o.accepted.Has(preflight.BrokenInvariants):
			return false, fmt.Errorf("--fail-on properties contradicts %s", preflight.BrokenInvariants.Flag())
		}
	}
	return answers, nil
}

func (o *moduleOptions) register(c *cobra.Command) {
	o.accepted.Register(c, preflight.Risks()...)
	c.Flags().StringVar(&o.arg, "arg", "", "arguments of a Go package's New, as a JSON array (alias: --init)")
	cli.Alias(c, "init", "arg")
	o.registerCaller(c)
	timeout := c.Flags().Lookup("timeout")
	o.timeout, timeout.DefValue = moduleTimeout, moduleTimeout.String()
	timeout.Usage = fmt.Sprintf("give up after this long, including retries and compilation; without this flag, "+
		"also after %v if the cluster accepts no messages", defaultTimeout)
}

// read reads and checks the module, and adds it and its argument to msg.
func (o *moduleOptions) read(c *cobra.Command, app *application.App, args []string,
	msg *fsm.Message) (m workload.Module, err error) {
	file, err := app.ReadModule(c.Context(), args[1])
	if err != nil {
		return m, err
	}
	if m, err = application.ParseModule(args[0], file); err != nil {
		return m, fmt.Errorf("%s cannot be installed as %s: %w", args[1], args[0], err)
	}
	cli.SetTerms(c, goterms.Of(m))
	if m.Warning != "" {
		cli.Printf(c.ErrOrStderr(), "warning: %s: %s\n", args[1], m.Warning)
	}

	msg.Module = m.Wasm
	if msg.Arg, err = o.argument(m, msg.Kind); err != nil {
		return m, cli.UsageError(c, fmt.Errorf("--arg: %w", err))
	}
	return m, nil
}

// rehearse is like send, but passes the upgrade to r.
func (o *moduleOptions) rehearse(c *cobra.Command, args []string, config dryrun.Config, r Rehearser) error {
	m, err := o.read(c, cli.NewApp(c, application.Spec{}), args, &config.Upgrade)
	if err != nil {
		return err
	}
	if o.caller != "" {
		if config.Upgrade.Caller, err = fsm.ParseCaller(o.caller); err != nil {
			return cli.UsageError(c, fmt.Errorf("--caller: %w", err))
		}
	}

	// Nothing is compiled before the transfer begins, so the usual timeout suffices.
	if !c.Flags().Changed("timeout") {
		o.timeout = defaultTimeout
	}
	config.Module, config.Accepted = &m, o.accepted.All()
	return r(c, &o.ClientOptions, config)
}

// send reads the module, and sends it.
func (o *moduleOptions) send(c *cobra.Command, args []string, msg fsm.Message) error {
	app := cli.NewApp(c, application.Spec{})
	m, err := o.read(c, app, args, &msg)
	if err != nil {
		return err
	}

	if !c.Flags().Changed("timeout") {
		o.sessionTimeout = defaultTimeout
	}
	endCompiling := sync.OnceFunc(app.Compiling(m))
	defer endCompiling()
	if msg.Kind != fsm.KindUpgrade {
		return o.change(c, m.Name, msg)
	}
	return o.upgrade(c, &m, msg, endCompiling)
}

// upgrade sends an upgrade to the module m. endCompiling ends the first step of the command.
func (o *moduleOptions) upgrade(c *cobra.Command, m *workload.Module, msg fsm.Message, endCompiling func()) error {
	in, err := o.newInspector(c)
	if err != nil {
		return err
	}
	defer in.client.Close()
	c.SetContext(node.WithAccepted(c.Context(), o.accepted.All()...))

	o.observe = (&upgradeSteps{command: c, name: m.Name, endCompiling: endCompiling}).observe
	u := &upgrader{inspector: in, module: m, accepted: o.accepted.All(), stderr: c.ErrOrStderr()}
	u.commit = func(msg fsm.Message) (node.Response, error) {
		defer endCompiling()
		return o.commitChange(c, m.Name, msg)
	}
	return u.run(c.Context(), msg)
}

// argument encodes the install or upgrade argument. Text that looks like Candid is encoded as Candid, and other text is
// sent as it is. If the module has an interface, empty text means "()", and Candid must have the types of
// canister_init. An upgrade also accepts "()", since canister_post_upgrade may take no arguments.
// A Go package takes JSON in place of plain text.
func (o *moduleOptions) argument(m workload.Module, kind fsm.Kind) ([]byte, error) {
	if m.Interface == nil {
		return application.CandidOrText(o.arg)
	}
	text, err := application.StripBOM(o.arg)
	if err != nil {
		return nil, err
	}
	needsJSON := m.IsGoPackage() && kind != fsm.KindUpgrade
	switch {
	case text == "" && application.IsFSM(m): // the parameters of its constructor have defaults
		return m.Arg, nil
	case text == "" && needsJSON:
		text = "[]"
	case text == "":
		text = "()"
	}
	if kind == fsm.KindUpgrade && strings.Join(strings.Fields(text), "") == "()" {
		return candid.Encode(text, nil)
	}
	types := append([]*candid.Type{}, m.Interface.Init...)
	switch {
	case candid.IsText(text):
		return candid.Encode(text, types)
	case m.IsGoPackage():
		return m.InitArgument(text)
	}
	return []byte(text), nil
}

// change sends a lifecycle message, such as an install or a stop, and prints the result. It opens a client session for
// this one message, as `cluster call` does.
func (o *ClientOptions) change(c *cobra.Command, name string, m fsm.Message) error {
	_, err := o.commitChange(c, name, m)
	return err
}

// commitChange is like change, and also returns the result.
func (o *ClientOptions) commitChange(c *cobra.Command, name string, m fsm.Message) (r node.Response, err error) {
	err = o.WithClient(c, func(ctx context.Context, client *node.Client) error {
		end, err := o.sendChange(ctx, client, name, m)
		if err != nil {
			return err
		}
		r = end.response
		if o.JSON || !end.succeeded() {
			return o.finish(c, end)
		}

		text := fmt.Sprintf("%s: done in round %d", end.what, r.Round)
		if len(m.Module) > 0 {
			text += fmt.Sprintf(", module %x", sha256.Sum256(m.Module))
		}
		if m.Kind == fsm.KindUpgrade && r.Text != "" { // the findings of its guard
			summary, _ := invariantLines(r.Text, metadata.Names{})
			text += "\n" + summary
		}
		_, err = cli.Println(c.OutOrStdout(), text)
		return err
	})
	return r, err
}

// sendChange sends a lifecycle message in a session of its own. It returns an error only if it could open none.
func (o *ClientOptions) sendChange(ctx context.Context, client *node.Client, name string,
	m fsm.Message) (outcome, error) {
	what := strings.TrimSpace(m.Kind.String() + " " + name)
	session, err := o.openSession(ctx, client)
	if err != nil {
		return outcome{}, &cli.ExitError{Code: cli.ExitFault,
			Err: fmt.Errorf("%s: it did not happen: open a session: %w", what, err)}
	}

	r, err := session.Change(ctx, name, m)
	if err == nil && r.Status == fsm.StatusSessionExpired && (m.Kind == fsm.KindLimits || m.Kind == fsm.KindStop) {
		// Under a low Sessions limit, other clients evict every new session. These changes are safe to repeat.
		r, err = client.Change(ctx, name, m)
	}
	return outcome{what: what, canister: name, kind: m.Kind, response: r, err: err, show: showBytes}, nil
}

func (o *ClientOptions) openSession(ctx context.Context, client *node.Client) (*node.Session, error) {
	if o.sessionTimeout == 0 {
		return client.OpenSession(ctx)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.sessionTimeout, fmt.Errorf("no answer within %v", o.sessionTimeout))
	defer cancel()
	return client.OpenSession(ctx)
}
