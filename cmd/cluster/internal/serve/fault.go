package serve

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
)

type faultOptions struct {
	lasts       time.Duration
	yes, asJSON bool
}

func NewFaultCommand() *cobra.Command {
	var o faultOptions
	c := &cobra.Command{
		Use:   "fault [KIND [NODES] KEY=VALUE...]",
		Short: "Inject a fault into the cluster of cluster up --faults",
		Long: `Injects one fault of the plan language, and returns when it has taken hold. The fault lasts until
"cluster fault heal", or for the time in --for. Without arguments, lists the active faults and the
replicas' processes. Only the user who ran "cluster up --faults" can use this command.

  processes  kill, restart, pause, starve
  links      partition, cut, ring, bridge, delay, slow-link, corrupt-link, slow-install,
             truncated-install
  data       wipe, delete-log, corrupt-page

"cluster chaos explain KIND" describes a kind and its keys. nodes= takes names or numbers (n2 or 2),
all, or a role among the running replicas: leader, follower, followers, minority or random. A word
without a key is read as nodes=. Link faults affect only Raft traffic: clients still reach every
replica. Unlike in "cluster chaos", no checker judges the replies that clients get.

A fault that deletes or corrupts files under --data asks first. Without a terminal it needs --yes.

Exit codes: 0 done, 3 refused, not confirmed or failed.`,
		Example: `  cluster fault kill nodes=leader --for 5s
  cluster fault pause n2
  cluster fault partition random
  cluster fault delay nodes=all to=all delay=200ms
  cluster fault wipe nodes=follower mode=careful --for 1s
  cluster fault heal`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			switch timed := c.Flags().Changed("for"); {
			case timed && o.lasts <= 0:
				return cli.UsageError(c, fmt.Errorf("invalid --for %v: want a duration above 0", o.lasts))
			case timed && len(args) == 0:
				return cli.UsageError(c, errors.New("--for needs a fault, such as kill nodes=leader"))
			}
			return o.run(c, faultRequest{Inject: len(args) > 0, Fault: strings.Join(args, " "), For: o.lasts})
		},
	}
	f := c.Flags()
	f.SortFlags = false
	f.DurationVar(&o.lasts, "for", 0, "end the fault after this time (default: at cluster fault heal)")
	f.BoolVar(&o.yes, "yes", false, "delete or corrupt files under --data without asking")
	f.BoolVar(&o.asJSON, "json", false, "print JSON")
	c.AddCommand(newHealCommand(&o))
	return c
}

