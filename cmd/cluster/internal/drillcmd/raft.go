package drillcmd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fsmcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// raftOptions are the flags of `cluster drill raft`.
type raftOptions struct {
	modules, folders, show []string
	out                    reportFolder
	junit                  testcmd.JUnitFlag
	asJSON                 bool
}

func newDrillRaftCommand() *cobra.Command {
	o := raftOptions{out: reportFolder{JSON: raftJSON}}
	c := &cobra.Command{
		Use:   "raft --module DIR --data FOLDER…",
		Short: "Check that the folders of hashicorp/raft nodes restore, replay and agree",
		Long: `Runs your raft.FSM on the folders of stopped hashicorp/raft nodes, and answers three questions:

  - Does each node's data restore under this code, and how long does that take?
  - Does its log replay to the same state, also with another clock?
  - Have the nodes diverged? It names each field that differs, and the last entry that wrote it.

It finds the snapshots of FileSnapshotStore and the log of raft-boltdb or raft-wal below each
FOLDER, and only reads them. Snapshots alone work too, as does a log from its first entry. The
machine is created as in cluster fuzz, and runs in a sandbox. Keys, values, entries and the
machine's errors are shown only with --show state.

FOLDER may be a .tar or .tar.gz of a node's folder, of up to 64 GiB unpacked and 100,000 entries. A
backup as Consul and Nomad write it, packed or unpacked, is drilled on its own.

A folder does not hold a node's memory, so a node is compared only up to its newest snapshot. Take
one on each node just before it stops. If a snapshot has over 256 MiB or 3 million values, only
restore and replay are judged. See docs/reference/raft-fsm.md.

Exit codes: 0 passed; 1 a file is damaged, the machine fails, or states differ; 2 undecided, as for
the wrong module or a node without a comparable snapshot; 3 usage error, a node is running, the
folders are of two clusters, or the drill could not run.`,
		Example: `  cluster drill raft --module ./store --data /var/lib/app
  cluster drill raft --module ./store --data copies/node1 copies/node2 copies/node3
  cluster drill raft --module ./store --data backup.snap
  cluster drill raft --module ./store --data copies/* --show state --out ./drill`,
		Annotations: map[string]string{testcmd.ArgumentsAreData: ""},
		Args:        cobra.ArbitraryArgs,
		RunE:        func(c *cobra.Command, args []string) error { return o.run(c, args) },
	}

	f := c.Flags()
	f.SortFlags = false
	f.StringArrayVar(&o.modules, "module", nil, "`directory` of the Go package with your raft.FSM or lockstepFSM")
	f.StringArrayVar(&o.folders, "data", nil, "`folder` or archive of a node; further ones may follow it (repeatable)")
	f.StringSliceVar(&o.show, "show", nil, "with `state`, show keys, values, entries and errors, which may be private")
	f.StringVar(&o.out.Dir, "out", "", "write report.html and raft.json to this `directory`, replacing earlier ones")
	f.BoolVar(&o.asJSON, "json", false, "print one JSON object")
	o.junit.Register(c)
	testcmd.MarkRefusals(c, &o.junit, nil)
	return c
}

// check validates the command line, and reports all errors at once.
func (o *raftOptions) check(c *cobra.Command, folders []string) error {
	var errs []error
	if len(o.modules) != 1 {
		errs = append(errs, errors.New("one --module is needed: name the Go package with your raft.FSM"))
	} else if _, dir := application.SplitModule(o.modules[0]); !gobuild.IsPackage(dir) {
		errs = append(errs, fmt.Errorf("--module %s is not the directory of a Go package", o.modules[0]))
	}
	if o.folders == nil || slices.Contains(folders, "") {
		errs = append(errs, errors.New("--data is missing or empty: name the folder of each node"))
	}
	errs = append(errs, testcmd.CheckShowState(o.show))
	if c.Flags().Changed("out") && o.out.Dir == "" {
		errs = append(errs, errors.New("--out is empty: name a directory"))
	}

	for _, written := range o.writtenPaths() {
		if testcmd.IsInsideAny(written[1], folders) {
			errs = append(errs, fmt.Errorf("%s %s is inside --data, which is only read", written[0], written[1]))
		}
	}
	return errors.Join(errs...)
}

// writtenPaths returns the paths that the drill and its build write, each after the flag or variable that moves it. The
// caches are below the home folder, which for a service's user is often its data.
func (o *raftOptions) writtenPaths() [][2]string {
	paths := [][2]string{{"--out", o.out.Dir}, {"--junit", o.junit.Path}, {"TMPDIR", os.TempDir()}}
	for _, name := range []string{"HOME", "XDG_CACHE_HOME", usercache.Variable, "GOCACHE", "GOMODCACHE", "GOPATH"} {
		if path := os.Getenv(name); path != usercache.Off {
			paths = append(paths, [2]string{name, path})
		}
	}
	return paths
}

func (o *raftOptions) run(c *cobra.Command, args []string) error {
	d := fsmcmd.Drill{Folders: slices.Concat(o.folders, args), ShowState: len(o.show) > 0}
	if err := o.check(c, d.Folders); err != nil {
		return cli.UsageError(c, err)
	}
	d.Name, d.Dir = application.SplitModule(o.modules[0])
	return o.junit.Record(c, &application.Spec{}, func() error { return o.judge(c, &d) })
}

func (o *raftOptions) judge(c *cobra.Command, d *fsmcmd.Drill) error {
	if err := o.out.Clear(); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	began := time.Now()
	result, err := d.Run(c)
	cli.KeepPrivate()
	if err != nil {
		return err
	}

	r := &raftReport{Result: result, Module: d.Dir, ShowsState: d.ShowState, Started: began,
		Elapsed: time.Since(began)}
	o.junit.Add(r.Case(testcmd.GivenCommand(c)))
	page, written := o.out.Write(r)
	if o.asJSON {
		err = cli.PrintJSON(c, r)
	} else {
		err = r.Print(c.OutOrStdout(), page)
	}
	return drillExit(r.Verdict(), errors.Join(err, written))
}
