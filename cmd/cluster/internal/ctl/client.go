package ctl

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// NodesVariable is the environment variable that lists the replicas if --node is not given.
const NodesVariable = "LOCKSTEP_NODES"

// ClientOptions are the flags of the commands that talk to a running cluster.
type ClientOptions struct {
	nodes   []string
	timeout time.Duration
	JSON    bool
	caller  string
	Credentials
	// sessionTimeout, if not 0, limits the part of timeout that opening a session may take.
	sessionTimeout time.Duration
	// observe, if not nil, gets the replicas' status while WithClient waits.
	observe func(*node.StatusReport)
}

const defaultTimeout = 30 * time.Second

func (o *ClientOptions) Register(c *cobra.Command) {
	f := c.Flags()
	f.StringSliceVar(&o.nodes, "node", nil,
		"client addresses of replicas, host:port[,host:port]… (default: $"+NodesVariable+", or the cluster "+
			"of cluster up, whose replicas may be named: n2)")
	f.DurationVar(&o.timeout, "timeout", defaultTimeout, "give up after this long, including retries")
	f.BoolVar(&o.JSON, "json", false, "print JSON")
	o.RegisterCredentials(c)
}

// registerCaller adds the client flags and --caller, for commands whose caller is visible to canisters.
func (o *ClientOptions) registerCaller(c *cobra.Command) {
	o.Register(c)
	c.Flags().StringVar(&o.caller, "caller", "",
		"caller ID (a principal) to send the request as; it is not authenticated (default: 2vxsx-fae, anonymous)")
}

// Addresses returns the replicas' client addresses, from --node, the environment or the local cluster.
func (o *ClientOptions) Addresses(c *cobra.Command) ([]string, error) {
	list := strings.Join(o.nodes, ",")
	if len(o.nodes) == 0 {
		list = os.Getenv(NodesVariable)
	}
	nodes := strings.FieldsFunc(list, func(r rune) bool {
		return strings.ContainsRune(",;\"\ufeff", r) || unicode.IsSpace(r)
	})
	if len(nodes) == 0 {
		local, err := FindLocal()
		if err != nil && !errors.Is(err, ErrNoLocal) {
			return nil, err
		}
		nodes, o.plain = local.Nodes, true
	}
	for i, n := range nodes {
		nodes[i] = o.HostPort(ResolveName(n))
		if replicaName.MatchString(nodes[i]) {
			return nil, cli.UsageError(c, fmt.Errorf("--node %s: want host:port, which cluster status shows; "+
				"names are for the replicas of cluster up, if %s is not set", n, NodesVariable))
		}
		if strings.HasSuffix(nodes[i], ":") {
			return nil, cli.UsageError(c, fmt.Errorf("--node %q has no port", n))
		}
	}
	if len(nodes) == 0 {
		return nil, cli.UsageError(c, fmt.Errorf("no replica to ask: name one or more with --node host:port or in %s, "+
			"or start a cluster with cluster up", NodesVariable))
	}
	return nodes, nil
}

type socketsKey struct{}

// WithSockets returns a context that makes commands dial replicas through the given node.Sockets instead of TCP.
func WithSockets(ctx context.Context, sockets node.Sockets) context.Context {
	return context.WithValue(ctx, socketsKey{}, sockets)
}

// client returns a client for the cluster. The caller must close it.
func (o *ClientOptions) client(c *cobra.Command) (*node.Client, error) {
	addresses, err := o.Addresses(c)
	if err != nil {
		return nil, err
	}
	return o.clientOf(c, addresses)
}

func (o *ClientOptions) clientOf(c *cobra.Command, addresses []string) (*node.Client, error) {
	config, err := o.clientConfig(c, addresses)
	if err != nil {
		return nil, err
	}
	return newClient(c, config)
}

func (o *ClientOptions) clientConfig(c *cobra.Command, addresses []string) (config node.ClientConfig, err error) {
	var caller []byte
	if o.caller != "" {
		if caller, err = fsm.ParseCaller(o.caller); err != nil {
			return config, cli.UsageError(c, fmt.Errorf("--caller: %w", err))
		}
	}
	config = node.ClientConfig{Addresses: addresses, Timeout: o.timeout, Caller: caller,
		OnRetry: o.reportRefused(c, addresses)}
	if sockets, ok := c.Context().Value(socketsKey{}).(node.Sockets); ok {
		config.Dial = sockets.DialContext
	}
	if err := o.Secure(&config); err != nil {
		return config, cli.UsageError(c, err)
	}
	return config, nil
}

func newClient(c *cobra.Command, config node.ClientConfig) (*node.Client, error) {
	client, err := node.NewClient(config)
	if err != nil {
		return nil, cli.UsageError(c, fmt.Errorf("--node: %w", err))
	}
	return client, nil
}

