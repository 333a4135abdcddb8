package offline

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/snapshot"
)

func NewInspectCommand() *cobra.Command {
	var o stateOptions
	var showState bool
	c := &cobra.Command{
		Use:   "inspect DIR",
		Short: "Show what a checkpoint or backup holds, or a Go program's state by field names",
		Long: `Shows the contents of a checkpoint or a backup file: programs, pages, files and limits. If DIR
holds several checkpoints, as a replica's or a cluster's directory does, the newest is shown. In a
directory, only the checkpoint's metadata is verified; use "cluster verify" to check the memory
pages too. For an archive, it lists the spans of rounds and times that can be restored.

With --state, it shows the fields of each Go program instead, without running it. DIR may then also
be a chaos report, or the address or name of a running replica. Without DIR, it reads the cluster of
"cluster up". A stopped replica's log counts too, so --round can select any round since its oldest
checkpoint. Large values are cut, with the --path that shows more.

Exit codes: 0 shown, 1 the checkpoint is corrupt, 3 it is missing or could not be read, or --state
has nothing to show.`,
		Example: `  cluster inspect ./demo/n1
  cluster inspect --state monday.backup
  cluster inspect --state ./demo --round 61 --path 'leases["L"]'`,
		Args: func(c *cobra.Command, args []string) error {
			if showState {
				return cli.Arguments(0, 1)(c, args)
			}
			return cli.Arguments(1, 1)(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			for _, name := range []string{"round", "path", "ca", "token-file"} {
				if c.Flags().Changed(name) && !showState {
					return cli.UsageError(c, fmt.Errorf("--%s goes with --state", name))
				}
			}

			switch {
			case c.Flags().Changed("round") && o.round == 0:
				return cli.UsageError(c, errors.New("--round 0: rounds count from 1"))
			case showState:
				return inspectState(c, strings.Join(args, ""), &o)
			case archive.Is(args[0]):
				return inspectArchive(c, args[0], o.asJSON)
			case isBackup(args[0]):
				return readBackup(c, args[0], func(folder string) error {
					return inspectAs(c, folder, args[0], o.asJSON)
				})
			}

			path, err := newestCheckpoint(c.ErrOrStderr(), args[0])
			if errors.Is(err, storedstate.ErrNoCheckpoint) {
				return fmt.Errorf("%w. cluster inspect --state shows the state of a running cluster", err)
			}
			if err != nil {
				return corruptionExit(err)
			}
			return inspectAs(c, path, path, o.asJSON)
		},
	}

	f := c.Flags()
	f.BoolVar(&showState, "state", false, "show the state of Go programs by field names")
	f.Uint64Var(&o.round, "round", 0, "with --state: show the state after this round (default: the newest)")
	f.StringVar(&o.path, "path", "", "with --state: show only this part, such as leases or 'leases[\"L\"][0]'")
	f.BoolVar(&o.asJSON, "json", false, "print JSON")
	o.RegisterCredentials(c)
	return c
}

// inspectAs prints the contents of the checkpoint at path. The output shows name in place of the path.
func inspectAs(c *cobra.Command, path, name string, asJSON bool) error {
	i, err := inspectCheckpoint(path)
	if err != nil {
		return corruptionExit(err)
	}
	i.Path = name
	if asJSON {
		return cli.WriteIndentedJSON(c.OutOrStdout(), i)
	}
	return i.print(c.OutOrStdout())
}

// corruptionExit attaches ExitBad to an error that reports corruption.
func corruptionExit(err error) error {
	if snapshot.IsDamage(err) {
		return &cli.ExitError{Code: cli.ExitBad, Err: err}
	}
	return err
}

// inspection describes the contents of a checkpoint.
type inspection struct {
	Path        string              `json:"path"`
	Cluster     string              `json:"cluster"`
	Round       uint64              `json:"round"`
	Index       uint64              `json:"index"`
	Term        uint64              `json:"term"`
	Root        string              `json:"root"`
	Time        int64               `json:"time"`
	Servers     int                 `json:"servers"`
	Bytes       uint64              `json:"bytes"`
	TableBytes  uint64              `json:"table_bytes"`
	StreamBytes int64               `json:"stream_bytes"`
	Sessions    int                 `json:"sessions"`
	NextSession uint64              `json:"next_session"`
	Limits      fsm.Limits          `json:"limits"`
	Canisters   []inspectedCanister `json:"canisters"`
}

type inspectedCanister struct {
	ID          uint64 `json:"id"`
	Name        string `json:"name"`
	Module      string `json:"module"`
	ModuleBytes uint64 `json:"module_bytes"`
	Globals     int    `json:"globals"`
	MemoryBytes uint64 `json:"memory_bytes"`
	Pages       uint64 `json:"pages"` // nonzero pages
	// StableBytes is the size of the canister's stable memory, and StablePages the number of its nonzero pages.
	StableBytes uint64 `json:"stable_bytes"`
	StablePages uint64 `json:"stable_pages"`
	// Layers are the files that hold the pages of the canister's memory, stable memory and module. For each of the
	// three, the base file comes first and its overlays follow.
	Layers []inspectedLayer `json:"layers"`
}

type inspectedLayer struct {
	Of      string `json:"of"`   // memory, stable or module
	Kind    string `json:"kind"` // base or overlay
	File    string `json:"file"`
	Bytes   uint64 `json:"bytes"`
	Pages   uint64 `json:"pages"`
	Visible uint64 `json:"visible"` // pages not shadowed by newer files
	Zeros   uint64 `json:"zeros"`
	Born    uint64 `json:"born_index"`
	Age     uint64 `json:"age_entries"` // log entries since it was written
}

func inspectCheckpoint(path string) (i *inspection, err error) {
	c, err := snapshot.OpenDir(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	contents, err := fsm.ReadContents(c)
	if err != nil {
		return nil, fmt.Errorf("checkpoint %s: %w", path, err)
	}
	info := c.Inspect()
	i = &inspection{Path: path, Cluster: c.Cluster, Round: info.Round, Index: info.Index, Term: info.Term,
		Root: info.Root.String(), Time: contents.Time,
		Servers: info.Servers, Bytes: info.Bytes, TableBytes: info.TableBytes, StreamBytes: info.StreamBytes,
		Sessions: len(contents.Sessions), NextSession: uint64(contents.NextSession), Limits: contents.Limits}
	memories := map[string]snapshot.MemoryInfo{}
	for _, m := range info.Memories {
		memories[m.Name] = m
	}
	for _, k := range contents.Canisters {
		m := memories[k.Memory]
		out := inspectedCanister{ID: uint64(k.ID), Name: k.Name, Module: k.Module.String(), ModuleBytes: k.CodeBytes,
			Globals: len(k.Globals), MemoryBytes: m.Size * snapshot.PageSize, Pages: m.Pages}
		stable := memories[k.Stable]
		out.StableBytes, out.StablePages = stable.Size*snapshot.PageSize, stable.Pages
		for _, of := range []struct {
			name   string
			memory snapshot.MemoryInfo
		}{{"memory", m}, {"stable", stable}, {"module", memories[k.Code]}} {
			for n, l := range of.memory.Layers {
				kind := "overlay"
				if n == 0 {
					kind = "base"
				}
				out.Layers = append(out.Layers, inspectedLayer{Of: of.name, Kind: kind, File: l.Name, Bytes: l.Bytes,
					Pages:   l.Pages,
					Visible: l.Visible, Zeros: l.Zeros, Born: l.Born, Age: info.Index - min(l.Born, info.Index)})
			}
		}
		i.Canisters = append(i.Canisters, out)
	}
	return i, nil
}

func (i *inspection) print(w io.Writer) error {
	fmt.Fprintf(w, "%s\n", i.Path)
	cli.Printf(w, "cluster %q, round %d, index %d, term %d, root %s\n", i.Cluster, i.Round, i.Index, i.Term, i.Root)
	cli.Printf(w, "time %s, %d servers, %d sessions (the last was number %d)\n",
		time.Unix(0, i.Time).UTC().Format(time.RFC3339Nano), i.Servers, i.Sessions, i.NextSession-1)
	cli.Printf(w, "%s on disk, table %s, sent to a new replica as %s\n\n", cli.BytesText(i.Bytes),
		cli.BytesText(i.TableBytes), cli.BytesText(uint64(i.StreamBytes)))
	t := cli.NewTable(w)
	fmt.Fprintln(t, "PROGRAM\tMODULE\tMEMORY\tPAGES\tSTABLE\tPAGES\tGLOBALS\tFILES")
	for _, c := range i.Canisters {
		fmt.Fprintf(t, "%d %s\t%.12s…\t%s\t%d\t%s\t%d\t%d\t%d\n", c.ID, c.Name, c.Module, cli.BytesText(c.MemoryBytes),
			c.Pages, cli.BytesText(c.StableBytes), c.StablePages, c.Globals, len(c.Layers))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(w)
	fmt.Fprintln(t, "FILE OF\tKIND\tPAGES\tVISIBLE\tZEROS\tBYTES\tBORN AT\tAGE\tNAME")
	for _, c := range i.Canisters {
		for _, l := range c.Layers {
			fmt.Fprintf(t, "%s %s\t%s\t%d\t%d\t%d\t%d\tindex %d\t%d entries\t%.12s…\n", c.Name, l.Of, l.Kind, l.Pages,
				l.Visible, l.Zeros, l.Bytes, l.Born, l.Age, l.File)
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	limits := replay.LimitsText(i.Limits)
	if cli.NewScreen(w).Terminal { // make room for line breaks
		limits = strings.ReplaceAll(limits, ",", ", ")
	}
	_, err := cli.Printf(w, "\nlimits %s\n", limits)
	return err
}
