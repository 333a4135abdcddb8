package offline

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/snapshot"
)

func NewDiffCommand() *cobra.Command {
	var asJSON, across bool
	var show int
	var with ctl.Credentials
	c := &cobra.Command{
		Use:     "diff A B",
		Short:   "Compare two checkpoints, or two live replicas: canisters, globals, pages, bytes",
		GroupID: cli.GroupDisk,
		Long: `Compares the states in two checkpoints. It compares hashes first, skips the memories whose hashes
are equal, and reads only the differing pages that it shows. The last line reports how much was
read. If a directory holds several checkpoints, as a replica's does, the newest is used. The two
checkpoints need not be of the same round.

A and B can also be the client addresses (host:port) of two live replicas, including a diverged one.
The replicas keep running while their states after the same round are compared, and only hashes and
differences are transferred. A replica retains the states of up to 17 recent rounds. If one has
fallen further behind, for example because it diverged and stopped, the two have no round in common:
use --across-rounds.

Exit codes: 0 equal, 1 different, 2 undecided (the live replicas had no round in common), 3 a state
could not be read.`,
		Example: `  cluster diff ./demo/n1 ./demo/n2
  cluster diff a/checkpoint-100-2-0 a/checkpoint-200-2-0
  cluster diff 127.0.0.1:8001 127.0.0.1:8002
  cluster diff n1 n2    # replicas of cluster up`,
		Args: cli.Arguments(2, 2),
		RunE: func(c *cobra.Command, args []string) error {
			for i, arg := range args {
				if _, err := os.Stat(arg); err != nil { // a replica's folder has the replica's name
					args[i] = ctl.ResolveName(arg)
				}
			}
			if a, b := with.HostPort(args[0]), with.HostPort(args[1]); isAddress(a) && isAddress(b) {
				return diffLive(c.Context(), c.OutOrStdout(),
					liveDiff{addresses: [2]string{a, b}, Credentials: with, across: across, show: show}, asJSON)
			}
			if isAddress(args[0]) || isAddress(args[1]) {
				return cli.UsageError(c, fmt.Errorf("compare two folders or two live replicas: "+
					"%s and %s are one of each, or a folder is not there", args[0], args[1]))
			}
			return diffFolders(c, [2]string{args[0], args[1]}, show, asJSON)
		},
	}
	c.Flags().IntVar(&show, "pages", 16,
		"number of differing pages to show for each canister's heap, and for its stable memory")
	c.Flags().BoolVar(&across, "across-rounds", false,
		"if two live replicas retain no round in common, compare their newest states anyway")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	with.RegisterCredentials(c)
	return c
}

// isAddress reports whether text is a host:port rather than an existing path.
func isAddress(text string) bool {
	if _, err := os.Stat(text); err == nil {
		return false
	}
	host, port, err := net.SplitHostPort(text)
	return err == nil && host != "" && port != ""
}

// diffSide describes one side of a comparison in the output.
type diffSide struct {
	Path  string `json:"path"`
	Round uint64 `json:"round"`
	Index uint64 `json:"index,omitempty"`
	Root  string `json:"root"`
}

// diffResult is the JSON output of `cluster diff`.
type diffResult struct {
	A          diffSide                `json:"a"`
	B          diffSide                `json:"b"`
	Equal      bool                    `json:"equal"`
	Difference *replay.StateDifference `json:"difference,omitempty"`
	// FirstRound is the first round for which the live replicas report different roots, or 0.
	FirstRound uint64 `json:"first_round,omitempty"`
	// Trips is the number of requests that were sent to compare live replicas. Read is the bytes of hashes and pages
	// that they returned.
	Trips uint64 `json:"requests,omitempty"`
	Read  uint64 `json:"bytes_read,omitempty"`
	// Nodes counts the page trie nodes read from live replicas, Hashes the checkpoint page hashes compared, and Pages
	// the pages read. Each is the total of both sides.
	Nodes  uint64 `json:"nodes_read,omitempty"`
	Hashes uint64 `json:"hashes_compared,omitempty"`
	Pages  uint64 `json:"pages_read"`
}

