package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

func NewStatusCommand() *cobra.Command {
	var o ClientOptions
	var wait time.Duration
	c := &cobra.Command{
		Use:   "status",
		Short: "Show every replica of a running cluster",
		Long: `Queries the given replicas and their peers, and prints one line for each. With --wait, it first
waits until all of them are up to date, which is useful during a rolling restart. Replicas that were
removed from the cluster do not affect the exit code. It also lists the active faults of
"cluster fault".

Exit codes: 0 every replica is running, 1 a replica has diverged, two have different roots for the
same round, or committed entries were lost, 2 a replica is not running, does not respond, belongs to
another cluster, is still behind when --wait expires, or keeps dying while no majority runs, or an
archive's writer is too old for the cluster's rounds, 3 usage error.`,
		Example: `  cluster status --node 127.0.0.1:8001
  LOCKSTEP_NODES=127.0.0.1:8001,127.0.0.1:8002 cluster status --json`,
		Args: func(c *cobra.Command, args []string) error {
			if _, err := time.ParseDuration(strings.Join(args, " ")); err == nil && wait == waitForEver {
				return cli.UsageError(c, fmt.Errorf("write --wait=%s, with the equals sign", args[0]))
			}
			return cli.Arguments(0, 0)(c, args)
		},
		RunE: func(c *cobra.Command, _ []string) error {
			addresses, err := o.Addresses(c)
			if err != nil {
				return err
			}
			client, err := o.client(c)
			if err != nil {
				return err
			}
			defer client.Close()

			w := statusWatch{
				look: func() clusterStatus {
					s := askAll(c.Context(), o.timeout, client, addresses)
					ctx, cancel := o.Within(c)
					defer cancel()
					s.fetchRoots(ctx, client)
					s.markLocal()
					return s
				},
				faults: func() []real.LiveFault { return activeFaults(c.Context(), addresses) },
				read: func() bool {
					ctx, cancel := o.Within(c)
					defer cancel()
					_, err := client.Limits(ctx)
					return err == nil
				},
			}
			if !c.Flags().Changed("wait") {
				s := w.once()
				return cmp.Or(s.print(c.OutOrStdout(), o.JSON, w.faults()...), s.judge())
			}

			cli.SetStep(c, "waiting until all replicas are up to date")
			s, upToDate := w.awaitUpToDate(wait, c.ErrOrStderr())
			if err := s.print(c.OutOrStdout(), o.JSON, w.faults()...); err != nil {
				return err
			}
			if err := s.judge(); err != nil || upToDate {
				return err
			}
			return &cli.ExitError{Code: cli.ExitUndecided,
				Err: fmt.Errorf("not all replicas are up to date after %v", wait)}
		},
	}
	o.Register(c)
	c.Flags().Var((*waitValue)(&wait), "wait", "wait until all replicas are up to date; --wait=5m sets a time limit")
	c.Flags().Lookup("wait").NoOptDefVal = "forever"
	timeout := c.Flags().Lookup("timeout")
	timeout.Usage = "how long to wait for a replica's answer"
	o.timeout, timeout.DefValue = silentAfter, silentAfter.String()
	return c
}

// silentAfter is the default timeout for a replica's status.
const silentAfter = 3 * time.Second

// clusterStatus holds the status of each replica, sorted by name.
type clusterStatus []replicaStatus

// replicaStatus is one replica's status, or the error from requesting it.
type replicaStatus struct {
	Address string             `json:"address"`
	ID      string             `json:"id"`
	Status  *node.StatusReport `json:"status,omitempty"`
	Error   string             `json:"error,omitempty"`
	denied  bool
	// earlier holds the transfers that it was receiving a while ago; see clusterStatus.compareWith.
	earlier []node.TransferReport
	// roots holds its roots by round; see clusterStatus.fetchRoots.
	roots map[uint64]string
	// local is set for a replica of the user's cluster from cluster up, if roots are disputed.
	local bool
}

// askAll requests the status of the replicas at the addresses, and then of their remaining peers.
func askAll(ctx context.Context, timeout time.Duration, client *node.Client, addresses []string) clusterStatus {
	all := ask(ctx, timeout, client, addresses)
	names := map[string]string{} // by address
	for _, r := range all {
		if r.Status == nil || all.outdated(r.Status) {
			continue
		}
		for _, p := range r.Status.Peers {
			names[p.HTTP] = p.ID
		}
	}
	var others []string
	for address := range names {
		if !slices.ContainsFunc(all, func(r replicaStatus) bool {
			return r.Address == address || r.ID == names[address]
		}) {
			others = append(others, address)
		}
	}
	all = append(all, ask(ctx, timeout, client, others)...)
	for i := range all {
		if all[i].ID == "" {
			all[i].ID = names[all[i].Address]
		}
	}
	slices.SortFunc(all, func(a, b replicaStatus) int {
		return strings.Compare(a.ID+" "+a.Address,
			b.ID+" "+b.Address)
	})
	return all
}

