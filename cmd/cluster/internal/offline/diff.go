package offline

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// diffOptions are the flags of `cluster diff`.
type diffOptions struct {
	pages           int // to show of each memory
	rounds          []uint
	path            string
	across, inBytes bool
	asJSON          bool
	ctl.Credentials

	setStep func(step string) // sets the progress line
}

func NewDiffCommand() *cobra.Command {
	var o diffOptions
	c := &cobra.Command{
		Use:   "diff A B",
		Short: "Compare two rounds, replicas or backups: fields of Go programs, pages, bytes",
		Long: `Compares the states in two checkpoints or backups. Hashes decide whether they differ. For a Go
program it then lists the fields that differ. For other programs, or if no field differs, it shows
the differing bytes, as --bytes always does. If a directory holds several checkpoints, as a
replica's does, the newest is used. The two states need not be of the same round.

--round selects rounds from the log of a stopped replica. With two rounds, B may be left out.

A and B can also be the client addresses (host:port) of two live replicas, including a diverged one.
The replicas keep running while their states after the same round are compared. Only hashes and
differences are transferred, and the memory of a Go program that differs. A replica retains the
states of up to 17 recent rounds. If one has fallen further behind, for example because it diverged
and stopped, the two have no round in common: use --across-rounds.

Exit codes: 0 equal, 1 different, 2 undecided (the live replicas had no round in common), 3 a state
could not be read.`,
		Example: `  cluster diff ./demo/n1 ./demo/n2
  cluster diff ./demo --round 61,62
  cluster diff monday.backup tuesday.backup --path leases
  cluster diff 127.0.0.1:8001 127.0.0.1:8002
  cluster diff n1 n2    # replicas of cluster up`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: "--pages applies to a canister's heap, and again to its stable memory.",
		},
		Args: func(c *cobra.Command, args []string) error {
			if len(o.rounds) == 2 {
				return cli.Arguments(1, 2)(c, args)
			}
			return cli.Arguments(2, 2)(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			return o.run(c, [2]string{resolveReplica(args[0]), resolveReplica(args[len(args)-1])})
		},
	}

	f := c.Flags()
	f.UintSliceVar(&o.rounds, "round", nil,
		"compare the states after this round, or with `N,M` after N in A and M in B")
	f.StringVar(&o.path, "path", "", "list only the differences in this part of a Go program's state, such as leases")
	f.BoolVar(&o.inBytes, "bytes", false, "show differing bytes, also for Go programs")
	f.IntVar(&o.pages, "pages", 16,
		"number of differing pages to show for each memory of a program")
	f.BoolVar(&o.across, "across-rounds", false,
		"if two live replicas retain no round in common, compare their newest states anyway")
	f.BoolVar(&o.asJSON, "json", false, "print JSON")
	o.RegisterCredentials(c)
	return c
}

func (o *diffOptions) run(c *cobra.Command, sources [2]string) error {
	a, b := o.HostPort(sources[0]), o.HostPort(sources[1])
	live := isAddress(a) && isAddress(b)
	switch {
	case len(o.rounds) > 2 || slices.Contains(o.rounds, 0):
		return cli.UsageError(c, errors.New("--round: want N or N,M, counted from 1"))
	case o.inBytes && o.path != "":
		return cli.UsageError(c, errors.New("--path does not go with --bytes"))
	case live && o.across && len(o.rounds) > 0:
		return cli.UsageError(c, errors.New("--round does not go with --across-rounds"))
	case !live && (isAddress(sources[0]) || isAddress(sources[1])):
		return cli.UsageError(c, fmt.Errorf("compare two folders or two live replicas: "+
			"%s and %s are one of each, or a folder is not there", sources[0], sources[1]))
	}

	o.setStep = func(step string) { cli.SetStep(c, step) }
	if live {
		return diffLive(c.Context(), c.OutOrStdout(), liveDiff{addresses: [2]string{a, b}, diffOptions: *o})
	}

	// Two checkpoints need no temporary folder, and so can be compared where nothing can be written.
	if o.takesCheckpoint(sources[0]) && o.takesCheckpoint(sources[1]) {
		return o.diffStored(c, sources, "")
	}
	return cli.WithScratch(c, func(scratch string) error { return o.diffStored(c, sources, scratch) })
}

// takesCheckpoint reports whether a source's newest checkpoint is compared as it is. Other sources are unpacked, or
// their log is applied.
func (o *diffOptions) takesCheckpoint(source string) bool {
	if len(o.rounds) > 0 || isBackup(source) || isReport(source) {
		return false
	}
	_, _, err := storedstate.Checkpoints(source)
	return !errors.Is(err, storedstate.ErrNoCheckpoint)
}

// round returns the round to compare on side 0 or 1, or 0 for the newest.
func (o *diffOptions) round(side int) uint64 {
	if len(o.rounds) == 0 {
		return 0
	}
	return uint64(o.rounds[min(side, len(o.rounds)-1)])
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
	// LaterRounds counts the rounds that a folder's log has after the checkpoint that was compared. logUnread is set if
	// it may have more.
	LaterRounds uint64 `json:"later_rounds,omitempty"`
	logUnread   bool
}

// logNote says what a folder holds beyond the checkpoint that was compared, or returns "". name is A or B.
func (s *diffSide) logNote(name rune) string {
	switch {
	case s.LaterRounds > 0:
		return fmt.Sprintf("%c is the checkpoint of round %d, but its log has more, up to round %d; "+
			"--round selects one", name, s.Round, s.Round+s.LaterRounds)
	case s.logUnread:
		return fmt.Sprintf("%c is the checkpoint of round %d; its log is in use or unreadable, and may have more", name,
			s.Round)
	}
	return ""
}

