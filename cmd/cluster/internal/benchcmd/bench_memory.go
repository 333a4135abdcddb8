package benchcmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/benchcmd/guestbench"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/memstore/bench"
)

const (
	// guestsPart is the part that package guestbench measures. Package bench has the others.
	guestsPart = "guests"
	// maxStateMB leaves the guests' collectors room within 4 GiB. Motoko's heap takes six times the state.
	maxStateMB = 500
)

// benchMemory holds the flags of `cluster bench memory`.
type benchMemory struct {
	json   bool
	svg    string
	budget time.Duration
	only   []string

	guests  []string
	stateMB int
	tracker string // names, separated by commas
	config  guestbench.Config
	own     testcmd.ModuleFlags
}

// memoryResult is the output of `cluster bench memory`. A field is nil if none of its parts was measured.
type memoryResult struct {
	Guests guestbench.Results `json:",omitempty"`
	*bench.Result
}

func memoryParts() []string { return append([]string{guestsPart}, bench.Parts()...) }

func newBenchMemoryCommand() *cobra.Command {
	var b benchMemory
	c := &cobra.Command{
		Use:   "memory",
		Short: "Compare the trackers, the mechanisms that find the pages a message has written",
		Long: `A tracker is the mechanism that finds the memory pages that a message has written.

The part "guests" measures what tracking, commit and hashing cost real programs: maps in Go, Rust
and Motoko, or your own --module. It fills each map with 200 MB of values and then overwrites random
keys, garbage collections included. A replica's state machine applies the messages in rounds. The
same Wasm repeats them on resident memory without tracking, and both must end with the same root.
The ratios include hashing. The machine should be idle. With --module, the first pass through the
workload is the fill, and only its updates are sent.

The other parts run synthetic messages under every tracker, interleaved in one process, and print
the cost per message. They measure a mixed workload and the project's performance targets, and then
a matrix of cases: update or query; read, write or both; several access patterns; and pages that
come from a checkpoint, are already dirty, or are fresh. The part "protect" compares the tracker
for containers with cow. These costs are CPU time, but other load raises them too.

The guests take about three minutes and 5 GiB of memory. A guest that needs more memory than is free
is skipped. The other parts take up to three minutes. If interrupted, it prints the finished rows.

Exit code 0 if the benchmark ran, whatever its results; 3 if it could not run.`,
		Example: `  cluster bench memory
  cluster bench memory --only guests --guests go --round-sizes 256,16,1
  cluster bench memory --only guests --guests go --state-mb 12 --tracker adaptive,protect,cow
  cluster bench memory --only guests --module ./locks --workload my.jsonl
  cluster bench memory --only mixed
  cluster bench memory --json > result.json
  cluster bench memory --svg picture.svg`,
		Annotations: map[string]string{
			cli.OtherLanguagesLong: testcmd.OtherLanguagesInit + `
Both sides of the part "guests" commit stable memory, so the ratios of a module that has any are too
low.`,
		},
		Args: cli.Arguments(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return b.run(c) },
	}
	b.register(c)
	return c
}

func (b *benchMemory) register(c *cobra.Command) {
	f := c.Flags()
	f.BoolVar(&b.json, "json", false, "print JSON")
	f.StringVar(&b.svg, "svg", "", "also write a chart of the mixed workload to this `file`")
	f.StringSliceVar(&b.only, "only", nil, "measure only these `parts`: "+strings.Join(memoryParts(), ", "))
	f.DurationVar(&b.budget, "budget", 0,
		"time limit for the last phase, which measures every combination of message type, access pattern and page "+
			"state; cases that do not fit are reported as skipped (0: until three minutes after the guests)")
	f.StringSliceVar(&b.guests, "guests", guestbench.Names(), "`names` of the built-in guests to measure")
	f.IntVar(&b.stateMB, "state-mb", 200, "megabytes of values in a built-in guest's map")
	f.IntSliceVar(&b.config.RoundSizes, "round-sizes", []int{64, 1},
		"`numbers` of messages in a round: the fill uses the first, and a phase follows for each")
	f.IntVar(&b.config.Messages, "messages", 0,
		"messages in each phase after the fill (default: enough for a garbage collection, or with --module one pass "+
			"through the workload and at least 10000; in both cases at most 100000 rounds)")
	f.StringVar(&b.tracker, "tracker", string(memstore.TrackerAuto),
		"the guests' tracker, or several with commas between them: "+cli.Trackers())
	b.own.Register(c)
	cli.SetUsage(c, "module", "[NAME=]PATH of a Go package or module to measure instead of the built-in guests "+
		"(repeatable)")
}