// reportRefused returns a callback that prints one notice once every replica has refused a connection. The client keeps
// retrying, since the cluster may be starting.
func (o *ClientOptions) reportRefused(c *cobra.Command, addresses []string) func(*node.CallError) {
	left := slices.Clone(addresses)
	return func(failed *node.CallError) {
		if !errors.Is(failed, syscall.ECONNREFUSED) || len(left) == 0 {
			return
		}
		left = slices.DeleteFunc(left, func(a string) bool { return a == failed.Address })
		if len(left) == 0 {
			cli.Printf(c.ErrOrStderr(),
				"%s: connection refused: no replica runs there. Trying again for up to %s\n",
				strings.Join(addresses, ", "), timeoutText(c, cmp.Or(o.sessionTimeout, o.timeout)))
		}
	}
}

// timeoutText names the flag that sets a timeout, if the command has it.
func timeoutText(c *cobra.Command, timeout time.Duration) string {
	if c.Flags().Lookup("timeout") == nil {
		return timeout.String()
	}
	return timeout.String() + " (--timeout)"
}

// Within returns a context that expires after --timeout.
func (o *ClientOptions) Within(c *cobra.Command) (context.Context, context.CancelFunc) {
	return within(c.Context(), o.timeout)
}

func within(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no answer within %v", timeout))
}

// WithClient calls do with a client and a context that expires after --timeout.
func (o *ClientOptions) WithClient(c *cobra.Command, do func(context.Context, *node.Client) error) error {
	addresses, err := o.Addresses(c)
	if err != nil {
		return err
	}
	client, err := o.clientOf(c, addresses)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := o.Within(c)
	defer cancel()
	cli.SetStep(c, "waiting for the cluster, up to "+timeoutText(c, o.timeout))
	stopWatching := watchBusy(ctx, client, addresses, o.observe)
	err = do(ctx, client)
	timedOut := errors.Is(err, context.DeadlineExceeded) || errors.Is(ctx.Err(), context.DeadlineExceeded)
	if busy := stopWatching(); err != nil && timedOut && busy != nil {
		err = withBusyAdvice(c, err, busy)
	}
	if err != nil && timedOut {
		err = withAdvice(err, faultLines(activeFaults(c.Context(), addresses))...)
	}

	if err != nil && wording.OfError(err).Varies() && !timedOut && len(cli.Terms(c)) == 0 {
		cli.SetTerms(c, clusterTerms(ctx, client, addresses))
	}
	return err
}

// Bounds on the effort of wording an error.
const (
	termsTimeout  = 5 * time.Second
	termsPrograms = 8
)

// clusterTerms returns the terms of the Go packages among a cluster's first programs. If there are any, the user
// knows a misspelled name as a program too.
func clusterTerms(ctx context.Context, client *node.Client, addresses []string) goterms.Terms {
	ctx, cancel := context.WithTimeout(ctx, termsTimeout)
	defer cancel()
	status, _ := client.Status(ctx, FirstReachable(ctx, client, addresses)) // the error keeps its wording then

	var names []string
	for _, c := range status.Canisters[:min(len(status.Canisters), termsPrograms)] {
		names = append(names, c.Name)
	}
	return cli.LiveTerms(ctx, client, names)
}

// withAdvice adds lines to a command's error. It keeps the exit code.
func withAdvice(err error, lines ...string) error {
	exit, ok := errors.AsType[*cli.ExitError](err)
	if len(lines) == 0 || ok && exit.Err == nil {
		return err
	}
	err = fmt.Errorf("%w\n%s", err, strings.Join(lines, "\n"))
	if ok {
		return &cli.ExitError{Code: exit.Code, Err: err}
	}
	return err
}

// outcome is the result of a call.
type outcome struct {
	what     string
	canister string
	method   string   // as exported; "" for a lifecycle message
	kind     fsm.Kind // kind of a lifecycle message, such as an install; 0 for a method call
	response node.Response
	err      error
	// show formats a reply.
	show func([]byte) string
	// hint is appended to the error if the canister traps or rejects with a text that blames the argument.
	hint string
	// arg is the argument of a method call. read is nil unless the method is a Go package's.
	arg  []byte
	read replyReader
}

func (end *outcome) succeeded() bool {
	status := end.response.Status
	return end.err == nil && (status == fsm.StatusReplied || status == fsm.StatusNoReply)
}

// isUnsafeUpgrade reports whether call is the leader's refusal of an upgrade for its risks.
func (end *outcome) isUnsafeUpgrade(call *node.CallError) bool {
	return end.kind == fsm.KindUpgrade && call.Code == http.StatusConflict && call.Outcome == node.OutcomeRefused
}

