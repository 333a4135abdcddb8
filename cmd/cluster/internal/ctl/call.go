package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

const callExits = `
Exit codes: 0 success, 1 failure (rejected, trapped, out of fuel, no such program …), 2 the outcome
is unknown, 3 the request was not executed or usage error.`

const callArguments = `
For a Go package, ARG is a JSON array of the method's arguments, such as '[5, "text"]' or '[]', and
the result is printed as JSON. Values are as in encoding/json, but a duration may be given as "1m".
A method's error goes to standard error, and exits with 1. --file takes the same text as ARG.
The Apply of a raft.FSM takes a JSON object as the entry itself, or any entry as '["BASE64"]'.
`

const callOtherLanguages = "" +
	`Modules in other languages (canisters) use Candid, the Internet Computer's format for typed values;
a Go package accepts it too. If the module embeds its interface (candid:service metadata) or --did
supplies it, ARG and the reply are Candid text, such as '(5, record { name = "x" })'. ARG defaults
to (). Without an interface, ARG is sent as Candid if it is in parentheses and parses as Candid, and
as plain text if not. Integers then have type int unless annotated, as in (5 : nat), and without ARG
the argument is empty. The reply is printed as Candid, as text or in hexadecimal, whichever fits
first. The flags --text, --hex and --candid override this detection.

For these modules, --file is sent as raw bytes, and the reply is not decoded as Candid. With
--candid, the file is Candid text.`

func callArgs(c *cobra.Command, args []string) error { return cli.Arguments(2, 3)(c, splitTitle(args)) }

// splitTitle converts NAME.METHOD [ARG], as verdicts print a method, to NAME METHOD [ARG]. A name may contain dots too,
// so a second word counts as ARG only if it begins like Candid or a JSON array.
func splitTitle(args []string) []string {
	isArg := func(word string) bool { return strings.HasPrefix(word, "(") || strings.HasPrefix(word, "[") }
	if len(args) != 1 && (len(args) != 2 || !isArg(args[1])) {
		return args
	}
	program, method, found := strings.CutLast(args[0], ".")
	if !found {
		return args
	}
	return append([]string{program, method}, args[1:]...)
}

func NewCallCommand() *cobra.Command {
	var o ClientOptions
	var a argOptions
	var trace bool
	c := &cobra.Command{
		Use:   "call NAME METHOD [ARG]",
		Short: "Call an update method, which runs on every replica and can change state",
		Long: `Calls an update method of the program NAME and prints the reply. The call executes at most once,
even if it is retried.
` + callArguments + callExits,
		Example: `  cluster call locks Acquire '["door", "alice"]'
  cluster call store Apply '{"Op": "set", "Key": "a", "Value": "b"}'
  cluster call --node 127.0.0.1:8001 bank Deposit --file arguments.json`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: callOtherLanguages,
			cli.OtherLanguagesExample: "" +
				`  cluster call --node 127.0.0.1:8001 kv put colour=green
  cluster call --node 127.0.0.1:8001 --hex kv put 6b3d76
  cluster call --node 127.0.0.1:8001 store set '("k", 5)'
  cluster call --node 127.0.0.1:8001 aaaaa-aa create_canister '(record {})'`,
		},
		Args: callArgs,
		RunE: func(c *cobra.Command, args []string) error {
			args = splitTitle(args)
			return o.WithClient(c, func(ctx context.Context, client *node.Client) error {
				m, err := a.method(ctx, c, client, args)
				if err != nil {
					return err
				}
				what := fmt.Sprintf("call %s of %s", a.names.Method(args[1]), args[0])
				session, err := client.OpenSession(ctx)
				if err != nil {
					return &cli.ExitError{Code: cli.ExitFault,
						Err: fmt.Errorf("%s: it did not happen: open a session: %w", what, err)}
				}
				if trace {
					if err := traceNext(ctx, c, session); err != nil {
						return &cli.ExitError{Code: cli.ExitFault,
							Err: fmt.Errorf("%s: it did not happen: --trace: %w", what, err)}
					}
				}
				r, err := session.Update(ctx, args[0], args[1], m.arg)
				return o.finish(c, outcome{what: what, canister: args[0], method: args[1],
					response: r, err: err, show: m.show, hint: m.hint, arg: m.arg, read: m.read})
			})
		},
	}
	c.Flags().BoolVar(&trace, "trace", false,
		"make all replicas log each step of this call, and print an ID for cluster trace")
	a.register(c)
	o.registerCaller(c)
	return c
}

func NewQueryCommand() *cobra.Command {
	var o ClientOptions
	a := argOptions{query: true}
	var stale, watch bool
	c := &cobra.Command{
		Use:   "query NAME METHOD [ARG]",
		Short: "Call a query method: it reads one replica's state and changes nothing",
		Long: `Calls a query method of the program NAME and prints the reply. The read is linearizable: it
reflects every write acknowledged before it. With --stale, it reads the local state of the first
replica that responds.

With --watch, it prints a line for the answer of a Go package, and another for each new
answer, until Ctrl-C. A line for a failure begins with error:, panic: or refused:. The watch
follows the leader, and --timeout bounds only the wait for the first answer. It exits with 1 if the
program or the method is removed.
` + callArguments + callExits,
		Example: `  cluster query bank Balance '["alice"]'
  cluster query --watch bank Balance '["alice"]'`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: callOtherLanguages,
			cli.OtherLanguagesExample: "" +
				`  cluster query --node 127.0.0.1:8001 kv get colour`,
		},
		Args: callArgs,
		RunE: func(c *cobra.Command, args []string) error {
			args = splitTitle(args)
			if watch {
				return o.watchQuery(c, &a, args)
			}
			return o.WithClient(c, func(ctx context.Context, client *node.Client) error {
				if stale {
					addresses, _ := o.Addresses(c) // already validated when the client was created
					a.staleAddress = FirstReachable(ctx, client, addresses)
				}
				m, err := a.method(ctx, c, client, args)
				if err != nil {
					return err
				}
				var r node.Response
				if stale {
					r, err = client.QueryStale(ctx, a.staleAddress,
						fsm.Query{Canister: args[0], Method: args[1], Arg: m.arg})
				} else {
					r, err = client.Query(ctx, args[0], args[1], m.arg)
				}
				what := fmt.Sprintf("query %s of %s", a.names.Method(args[1]), args[0])
				return o.finish(c, outcome{what: what, canister: args[0], method: args[1],
					response: r, err: err, show: m.show, hint: m.hint, arg: m.arg, read: m.read})
			})
		},
	}
	c.Flags().BoolVar(&stale, "stale", false,
		"read from the first replica that responds, even if its state is out of date")
	c.Flags().BoolVar(&watch, "watch", false, "keep printing a Go package's answer whenever it changes")
	a.register(c)
	o.registerCaller(c)
	for _, other := range []string{"stale", "text", "hex", "base64", "candid", "did"} {
		c.MarkFlagsMutuallyExclusive("watch", other)
	}
	return c
}

// FirstReachable picks a replica to talk to: the first that is running and has caught up after joining, or else the
// first that answers at all, or else the last address.
func FirstReachable(ctx context.Context, client *node.Client, addresses []string) (awake string) {
	for i, address := range addresses {
		if awake == "" && i == len(addresses)-1 {
			return address
		}
		within, cancel := context.WithTimeout(ctx, silentAfter/2)
		s, err := client.Status(within, address)
		if cancel(); err != nil {
			continue
		}
		if s.State == node.StateRunning && !s.Joining {
			return address
		}
		awake = cmp.Or(awake, address)
	}
	return awake
}
