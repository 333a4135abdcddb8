package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/text/symbol"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

func NewLogsCommand() *cobra.Command {
	var o ClientOptions
	var follow bool
	c := &cobra.Command{
		Use:   "logs [PROGRAM]",
		Short: "Show program output and replica events",
		Long: `Shows program output, traps and replica events such as starts, leader changes and checkpoints. With
PROGRAM (a name or an ID), it shows only that program's output. A trap is followed by its
stack trace, innermost call first.

Events come only from the replicas of --node, not from their peers. All replicas execute the same
messages, so program output is read from one of them. Each replica keeps its last 10,000 lines in
memory, up to 4 MiB. After a restart it replays recent rounds, and their lines appear again.

Exit codes: 0 shown or stopped with Ctrl-C, 3 no replica responded, no such program, the replica
has lost committed log entries, or usage error.`,
		Example: `  cluster logs
  cluster logs counter --follow`,
		Args: cli.Arguments(0, 1),
		RunE: func(c *cobra.Command, args []string) error {
			client, err := o.client(c)
			if err != nil {
				return err
			}
			defer client.Close()
			ctx, forget := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
			defer forget()
			l := logReader{options: &o, client: client, out: c.OutOrStdout(), notes: c.ErrOrStderr(),
				places: map[string]logPlace{}}
			l.addresses, _ = o.Addresses(c) // already validated when the client was created
			if len(args) > 0 {
				l.only = args[0]
			}
			return l.run(ctx, c, follow)
		},
	}
	o.Register(c)
	cli.SetUsage(c, "timeout", "how long to wait for a replica's answer; values over 3s count as 3s")
	c.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new lines as they arrive")
	return c
}

// logReader merges the lines of all replicas.
type logReader struct {
	options    *ClientOptions
	client     *node.Client
	out, notes io.Writer
	addresses  []string
	// speaker is the address of the replica whose canister output is shown, or "" if none is chosen yet. All replicas
	// execute the same messages, so one is enough.
	speaker string
	places  map[string]logPlace
	only    string
	terms   map[string]goterms.Terms // see termsOf
}

// logPlace records how far a replica's log has been read: the number of the next line, and the time of the last line
// that was read. If next is 0, the position is unknown and new lines are selected by their time.
type logPlace struct {
	next uint64
	time time.Time
}

// shownLine is a log line together with the name of the replica that logged it.
type shownLine struct {
	Node string `json:"node"`
	node.LogLine
}

const followEvery = 300 * time.Millisecond