func diffFolders(command *cobra.Command, dirs [2]string, show int, asJSON bool) (err error) {
	var opened [2]*snapshot.Checkpoint
	for i, dir := range dirs {
		path, err := newestCheckpoint(command.ErrOrStderr(), dir)
		if err != nil {
			return err
		}
		if opened[i], err = snapshot.OpenDir(path); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, opened[i].Close()) }()
	}
	d, err := replay.Compare(opened[0], opened[1], show)
	if err != nil {
		return err
	}
	result := diffResult{A: sideOf(opened[0]), B: sideOf(opened[1]), Equal: d.Empty(), Difference: d,
		Hashes: d.Hashes, Pages: d.PagesRead}
	err = printDiff(command.OutOrStdout(), &result, asJSON)
	if !asJSON {
		cli.Printf(command.OutOrStdout(),
			"compared by hashes: %d page hashes, of memories whose roots differ; %d pages read\n",
			result.Hashes, result.Pages)
	}
	return err
}

func sideOf(c *snapshot.Checkpoint) diffSide {
	return diffSide{Path: c.Dir, Round: c.Round, Index: c.Index, Root: c.Root.String()}
}

func printDiff(w io.Writer, r *diffResult, asJSON bool) error {
	if asJSON {
		encoder := json.NewEncoder(w)
		encoder.SetIndent("", "  ")
		if err := encoder.Encode(r); err != nil {
			return err
		}
	} else {
		for i, s := range []diffSide{r.A, r.B} {
			cli.Printf(w, "%c: %s, round %d, index %d, root %.16s…\n", 'A'+i, s.Path, s.Round, s.Index, s.Root)
		}
		if r.FirstRound != 0 {
			cli.Printf(w, "their roots are known to differ from round %d on\n", r.FirstRound)
		}
		printStateDifference(w, r.Difference)
	}
	if !r.Equal {
		return &cli.ExitError{Code: cli.ExitBad}
	}
	return nil
}

// printStateDifference prints a difference as text.
func printStateDifference(w io.Writer, d *replay.StateDifference) {
	if d.Empty() {
		fmt.Fprintln(w, "equal")
		return
	}
	for _, f := range d.Fields {
		fmt.Fprintf(w, "%s: %s | %s\n", f.Name, orNone(f.A), orNone(f.B))
	}
	for _, c := range d.Canisters {
		if c.Only != "" {
			fmt.Fprintf(w, "canister %s: only in %s\n", c.Name, map[string]string{"a": "A", "b": "B"}[c.Only])
			continue
		}
		fmt.Fprintf(w, "canister %s: %d pages differ\n", c.Name, c.Pages)
		for _, f := range c.Fields {
			fmt.Fprintf(w, "  %s: %s | %s\n", f.Name, orNone(f.A), orNone(f.B))
		}
		printPages(w, "memory", c.MemoryDifference)
		if c.Stable != nil {
			fmt.Fprintf(w, "  stable memory: %d pages differ\n", c.Stable.Pages)
			printPages(w, "stable memory", *c.Stable)
		}
	}
}

func printPages(w io.Writer, memory string, m replay.MemoryDifference) {
	for _, p := range m.Shown {
		fmt.Fprintf(w, "  page %d (%s offset %#x)\n", p.Page, memory, p.Page*snapshot.PageSize)
		for _, r := range p.Ranges {
			printRange(w, p.Page, r)
		}
	}
	if more := m.Pages - uint64(len(m.Shown)); more > 0 {
		fmt.Fprintf(w, "  and %d more pages (--pages shows more)\n", more)
	}
}

func orNone(s string) string {
	if s == "" {
		return "none"
	}
	return s
}

// printRange prints both sides of a range in rows of eight bytes, up to 64 bytes.
func printRange(w io.Writer, page uint64, r snapshot.ByteRange) {
	const row, most = 8, 64
	n := max(len(r.A), len(r.B))
	for at := 0; at < min(n, most); at += row {
		a, b := r.A[min(at, len(r.A)):min(at+row, len(r.A))], r.B[min(at, len(r.B)):min(at+row, len(r.B))]
		fmt.Fprintf(w, "    %08x  A %-23s |%-8s|  B %-23s |%-8s|\n", page*snapshot.PageSize+r.Offset+uint64(at),
			fmt.Sprintf("% x", a), letters(a), fmt.Sprintf("% x", b), letters(b))
	}
	if n > most {
		fmt.Fprintf(w, "              and %d more bytes\n", n-most)
	}
}

// letters returns b as text, with a dot for each unprintable byte.
func letters(b []byte) string {
	text := make([]byte, len(b))
	for i, c := range b {
		if text[i] = '.'; c >= ' ' && c <= '~' {
			text[i] = c
		}
	}
	return string(text)
}