// ask requests the status of several replicas concurrently.
func ask(ctx context.Context, timeout time.Duration, client *node.Client, addresses []string) clusterStatus {
	ctx, cancel := within(ctx, timeout)
	defer cancel()
	answers := make(clusterStatus, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			answers[i].Address = address
			s, err := client.Status(ctx, address)
			if err != nil {
				answers[i].Error, answers[i].denied = err.Error(), denied(err)
				return
			}
			answers[i].ID, answers[i].Status = s.Node, &s
		})
	}
	asking.Wait()
	return answers
}

// print prints the replicas, their problems, and the active faults that may explain those.
func (s clusterStatus) print(w io.Writer, asJSON bool, faults ...real.LiveFault) error {
	if asJSON {
		return json.NewEncoder(w).Encode(struct {
			Replicas clusterStatus    `json:"replicas"`
			Faults   []real.LiveFault `json:"faults,omitempty"`
		}{s, faults})
	}
	if err := s.printTable(w, cli.NewScreen(w).Terminal); err != nil {
		return err
	}
	for _, line := range append(s.troubles(), faultLines(faults)...) {
		if _, err := cli.Println(w, line); err != nil {
			return err
		}
	}
	return nil
}

// troubles describes the cluster's problems, the worst first.
func (s clusterStatus) troubles() []string {
	var lines []string
	for _, r := range s {
		if r.Status != nil && r.Status.Divergence != nil {
			d := r.Status.Divergence
			lines = append(lines, fmt.Sprintf("%s HAS DIVERGED at round %d: its root is %s, the leader attests %s. "+
				"It serves nothing; the evidence is in %s.",
				r.ID, d.Round, d.Own, d.Attested, r.Status.DataDir))
		}
	}
	if a, b, ok := s.differ(); ok {
		lines = append(lines, fmt.Sprintf("%s and %s DISAGREE after round %d: %s and %s.", a.ID, b.ID, a.Status.Round,
			a.Status.Root, b.Status.Root))
	}
	lines = slices.Concat(lines, s.lostCommits(), s.shortLeader(), s.misfits())
	answered := false
	for _, r := range s {
		answered = answered || r.Status != nil
		switch {
		case r.Status == nil:
			lines = append(lines, fmt.Sprintf("%s does not answer: %s",
				strings.TrimPrefix(r.ID+" at "+r.Address, " at "), r.Error))
		case r.Status.State != node.StateRunning && r.Status.Divergence == nil:
			lines = append(lines, strings.TrimSuffix(fmt.Sprintf("%s is %s: %s", r.ID, r.Status.State, r.Status.Reason),
				": "))
		}
	}
	if answered && !s.led() {
		lines = append(lines, "No replica that answers is the leader: updates wait.")
	}
	return slices.Concat(lines, s.crashLoops(), s.wayOut(), s.outdatedWriters(), s.changes(), s.clockTroubles(),
		s.diskTroubles(), s.accessTroubles(), s.transfers(), s.upgradeWarnings())
}

// led reports whether any replica is the leader.
func (s clusterStatus) led() bool {
	return slices.ContainsFunc(s, func(r replicaStatus) bool { return r.Status != nil && r.Status.Role == "leader" })
}

// clockTroubles returns the replicas' warnings about a wrong clock or a stalled round time.
func (s clusterStatus) clockTroubles() (lines []string) {
	for _, r := range s {
		if r.Status != nil && r.Status.ClockWarning != "" {
			lines = append(lines, r.ID+": "+r.Status.ClockWarning+".")
		}
	}
	return lines
}

// outdatedWriters describes the writers of archives that cannot read the cluster's rounds, each once.
func (s clusterStatus) outdatedWriters() (lines []string) {
	// A writer talks to all replicas, which may see it at different addresses.
	seen := map[uint64]bool{}
	for _, x := range s.members().answers() {
		for _, w := range x.OutdatedWriters {
			if !seen[w.After] {
				lines = append(lines, fmt.Sprintf("THE ARCHIVE'S WRITER at %s CANNOT READ NEW ROUNDS: it knows rule "+
					"set %d, and the cluster has %d. Upgrade that `cluster backup --follow` now. It continues without "+
					"a gap while the log after entry %d is held, for up to 1 GiB or a million entries.",
					w.Host, w.Rules, x.Rules, w.After))
			}
		}
		for _, w := range x.OutdatedWriters {
			seen[w.After] = true
		}
	}
	return lines
}