// finish prints the result of a call and returns an error with the exit code: 0 if it succeeded, with or without a
// reply, 1 if the canister or the state machine rejected it, 2 if its outcome is unknown, and 3 if it certainly did not
// run.
func (o *ClientOptions) finish(c *cobra.Command, end outcome) error {
	if end.err != nil {
		return o.failure(end, nil)
	}
	r := end.response
	if o.JSON {
		shown := struct {
			node.Response
			Shown  string          `json:"shown,omitempty"`
			Result json.RawMessage `json:"result,omitempty"`
		}{Response: r, Shown: end.show(r.Reply)}
		hasGoResult := end.read != nil && r.Status == fsm.StatusReplied && goFailure(end) == nil
		if hasGoResult && json.Valid([]byte(shown.Shown)) {
			shown.Result = json.RawMessage(shown.Shown)
		}
		if err := cli.PrintJSON(c, shown); err != nil {
			return err
		}
	}
	if end.read != nil {
		if failure := goFailure(end); failure != nil {
			return failure
		}
	}
	switch r.Status {
	case fsm.StatusReplied:
		if !o.JSON && len(r.Reply) == 0 {
			fmt.Fprintln(c.ErrOrStderr(), "(an empty reply)")
		} else if !o.JSON {
			fmt.Fprintln(c.OutOrStdout(), end.show(r.Reply))
		}
		return nil
	case fsm.StatusNoReply:
		if !o.JSON {
			fmt.Fprintln(c.ErrOrStderr(), "(no reply)")
		}
		return nil
	}
	if o.JSON {
		return &cli.ExitError{Code: cli.ExitBad}
	}
	return o.failure(end, cli.Terms(c))
}

// failure returns the error of a call that has not succeeded, with its exit code.
func (o *ClientOptions) failure(end outcome, terms goterms.Terms) error {
	if call, ok := errors.AsType[*node.CallError](end.err); ok && end.isUnsafeUpgrade(call) {
		text := cli.Escape(end.what, "") + ": refused, so the old code and state stay:"
		for line := range strings.SplitSeq(call.Reason, "\n") {
			text += "\n  " + cli.Escape(line, "")
		}
		return &cli.ExitError{Code: cli.ExitBad, Err: errors.New(text)}
	}
	if end.err != nil {
		return callFailed(end.what, wording.Errorf("%w%s", end.err, o.limitAdvice(end, end.err.Error())))
	}

	r := end.response
	text, code := cli.Escape(r.Text, ""), ""
	names, isGo := terms[end.canister]
	switch {
	case breaksInvariant(r):
		summary, lines := invariantLines(r.Text, names)
		text = summary + ":\n  " + strings.Join(lines, "\n  ") +
			"\nLet a migration establish it. To install it anyway, add " + preflight.BrokenInvariants.Flag()
	case r.Status == fsm.StatusRejected && !isGo: // a Go package has no choice of codes
		code = fmt.Sprintf("code %d: ", r.RejectCode)
	case r.Status == fsm.StatusRefused && isGo:
		text = strings.Replace(text, "method "+strconv.Quote(end.method),
			"method "+strconv.Quote(names.Method(end.method)), 1)
	}
	if (r.Status == fsm.StatusTrapped || r.Status == fsm.StatusRejected) && blamesArgument(r.Text) {
		text += end.hint
	}
	if r.Status == fsm.StatusTrapped {
		text = UpgradeRefusalLines(text)
	}
	reason := wording.Concat(wording.Outcome(r.Status.String(), text), o.limitAdvice(end, r.Text), refusalAdvice(end))
	return &cli.ExitError{Code: cli.ExitBad, Reply: true,
		Err: wording.Errorf("%s: %s in round %d: %s%s", cli.Escape(end.what, ""), r.Status, r.Round, code, reason)}
}

// callFailed returns the error for a call without a result, which states whether the call may have run.
func callFailed(what string, err error) error {
	if call, ok := errors.AsType[*node.CallError](err); ok && call.Outcome == node.OutcomeUnknown {
		return &cli.ExitError{Code: cli.ExitUndecided,
			Err: fmt.Errorf("%s: whether it happened is not known: %w", what, err)}
	}
	return &cli.ExitError{Code: cli.ExitFault, Err: fmt.Errorf("%s: it did not happen: %w", what, err)}
}

// showBytes returns printable text unchanged, and anything else in hexadecimal with the prefix 0x.
func showBytes(b []byte) string {
	if utf8.Valid(b) && !strings.ContainsFunc(string(b), func(r rune) bool {
		return !unicode.IsPrint(r) && r != '\n' && r != '\t'
	}) {
		return string(b)
	}
	return "0x" + hex.EncodeToString(b)
}