// wants reports whether a part is to be measured.
func (b *benchMemory) wants(part string) bool {
	return len(b.only) == 0 || slices.Contains(b.only, part)
}

// check validates the flags, and completes b.config.
func (b *benchMemory) check(c *cobra.Command) error {
	for _, part := range b.only {
		if !slices.Contains(memoryParts(), part) {
			return fmt.Errorf("unknown part %q: want some of %s", part, strings.Join(memoryParts(), ", "))
		}
	}
	set := c.Flags().Changed
	guestFlags := []string{"guests", "state-mb", "round-sizes", "messages", "tracker", "module"}
	switch i := slices.IndexFunc(guestFlags, set); {
	case i >= 0 && !b.wants(guestsPart):
		return fmt.Errorf("--%s is for the part %q, which --only leaves out", guestFlags[i], guestsPart)
	case b.svg != "" && !b.wants("mixed"):
		return errors.New(`--svg is for the part "mixed", which --only leaves out`)
	case set("module") && (set("guests") || set("state-mb")):
		return errors.New("--guests and --state-mb are for the built-in guests, which --module replaces")
	case len(b.guests) == 0:
		return fmt.Errorf("--guests is empty: want some of %s", strings.Join(guestbench.Names(), ", "))
	case b.stateMB < 1 || b.stateMB > maxStateMB:
		return fmt.Errorf("invalid --state-mb %d: want 1 to %d", b.stateMB, maxStateMB)
	}
	for name := range strings.SplitSeq(b.tracker, ",") {
		tracker, err := memstore.ParseTracker(name)
		if err != nil {
			return fmt.Errorf("--tracker: %w", err)
		}
		b.config.Trackers = append(b.config.Trackers, tracker)
	}
	return b.config.Validate()
}

// openGuests returns the guests to measure: the user's modules, or else the built-in ones.
func (b *benchMemory) openGuests(c *cobra.Command) (guests []*guestbench.Guest, err error) {
	load, err := b.own.Load(c)
	if err != nil || !b.wants(guestsPart) {
		return nil, err
	}
	if load != nil {
		g, err := guestbench.FromLoad(load)
		return []*guestbench.Guest{g}, err
	}
	for _, name := range b.guests {
		g, err := guestbench.BuiltIn(name, b.stateMB*1e6)
		if err != nil {
			return nil, cli.UsageError(c, err)
		}
		guests = append(guests, g)
	}
	return guests, nil
}

func (b *benchMemory) run(c *cobra.Command) error {
	if err := b.check(c); err != nil {
		return cli.UsageError(c, err)
	}
	guests, err := b.openGuests(c)
	if err != nil {
		return err
	}
	result, err := b.measure(c, guests)
	if err != nil {
		err = fmt.Errorf("measure memory: %w", err)
	} else if b.svg != "" {
		if err := drawTo(b.svg, result.Result); err != nil {
			return err
		}
	}
	if result.Guests == nil && result.Result == nil {
		return err
	}
	return cli.WriteFinished(c.Context(), err, func() error { return b.write(c, result) })
}

func (b *benchMemory) write(c *cobra.Command, result memoryResult) error {
	if b.json {
		return cli.WriteIndentedJSON(c.OutOrStdout(), result)
	}
	return result.writeText(c.OutOrStdout())
}

func (b *benchMemory) measure(c *cobra.Command, guests []*guestbench.Guest) (r memoryResult, err error) {
	b.config.Progress = func(what string) { fmt.Fprintf(c.ErrOrStderr(), "measuring %s\n", what) }
	if len(guests) > 0 {
		b.config.AvailableBytes = bench.AvailableMemory()
		if r.Guests, err = guestbench.Run(c.Context(), b.config, guests...); err != nil {
			return r, err
		}
	}
	parts := slices.DeleteFunc(bench.Parts(), func(part string) bool { return !b.wants(part) })
	if len(parts) > 0 {
		r.Result, err = bench.Run(c.Context(), bench.Config{Budget: b.budget, Only: parts, Progress: b.config.Progress})
	}
	return r, err
}

func (r memoryResult) writeText(w io.Writer) error {
	if r.Guests != nil {
		if err := r.Guests.WriteText(w); err != nil || r.Result == nil {
			return err
		}
		fmt.Fprintln(w)
	}
	return r.WriteText(w)
}

func drawTo(name string, result *bench.Result) error {
	file, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("draw: %w", err)
	}
	err = result.WriteSVG(file)
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return fmt.Errorf("write the chart %s: %w", name, err)
	}
	return nil
}
