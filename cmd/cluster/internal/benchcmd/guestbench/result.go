package guestbench

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Results holds the measurements of all guests.
type Results []Result

// Result holds the measurements of one guest under one tracker.
type Result struct {
	Guest   string
	Tracker memstore.Tracker `json:",omitempty"`
	// Root is the replica's last state root. It depends only on the guest and the phases, so it is equal across runs.
	Root pagetrie.Hash `json:",omitzero"`
	Rows []Row
	// Unfinished reports that the measurement ended before the roots of the two sides were compared.
	Unfinished bool `json:",omitempty"`
	// Skipped says why the guest was not measured.
	Skipped string `json:",omitempty"`
}

// The phases of a measurement.
const (
	PhaseFill   = "fill"   // builds the state
	PhaseSteady = "steady" // runs on the state that the fill has built
)

// Row is one phase. Times are totals in nanoseconds, of wall time unless the field's name says CPU.
type Row struct {
	Phase               string
	Messages, RoundSize int
	MemoryBytes         uint64 // linear memory at the end
	// StableBytes is the stable memory at the end. It is a page trie on both sides, so if there is any, Resident
	// includes its commits and Ratio is too low.
	StableBytes uint64
	// Executions also counts callbacks and timers. Discarded counts those that ran only on the replica: traps, and
	// query methods called as updates.
	Executions, Discarded int
	// Fuel is the total of the other executions, and MaxFuel the largest. A garbage collection shows in MaxFuel.
	Fuel, MaxFuel uint64

	Resident       time.Duration // the executions on resident memory, without ResidentCommit
	ResidentCommit time.Duration // storing the pages by which resident memory grew
	Tracked        time.Duration // the replica's rounds, without Hashing
	Hashing        time.Duration
	LongestRound   time.Duration // with hashing
	// CPU is the replica's CPU time on all threads, with hashing and background work.
	CPU, ResidentCPU time.Duration
	Counts           Counts
}

// Ratio returns the wall time of the replica with hashing, relative to resident memory.
func (r *Row) Ratio() float64 { return float64(r.Tracked+r.Hashing) / float64(r.Resident) }

// deductCommits takes the wall time of the resident side's commits out of its times. A busy machine stretches wall
// time, so the CPU time loses the same share and not the same amount.
func (r *Row) deductCommits(commits time.Duration) {
	r.ResidentCPU -= time.Duration(float64(r.ResidentCPU) * float64(commits) / float64(r.Resident))
	r.Resident, r.ResidentCommit = r.Resident-commits, commits
}

// Counts holds the counters of the replica's memories; see memstore.Stats.
type Counts struct {
	Transactions, Faults, Syscalls int64
	Compared, Dirty, Audited       int64 // pages
	Find, Compare, Save            time.Duration
}

// plus returns c + factor*d.
func (c Counts) plus(factor int64, d Counts) Counts {
	f := time.Duration(factor)
	return Counts{c.Transactions + factor*d.Transactions, c.Faults + factor*d.Faults, c.Syscalls + factor*d.Syscalls,
		c.Compared + factor*d.Compared, c.Dirty + factor*d.Dirty, c.Audited + factor*d.Audited,
		c.Find + f*d.Find, c.Compare + f*d.Compare, c.Save + f*d.Save}
}

// WriteText writes the results as a table.
func (results Results) WriteText(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprint(t, "guest\tphase\tmessages\ta round\ttracker\tMiB\tresident us\ttracked us\tof that hashing\tratio\t"+
		"CPU ratio\tdirty pages\tmost fuel\tlongest round ms\n")
	for _, result := range results {
		for _, r := range result.Rows {
			each := func(d time.Duration) float64 { return float64(d) / 1e3 / float64(r.Messages) }
			fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%s\t%d\t%.1f\t%.1f\t%.1f\t%.2fx\t%.2fx\t%.1f\t%d\t%.1f\n",
				result.Guest, r.Phase, r.Messages, r.RoundSize, result.Tracker, r.MemoryBytes>>20, each(r.Resident),
				each(r.Tracked+r.Hashing), each(r.Hashing), r.Ratio(), float64(r.CPU)/float64(r.ResidentCPU),
				float64(r.Counts.Dirty)/float64(r.Messages), r.MaxFuel, r.LongestRound.Seconds()*1e3)
		}
	}
	fmt.Fprint(t, `
Times and pages are means per message. "resident" is the same Wasm on memory without tracking.
"tracked" is a replica's round: execution, tracking, commit, audit and hashing. Both are wall time.
The replica's background work goes on while the resident side runs, which lowers the ratio; the CPU
ratio includes it. "most fuel" is that of the heaviest message; a garbage collection shows there.
`)
	if n := len(results); n > 0 && results[n-1].Unfinished {
		fmt.Fprintf(t, "%s under %s is unfinished: its roots were not compared.\n", results[n-1].Guest,
			results[n-1].Tracker)
	} else {
		fmt.Fprintln(t, "Both sides ended with the same roots.")
	}
	for _, result := range results {
		if result.Skipped != "" {
			fmt.Fprintf(t, "%s was skipped: %s.\n", result.Guest, result.Skipped)
		}
		if slices.ContainsFunc(result.Rows, func(r Row) bool { return r.StableBytes > 0 }) {
			fmt.Fprintf(t, "%s has stable memory, which both sides keep in a page trie and commit. The ratios "+
				"leave out that cost, so they are too low.\n", result.Guest)
		}
		discarded, all := 0, 0
		for _, r := range result.Rows {
			discarded, all = discarded+r.Discarded, all+r.Executions
		}
		if discarded > 0 {
			fmt.Fprintf(t, "%s: %d of %d executions trapped or were queries. Only the replica ran them, which raises "+
				"the ratios.\n", result.Guest, discarded, all)
		}
	}
	return t.Flush()
}