func (l *logReader) run(ctx context.Context, c *cobra.Command, follow bool) error {
	for first, waiting := true, false; ; first = false {
		lines, err := l.read(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if first && err == nil && len(lines) == 0 {
			err = l.checkCanister(ctx, c)
		}
		if err != nil && (!follow || denied(err)) {
			return err
		} else if err != nil && !waiting {
			cli.Printf(l.notes, "%v; waiting\n", err)
		}
		waiting = err != nil
		cli.SetStep(c, "")
		for i := range lines {
			if err := l.print(c, &lines[i]); err != nil {
				return nil // the output's reader is gone
			}
		}
		if !follow {
			return nil
		}
		if !ctxwait.Sleep(ctx, followEvery) {
			return nil
		}
	}
}

// read returns the new lines, sorted by time: the events of all replicas, and the canister output of l.speaker. If
// l.only is set, it returns only that program's output. It fails only if no replica answers.
func (l *logReader) read(ctx context.Context) ([]shownLine, error) {
	var lines []shownLine
	var errs []error
	reports := map[string]node.LogReport{}
	for _, address := range l.addresses {
		report, err := l.readOne(ctx, address)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		reports[address] = report
	}
	if len(reports) == 0 {
		if i := slices.IndexFunc(errs, denied); i >= 0 {
			return nil, errs[i]
		}
		return nil, errors.Join(errs...)
	}
	// Choose the replica whose canister output is shown. Prefer the leader, since queries run there.
	for address, report := range reports {
		if now, speaks := reports[l.speaker]; !speaks || report.Leads && !now.Leads {
			l.speaker = address
		}
	}
	if report := reports[l.speaker]; report.Lost > 0 {
		cli.Printf(l.notes, "(%s no longer has %d earlier lines)\n", cli.Escape(report.Node, ""), report.Lost)
	}
	for address, report := range reports {
		for _, line := range report.Lines {
			if line.Canister == 0 && l.only == "" || line.Canister != 0 && address == l.speaker && l.wants(&line) {
				lines = append(lines, shownLine{report.Node, line})
			}
		}
	}
	slices.SortStableFunc(lines, func(a, b shownLine) int {
		return cmp.Or(a.Time.Compare(b.Time), strings.Compare(a.Node, b.Node), cmp.Compare(a.Number, b.Number))
	})
	return lines, nil
}

// readOne returns a replica's new lines. After a failed request the replica may have restarted and number its lines
// from 1 again, so new lines are then selected by time.
func (l *logReader) readOne(ctx context.Context, address string) (node.LogReport, error) {
	ctx, cancel := context.WithTimeout(ctx, silentAfter)
	defer cancel()
	place := l.places[address]
	report, err := l.client.Logs(ctx, address, max(place.next, 1), 0)
	if err != nil {
		l.places[address] = logPlace{time: place.time}
		return report, err
	}
	if place.next == 0 {
		report.Lines = slices.DeleteFunc(report.Lines,
			func(line node.LogLine) bool { return !line.Time.After(place.time) })
	}
	if n := len(report.Lines); n > 0 {
		place.time = report.Lines[n-1].Time
	}
	l.places[address] = logPlace{report.Next, place.time}
	return report, nil
}

// checkCanister returns an error if the named canister does not exist, to distinguish a typo from an empty log.
func (l *logReader) checkCanister(ctx context.Context, c *cobra.Command) error {
	if l.only == "" {
		return nil
	}
	s, err := l.client.Status(ctx, l.speaker)
	if err == nil {
		err = CheckOwnLog(&s)
	}
	if err == nil && !slices.ContainsFunc(s.Canisters,
		func(c node.CanisterReport) bool { return l.wants(&node.LogLine{Canister: c.ID, Name: c.Name}) }) {
		cli.SetTerms(c, clusterTerms(ctx, l.client, l.addresses))
		err = wording.Errorf("there is no canister %q: cluster list names them", l.only)
	}
	return err
}

func (l *logReader) wants(line *node.LogLine) bool {
	return l.only == "" || l.only == line.Name || l.only == canister.PrincipalText(canister.Principal(line.Canister))
}

func (l *logReader) print(c *cobra.Command, line *shownLine) error {
	if l.options.JSON {
		return cli.PrintJSON(c, line)
	}
	who := line.Node
	if line.Canister != 0 {
		who = cmp.Or(line.Name, canister.PrincipalText(canister.Principal(line.Canister)))
	}
	if line.Level != "INFO" {
		who += " " + line.Level
	}

	// In a pipe, a line about fuel keeps the export's name.
	text := line.Text
	onTerminal := cli.NewScreen(c.OutOrStdout()).Terminal
	if goterms.IsTrapLine(text) || (onTerminal && line.Canister != 0) {
		text = l.termsOf(c.Context(), line.Name).TrapLine(line.Name, text)
	}
	if line.Canister == 0 && onTerminal {
		if wording.IsTrackerNote(text) {
			return nil
		}
		text = eventInGoTerms(text, func(name string) bool { return l.termsOf(c.Context(), name).IsGo(name) })
	}
	text = strings.ReplaceAll(cli.Escape(strings.TrimRight(symbol.DemangleStack(text), "\n"), "\n\t"), "\n", "\n    ")
	_, err := fmt.Fprintf(l.out, "%s  %s  %s\n", line.Time.Local().Format("2006-01-02 15:04:05.000"), who, text)
	return err
}

// termsOf returns the terms of a program. It asks the cluster only once for each name.
func (l *logReader) termsOf(ctx context.Context, name string) goterms.Terms {
	if l.terms == nil {
		l.terms = map[string]goterms.Terms{}
	}
	if l.terms[name] == nil {
		ctx, cancel := context.WithTimeout(ctx, silentAfter)
		defer cancel()
		l.terms[name] = cli.LiveTerms(ctx, l.client, []string{name})
	}
	return l.terms[name]
}

// canisterAttribute matches the attributes of a replica's event that name a canister, unless a quoted value precedes.
var canisterAttribute = regexp.MustCompile(`^([^"]*) canister=([^\s"]+)(?: principal=\S+)?`)

// canisterWord matches the word in an event's message, which precedes all attributes and quoted values.
var canisterWord = regexp.MustCompile(`^([^"=]* )?canister(s? )`)

// eventInGoTerms returns the text of a replica's event without the Internet Computer's terms. Its attributes keep them
// if they name a program in another language.
func eventInGoTerms(text string, isGo func(name string) bool) string {
	text = strings.Replace(text, `what=limits canister=""`, "what=limits", 1) // they are the cluster's
	text = canisterWord.ReplaceAllString(text, "${1}program$2")

	found := canisterAttribute.FindStringSubmatch(text)
	if found == nil || !isGo(found[2]) {
		return text
	}
	return found[1] + " program=" + found[2] + text[len(found[0]):]
}
