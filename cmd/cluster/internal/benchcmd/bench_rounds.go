package benchcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/bench/rounds"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/serve"
	"github.com/lockstep-raft/lockstep/node"
)

// These hidden commands run the replicas on plain hashicorp/raft that `cluster bench rounds` compares with
// `cluster node`.
const (
	bareCommand   = "bare-replica"
	nativeCommand = "native-replica"
)

func newReplicaCommand(name string, run func(node.Config) error) *cobra.Command {
	var o serve.NodeOptions
	c := &cobra.Command{
		Use:    name,
		Hidden: true,
		Args:   cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			config, err := o.Config(c.ErrOrStderr())
			if err != nil {
				return err
			}
			return run(config)
		},
	}
	o.Register(c)
	return c
}

// benchRounds holds the flags of `cluster bench rounds`.
type benchRounds struct {
	json   bool
	config rounds.Config
}

func newBenchRoundsCommand() *cobra.Command {
	var b benchRounds
	c := &cobra.Command{
		Use:   "rounds",
		Short: "Compare write and read performance with plain hashicorp/raft and etcd",
		Long: `Starts three replicas each of Lockstep, plain hashicorp/raft and, if it is installed, etcd. Clients
write and read 256-byte values, one request at a time each. The systems are measured in turn, and
each result is the median of several time slices. It takes about three minutes and 3 GiB of disk.

--package-mb instead measures an ordinary Go package through /v2/json and its generated client, the
same package as a native raft.FSM, and etcd, by default with 1 and 64 clients. It also reports mixed
calls, memory, and up to 300 MB the pause of an upgrade, as a Markdown table. It needs the go
command, and takes about five minutes for each size.

--watches instead measures the watches of that package and of etcd, in about eight minutes.

Exit code 0 if the benchmark ran, whatever its results; 3 if it could not run.`,
		Example: "  cluster bench rounds\n  cluster bench rounds --clients 16 --slices 3 --log-store wal --json\n" +
			"  cluster bench rounds --package-mb 12,120",
		Annotations: map[string]string{
			cli.OtherLanguagesLong: "" +
				`--signed instead compares Lockstep's own HTTP API (/v1) with signed requests to its Internet
Computer HTTP API (/api), on one cluster, by default with 16 clients. It takes half a minute.`,
		},
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return b.run(c) },
	}
	f := c.Flags()
	f.BoolVar(&b.json, "json", false, "print JSON")
	f.IntSliceVar(&b.config.Clients, "clients", []int{1, 16, 256},
		"`numbers` of concurrent clients to measure with, each at most 1024")
	f.IntVar(&b.config.Keys, "keys", 10_240, "number of distinct keys that the clients write and read")
	f.IntVar(&b.config.Slices, "slices", 5, "number of measurements whose median is one result")
	f.DurationVar(&b.config.Slice, "slice", time.Second, "length of one measurement")
	f.StringVar(&b.config.LogStore, "log-store", "bolt",
		"Raft log store of Lockstep and of plain raft: bolt (raft-boltdb) or wal (Lockstep's own)")
	f.IntSliceVar(&b.config.PackageMB, "package-mb", nil,
		"instead measure a Go package that holds these `megabytes` of values, such as 12,120")
	f.BoolVar(&b.config.Watches, "watches", false, "instead measure the watches of a Go package")
	f.BoolVar(&b.config.Signed, "signed", false,
		"instead compare Lockstep's own HTTP API with signed requests to its Internet Computer API")
	f.StringVar(&b.config.Etcd, "etcd", "etcd", "etcd `program` to run; empty skips etcd, and so does --signed")
	f.StringVar(&b.config.Dir, "dir", "",
		"`directory` on the disk to measure (default: the system's temporary directory)")
	return c
}

func (b *benchRounds) run(c *cobra.Command) error {
	if b.config.Signed && !c.Flags().Changed("clients") {
		b.config.Clients = []int{16}
	}
	baseline := bareCommand
	if len(b.config.PackageMB) > 0 {
		baseline = nativeCommand
		if c.Flags().Changed("keys") {
			return cli.UsageError(c, errors.New("--package-mb sets the number of keys: leave out --keys"))
		}
		if !c.Flags().Changed("clients") {
			b.config.Clients = []int{1, 64}
		}
	}

	if err := b.config.Validate(); err != nil {
		return cli.UsageError(c, err)
	}
	if _, err := exec.LookPath(b.config.Etcd); err != nil && b.config.Etcd != "" {
		if c.Flags().Changed("etcd") {
			return cli.UsageError(c, fmt.Errorf("--etcd: %w", err))
		}
		b.config.Etcd = ""
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("measure rounds: %w", err)
	}
	// speed is the steady state, without the default's warm-up.
	b.config.Node = []string{self, "node", "--no-periodic", "--opt-level", "speed"}
	b.config.Bare = []string{self, "bench", baseline}
	b.config.Progress = func(what string) { fmt.Fprintln(c.ErrOrStderr(), what) }
	ctx, forget := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer forget()
	result, err := rounds.Run(ctx, b.config)
	if err != nil {
		err = fmt.Errorf("measure rounds: %w", cmp.Or(context.Cause(ctx), err))
		if len(result.Rows)+len(result.Watches) == 0 {
			return err
		}
	}
	return cli.WriteFinished(ctx, err, func() error {
		if b.json {
			return json.NewEncoder(c.OutOrStdout()).Encode(result)
		}
		return result.WriteText(c.OutOrStdout())
	})
}