func newHealCommand(o *faultOptions) *cobra.Command {
	c := &cobra.Command{
		Use:   "heal [NUMBER...]",
		Short: "End all faults, or those with the given numbers",
		Long: `Restores the links, and resumes or restarts the replicas. Deleted data is not brought back: a
replica gets it from the leader. "cluster status --wait" waits until all replicas agree again.

Exit codes: 0 the faults have ended, 3 one is not active or could not be undone, or no cluster takes
faults.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			numbers, err := parseFaultNumbers(args)
			if err != nil {
				return cli.UsageError(c, err)
			}
			return o.run(c, faultRequest{Heal: len(args) == 0, End: numbers})
		},
	}
	c.Flags().BoolVar(&o.asJSON, "json", false, "print JSON")
	return c
}

// parseFaultNumbers parses the arguments of heal. Each is a number, or a list with commas.
func parseFaultNumbers(args []string) (numbers []int, _ error) {
	for _, arg := range args {
		for word := range strings.SplitSeq(arg, ",") {
			n, err := strconv.Atoi(word)
			if err != nil || n < 1 {
				return nil, fmt.Errorf("invalid fault %.40q: want its number, which cluster fault lists", arg)
			}
			numbers = append(numbers, n)
		}
	}
	return numbers, nil
}

func (o *faultOptions) run(c *cobra.Command, request faultRequest) error {
	reply, err := o.exchange(c, request)
	if err != nil {
		return err
	}
	cli.SetStep(c, "")
	if reply.Injected != nil {
		for _, warning := range reply.Injected.Warnings {
			cli.Println(c.ErrOrStderr(), "warning:", warning)
		}
	}

	if o.asJSON {
		err = cli.PrintJSON(c, reply)
	} else {
		err = printFaults(c.OutOrStdout(), request, reply)
	}
	for _, f := range reply.Healed {
		for _, text := range f.Errors {
			err = errors.Join(err, fmt.Errorf("fault %d: %s", f.Number, text))
		}
	}
	return err
}

// faultSocketPath returns the socket of the user's cluster, or an error that says how to get one.
func faultSocketPath() (string, error) {
	known, err := ctl.FindLocal()
	switch {
	case errors.Is(err, ctl.ErrNoLocal):
		return "", errors.New("no cluster runs here: start one with cluster up --faults")
	case err != nil:
		return "", err
	case !known.Faults:
		return "", errors.New("the running cluster takes no faults: stop it with cluster down, " +
			"and start it with cluster up --faults")
	}
	return ctl.LocalPath(ctl.FaultSocket)
}

// exchange sends a request to the user's cluster, and returns the final reply.
func (o *faultOptions) exchange(c *cobra.Command, request faultRequest) (faultReply, error) {
	path, err := faultSocketPath()
	if err != nil {
		return faultReply{}, err
	}
	conn, err := ctl.DialPrivate(c.Context(), path)
	if err != nil {
		return faultReply{}, fmt.Errorf("reach the process of cluster up: %w", err)
	}
	defer conn.Close()
	in, out := json.NewDecoder(conn), json.NewEncoder(conn)
	for message := any(request); ; message = true {
		cli.SetStep(c, "waiting for the cluster")
		var reply faultReply
		if err = out.Encode(message); err == nil {
			err = in.Decode(&reply)
		}
		switch {
		case err != nil:
			return reply, fmt.Errorf("the process of cluster up did not answer, and may be stopping: %w", err)
		case reply.Error != "":
			return reply, errors.New(reply.Error)
		case reply.Confirm == nil:
			return reply, nil
		}
		if err := o.confirm(c, reply.Confirm); err != nil {
			return reply, err
		}
	}
}

// confirm returns nil if the user agrees that the fault deletes or corrupts its files.
func (o *faultOptions) confirm(c *cobra.Command, f *real.LiveFault) error {
	if o.yes {
		return nil
	}

	harm, question, done := "deletes:\n  "+strings.Join(f.Deletes, "\n  "), "Delete?", "deleted"
	if len(f.Corrupts) > 0 {
		harm = "corrupts a file in:\n  " + strings.Join(f.Corrupts, "\n  ") +
			"\nA call that reads the page before the replica notices can get a wrong answer, and stop the cluster."
		question, done = "Corrupt?", "changed"
	}

	if !cli.InputIsTerminal(c) {
		return fmt.Errorf("%s needs --yes without a terminal, because it %s", f.Text, harm)
	}
	cli.SetStep(c, "")
	fmt.Fprintf(c.ErrOrStderr(), "%s %s\n%s [y/N] ", f.Text, harm, question)
	answer, _ := bufio.NewReader(c.InOrStdin()).ReadString('\n') // no answer is a no
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return errors.New("not confirmed: nothing was " + done)
	}
	return nil
}

func printFaults(w io.Writer, request faultRequest, reply faultReply) error {
	switch {
	case reply.Injected != nil && len(reply.Injected.Corrupts) > 0:
		f := reply.Injected
		cli.Printf(w, "fault %d has struck: %s\n", f.Number, f.Text)
		cli.Printf(w, "the audit of %s has found the page, and the replica repairs itself\n", f.Nodes[0])
	case reply.Injected != nil:
		f, until := reply.Injected, "until cluster fault heal"
		if request.For > 0 {
			until = "for " + request.For.String()
		}
		cli.Printf(w, "fault %d is active %s: %s\n", f.Number, until, f.Text)
		for _, path := range f.Deletes {
			fmt.Fprintln(w, "deleted", path)
		}
	case request.Heal && len(reply.Healed) == 0:
		fmt.Fprintln(w, "no fault was active")
	case len(reply.Healed) > 0:
		for _, f := range reply.Healed {
			cli.Printf(w, "fault %d has ended: %s\n", f.Number, f.Text)
		}
	default:
		return printFaultState(w, reply)
	}
	return nil
}

// printFaultState prints the replicas' processes and the active faults.
func printFaultState(w io.Writer, reply faultReply) error {
	table := cli.NewTable(w)
	fmt.Fprintln(table, "NAME\tADDRESS\tPID\tRESTARTS")
	for _, r := range reply.Replicas {
		pid := "-"
		if r.PID != 0 {
			pid = fmt.Sprint(r.PID)
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\n", r.ID, r.HTTP, pid, r.Restarts())
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if len(reply.Active) == 0 {
		fmt.Fprintln(w, "\nNo fault is active. Try: cluster fault kill nodes=leader --for 5s")
		return nil
	}
	fmt.Fprintln(w)
	table = cli.NewTable(w)
	fmt.Fprintln(table, "NUMBER\tENDS\tFAULT")
	for _, f := range reply.Active {
		ends := "at heal"
		if !f.Ends.IsZero() {
			ends = "in " + max(time.Until(f.Ends), 0).Round(100*time.Millisecond).String()
		}
		fmt.Fprintf(table, "%d\t%s\t%s\n", f.Number, ends, f.Text)
	}
	return table.Flush()
}