// diffResult is the JSON output of `cluster diff`.
type diffResult struct {
	A          diffSide                `json:"a"`
	B          diffSide                `json:"b"`
	Equal      bool                    `json:"equal"`
	Difference *replay.StateDifference `json:"difference,omitempty"`
	// Programs has the differing fields of the Go programs among the differing canisters.
	Programs []fieldDifference `json:"programs,omitempty"`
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

// diffStored compares two checkpoints, backups, data folders or reports.
func (o *diffOptions) diffStored(c *cobra.Command, sources [2]string, scratch string) (err error) {
	var opened [2]*openState
	for i, source := range sources {
		if opened[i], err = o.openSide(c, source, i, scratch); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, opened[i].close()) }()
	}

	d, err := replay.Compare(opened[0].checkpoint, opened[1].checkpoint, o.pages)
	if err != nil {
		return err
	}
	result := diffResult{A: opened[0].side, B: opened[1].side, Equal: d.Empty(), Difference: d,
		Hashes: d.Hashes, Pages: d.PagesRead}
	if !o.inBytes {
		sides := [2][]statesource.Canister{opened[0].canisters, opened[1].canisters}
		if result.Programs, err = o.fieldDifferences(d, sides); err != nil {
			return err
		}
	}

	err = o.print(c.OutOrStdout(), &result)
	if !o.asJSON && len(result.Programs) == 0 {
		cli.Printf(c.OutOrStdout(),
			"compared by hashes: %d page hashes, of memories whose roots differ; %d pages read\n",
			result.Hashes, result.Pages)
	}
	return err
}

// openSide opens side 0 or 1 of a comparison.
func (o *diffOptions) openSide(c *cobra.Command, source string, side int, scratch string) (*openState, error) {
	if o.takesCheckpoint(source) {
		path, err := newestCheckpoint(c.ErrOrStderr(), source)
		if err != nil {
			return nil, err
		}
		state, err := openCheckpoint(path)
		if err == nil {
			state.side.LaterRounds, state.side.logUnread = storedstate.LaterRounds(source, state.side.Index)
		}
		return state, err
	}

	// Exit code 1 means "different" here, so a corrupt backup must not have it.
	state, err := openStored(c, source, o.round(side), scratch)
	if exit, ok := errors.AsType[*cli.ExitError](err); ok && exit.Code == cli.ExitBad {
		err = exit.Err
	}
	return state, err
}

func sideOf(c *snapshot.Checkpoint) diffSide {
	return diffSide{Path: c.Dir, Round: c.Round, Index: c.Index, Root: c.Root.String()}
}

func (o *diffOptions) print(w io.Writer, r *diffResult) error {
	if o.asJSON {
		if err := cli.WriteIndentedJSON(w, r); err != nil {
			return err
		}
	} else {
		for i, s := range []diffSide{r.A, r.B} {
			cli.Printf(w, "%c: %s, round %d, index %d, root %.16s…\n", 'A'+i, s.Path, s.Round, s.Index, s.Root)
		}
		if r.FirstRound != 0 {
			cli.Printf(w, "their roots are known to differ from round %d on\n", r.FirstRound)
		}
		for i, s := range []diffSide{r.A, r.B} {
			if note := s.logNote('A' + rune(i)); note != "" {
				cli.Println(w, note)
			}
		}
		convertTimes(r.Difference)
		o.printDifference(w, r, cli.NewScreen(w).Terminal)
	}
	if !r.Equal {
		return &cli.ExitError{Code: cli.ExitBad}
	}
	return nil
}

// printStateDifference prints a difference as text, in bytes.
func printStateDifference(w io.Writer, d *replay.StateDifference) {
	new(diffOptions).printDifference(w, &diffResult{Difference: d}, false)
}

// printDifference prints a difference as text. The programs' fields at o.path take the place of their bytes.
func (o *diffOptions) printDifference(w io.Writer, r *diffResult, onTerminal bool) {
	d := r.Difference
	if d.Empty() {
		fmt.Fprintln(w, "equal")
		return
	}

	noun := "canister"
	if onTerminal {
		noun = "program"
		convertTerms(d)
	}

	omitsCounters := onTerminal && !o.inBytes
	printClusterFields(w, r, omitsCounters)
	for _, c := range d.Canisters {
		if c.Only != "" {
			fmt.Fprintf(w, "%s %s: only in %s\n", noun, c.Name, map[string]string{"a": "A", "b": "B"}[c.Only])
			continue
		}

		at := slices.IndexFunc(r.Programs, func(p fieldDifference) bool { return p.Name == c.Name })
		showBytes := at < 0 || !r.Programs[at].print(w, o.path)
		if showBytes {
			fmt.Fprintf(w, "%s %s: %d pages differ\n", noun, c.Name, c.Pages)
		}
		for _, f := range c.Fields {
			isRuntimes := strings.HasPrefix(f.Name, "global ") && f.Name != "global timer" // such as the stack pointer
			isNoise := (isRuntimes && !showBytes) || (omitsCounters && r.isCounter(f))
			if !isNoise {
				fmt.Fprintln(w, "  "+fieldLine(f))
			}
		}
		if showBytes {
			printPages(w, "memory", c.MemoryDifference)
		}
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

func orNone(s string) string { return cmp.Or(s, "none") }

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
