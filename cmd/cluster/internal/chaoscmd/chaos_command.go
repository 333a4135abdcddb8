package chaoscmd

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
)

// commandOptions describe the user's own command, such as a test suite, that `cluster chaos -- COMMAND` runs against
// the cluster. args are the words after "--", and listen and direct are those flags.
type commandOptions struct {
	args   []string
	listen string
	direct bool
	// template holds the settings that are the same for every run of the command, or is nil.
	template *real.Command
}

// checkCommand returns an error for flags that cannot be combined with a command after "--", or that need one.
func (o *chaosOptions) checkCommand(given []string) error {
	k := &o.command
	switch {
	case k.args == nil && slices.Contains(given, "listen"):
		return errors.New("--listen is for a command after --")
	case k.args == nil && k.direct:
		return errors.New("--direct is for a command after --")
	case k.args == nil:
		return nil
	case k.direct && k.listen != "":
		return errors.New("--direct gives the command an address for each replica: it does not go with --listen")
	case slices.Contains(given, "sim") || o.planted || o.rejudge != "":
		return errors.New("a command needs real replicas: it does not go with --sim, --planted or --rejudge")
	case k.listen == "":
		return nil
	}
	address, err := loopback(k.listen)
	if err != nil {
		return fmt.Errorf("--listen: %w", err)
	}
	if o.jobs > 1 && address.Port() != 0 {
		return errors.New("--listen with a fixed port allows one run at a time: leave out --jobs")
	}
	return nil
}

// loopback parses PORT or HOST:PORT. The address has no authentication, so the host must be this machine's own.
func loopback(text string) (netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = "", text
	}
	if host == "" || strings.EqualFold(host, "localhost") {
		host = "127.0.0.1"
	}
	ip, err := netip.ParseAddr(host)
	number, portErr := strconv.ParseUint(port, 10, 16)
	if err != nil || portErr != nil || !ip.IsLoopback() {
		return netip.AddrPort{}, fmt.Errorf("invalid address %q: want a port on loopback, such as 127.0.0.1:8000", text)
	}
	return netip.AddrPortFrom(ip, uint16(number)), nil
}

// openCommand prepares the command after "--": it finds the program, chooses the address at which the command reaches
// the cluster, and connects its standard streams. The caller must call done.
func (o *chaosOptions) openCommand(c *cobra.Command, out *chaosOutput) (done func(), err error) {
	k := &o.command
	if k.args == nil {
		return func() {}, nil
	}
	if _, err := exec.LookPath(k.args[0]); err != nil {
		return nil, fmt.Errorf("the command cannot run: %w", err)
	}
	t := real.Command{Args: k.args, Title: k.title(), NoProperties: o.own.NoProperties,
		Alone: !o.own.HasMessages(), Direct: k.direct}
	if t.Listen, err = o.commandAddress(out); err != nil {
		return nil, err
	}
	if o.seeds == "" && !o.shrink { // the output of many runs is only kept in their reports
		t.Stdout, t.Stderr = cli.Unescaped(c.OutOrStdout()), cli.Unescaped(c.ErrOrStderr())
		if o.asJSON {
			t.Stdout = t.Stderr
		}
		t.Started = func(url string) { out.commandStarted(t.Title, url) }
		if in, ok := c.InOrStdin().(*os.File); ok && o.runs <= 1 && o.planFile != "-" && !testcmd.IsDevice(in) {
			t.Stdin = in
		}
	}
	t.Signal, done = firstSignal()
	k.template = &t
	return done, nil
}

// commandAddress returns the address at which the user's command (after "--") reaches the cluster. It is --listen if
// that is set. Otherwise, if only one run executes at a time, it is the address in ./icp.yaml. commandAddress returns
// "" if any free port will do, and an error if the address is taken.
func (o *chaosOptions) commandAddress(out *chaosOutput) (string, error) {
	text, source := o.command.listen, "--listen"
	if text == "" && o.jobs <= 1 && !o.command.direct {
		text, source = projectAddress(projectFile, out.say), projectFile
	}
	if text == "" {
		return "", nil
	}
	address, err := loopback(text)
	if err != nil {
		return "", err
	}
	l, err := net.Listen("tcp", address.String())
	if err != nil {
		return "", fmt.Errorf("the address of %s is not free: %w; stop what listens there, or name another with "+
			"--listen", source, err)
	}
	return address.String(), l.Close()
}

// firstSignal starts listening for termination signals. It returns two functions, and calling either ends the
// listening. The first returns the earliest signal received, or SIGTERM if there was none.
func firstSignal() (which func() syscall.Signal, forget func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	return sync.OnceValue(func() syscall.Signal {
		// Stop waits for signals that are still being delivered, so the channel can then be read without blocking.
		signal.Stop(signals)
		select {
		case s := <-signals:
			return s.(syscall.Signal)
		default:
			return syscall.SIGTERM
		}
	}), func() { signal.Stop(signals) }
}

func (k *commandOptions) title() string {
	words := make([]string, len(k.args))
	for i, word := range k.args {
		words[i] = cli.QuoteArg(word)
	}
	return strings.Join(words, " ")
}

// flags returns --listen or --direct, "--" and the user's command as text, to end a command line that repeats the run.
// It returns "" if there is no command.
func (k *commandOptions) flags() string {
	switch {
	case k.args == nil:
		return ""
	case k.direct:
		return " --direct -- " + k.title()
	case k.listen != "":
		return " --listen " + cli.QuoteArg(k.listen) + " -- " + k.title()
	}
	return " -- " + k.title()
}

// commandStarted announces the command, just before its own output.
func (t *chaosOutput) commandStarted(title, url string) {
	if t.json {
		t.object("command", map[string]any{"command": title, "url": url})
		return
	}
	t.say(fmt.Sprintf("command  %s\naddress  %s ($LOCKSTEP_URL)\n", title, url))
}

// proxyNotice comes with each verdict on a command that had the default proxy.
const proxyNotice = "A proxy waited and retried for the command, which hides faults from it. " +
	"To test a client, add --direct."

// notice returns what the verdicts do not say about the command, or "".
func (k *commandOptions) notice() string {
	if k.direct {
		return ""
	}
	return proxyNotice
}

// commandTroubles prints the lost replies and refusals that a direct command met before it failed. The caller must hold
// mu.
func (t *chaosOutput) commandTroubles(v *check.Verdict) {
	for _, f := range v.Findings {
		if f.Checker == check.Command && f.Violation != nil {
			isEnd := func(e history.Event) bool { return e.Kind == history.CommandEnded }
			t.events("before it failed", slices.DeleteFunc(slices.Clone(f.Violation.Evidence), isEnd))
		}
	}
}

// addCommand counts what the direct command of a run has met. c may be nil.
func (b *batch) addCommand(c *real.CommandResult) {
	if c == nil || !c.Direct {
		return
	}
	sum := &b.direct
	sum.Direct = true
	sum.ExitCode = cmp.Or(sum.ExitCode, c.ExitCode)
	sum.Lost += c.Lost
	sum.Unknown += c.Unknown
	sum.Refused += c.Refused
	sum.Outages += c.Outages
	sum.Repeated += c.Repeated
}

// sayDirect reports what a direct command has met in all runs. The merge of shards repeats that.
func (b *batch) sayDirect() {
	if !b.direct.Direct {
		return
	}
	text := "met " + b.direct.Troubles()
	b.out.sayRow("command", "in all runs, it "+text)
	if s := b.shard.Summary; s != nil {
		s.Notice = strings.TrimSpace(fmt.Sprintf("%s In shard %s, the command %s.", s.Notice, s.Shard, text))
	}
}