// upgradeWarnings names the programs that may soon be too large for an upgrade, each once.
func (s clusterStatus) upgradeWarnings() (lines []string) {
	seen := map[uint64]bool{}
	for _, r := range s {
		for _, c := range cmp.Or(r.Status, &node.StatusReport{}).Canisters {
			if c.UpgradeWarning != "" && !seen[c.ID] {
				seen[c.ID] = true
				lines = append(lines, "warning: "+c.Name+": "+c.UpgradeWarning+".")
			}
		}
	}
	return lines
}

// diskTroubles describes the disk problems of replicas that keep running despite them.
func (s clusterStatus) diskTroubles() []string {
	var lines []string
	for _, r := range s {
		if r.Status == nil {
			continue
		}
		if r.Status.DiskWarning != "" {
			lines = append(lines, r.ID+": "+r.Status.DiskWarning+".")
		}
		if c := r.Status.Checkpoints; c.Failure != "" {
			lines = append(lines, fmt.Sprintf(
				"%s CANNOT TAKE CHECKPOINTS (%d failed), and its log grows until it can: %s",
				r.ID, c.Failed, c.Failure))
		}
		if r.Status.Corruption != "" {
			lines = append(lines, r.ID+" has restarted itself because of a corrupt checkpoint. Check its disk. "+
				r.Status.Corruption)
		}
		if r.Status.SetAside != "" {
			lines = append(lines, fmt.Sprintf("%s could not use its log and its checkpoints, and so takes the "+
				"state from a leader. They are kept in %s", r.ID, r.Status.SetAside))
		}
	}
	return lines
}

// differ finds two replicas of one cluster with different roots after the same round.
func (s clusterStatus) differ() (a, b replicaStatus, found bool) {
	for i, x := range s {
		for _, y := range s[:i] {
			if x.Status != nil && y.Status != nil && x.Status.Round == y.Status.Round && x.Status.Round > 0 &&
				x.Status.Root != y.Status.Root &&
				x.Status.State != node.StateStarting && y.Status.State != node.StateStarting &&
				sameCluster(x.Status, y.Status) {
				return y, x, true
			}
		}
	}
	return a, b, false
}

// sameCluster reports whether two replicas may belong to the same cluster: they have the same cluster name, and their
// cluster identities match or one is still unknown. A restored replica's provisional identity (Origin) shares only its
// second half with the final one, so only those halves are compared.
func sameCluster(a, b *node.StatusReport) bool {
	x, y := cmp.Or(a.Identity, a.Origin), cmp.Or(b.Identity, b.Origin)
	if a.Origin != "" || b.Origin != "" {
		x, y = x[len(x)/2:], y[len(y)/2:]
	}
	return a.Cluster == b.Cluster && (x == y || x == "" || y == "")
}

// diverged reports whether the replicas' states differ, which waiting cannot fix.
func (s clusterStatus) diverged() bool {
	_, _, differ := s.differ()
	return differ || slices.ContainsFunc(s, func(r replicaStatus) bool {
		return r.Status != nil && r.Status.State == node.StateDiverged
	})
}

// judge returns nil if the cluster is healthy, and otherwise an error with the exit code: ExitBad if replicas diverged
// or committed entries were lost, and ExitUndecided for other problems. Those errors have no text, since the problems
// were already printed.
func (s clusterStatus) judge() error {
	err := s.judgeReplicas()
	if err == nil && len(s.outdatedWriters()) > 0 {
		return &cli.ExitError{Code: cli.ExitUndecided}
	}
	return err
}

// judgeReplicas is judge without the writers of archives, for which --wait does not wait.
func (s clusterStatus) judgeReplicas() error {
	bad := s.diverged() || len(s.lostCommits()) > 0
	s = s.members()
	undecided := len(s.misfits()) > 0 || len(s.wayOut()) > 0 || len(s.shortLeader()) > 0
	for _, r := range s {
		undecided = undecided || r.Status == nil || r.Status.State != node.StateRunning
	}
	switch {
	case bad:
		return &cli.ExitError{Code: cli.ExitBad}
	case undecided:
		return &cli.ExitError{Code: cli.ExitUndecided}
	case len(s) == 0:
		return errors.New("no replica was asked")
	}
	return nil
}
