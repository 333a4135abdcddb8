package rounds

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// The names of the system and protocol pairs.
const (
	lockstepRequests  = "Lockstep, requests"
	lockstepStream    = "Lockstep, stream"
	lockstepSigned    = "Lockstep, signed"
	lockstepPackage   = "Lockstep"
	lockstepGenerated = "Lockstep, generated client"
	nativeFSM         = "native raft.FSM"
	bareRaft          = "bare raft, requests"
	etcdHTTP          = "etcd, HTTP"
	etcdGRPC          = "etcd, gRPC"
)

// Result holds the measurements of one benchmark run.
type Result struct {
	LogStore string `json:"log_store"`
	// Etcd is the version of etcd; empty if it was left out.
	Etcd  string           `json:"etcd,omitempty"`
	Rows  []Row            `json:"rows"`
	Goals []display.Figure `json:"goals"`
	// Watches is set only with Config.Watches, in place of Rows.
	Watches []WatchRow `json:"watches,omitempty"`
}

// Row holds the measurements of one system and protocol under one load.
type Row struct {
	Operation string  `json:"operation"`
	Clients   int     `json:"clients"`
	Way       string  `json:"way"`
	Rate      float64 `json:"per_second"`
	// Processor is the CPU time of all three replicas per call. Median, Tail and Longest are the median, 99th
	// percentile and maximum of latency. All are in microseconds.
	Processor float64 `json:"processor_us"`
	Median    float64 `json:"median_us"`
	Tail      float64 `json:"p99_us"`
	Longest   float64 `json:"max_us"`
	// Batch is the mean number of messages per round. It is 0 for reads and for etcd.
	Batch float64 `json:"messages_per_round,omitempty"`

	// The remaining fields are set only with Config.PackageMB. StateMB is the size of the values.
	StateMB int `json:"state_mb,omitempty"`
	// Resident is the proportional set size of the largest replica after the last slice, and Anonymous its memory
	// without mapped files. Both are in MiB.
	Resident  float64 `json:"resident_mib,omitempty"`
	Anonymous float64 `json:"anonymous_mib,omitempty"`
}

func (r *Row) figures() []*float64 {
	return []*float64{&r.Rate, &r.Processor, &r.Median, &r.Tail, &r.Longest, &r.Batch}
}

// medianRow returns a row with the median of each figure.
func medianRow(rows []Row) Row {
	median := rows[0]
	for i, to := range median.figures() {
		var all []float64
		for _, r := range rows {
			all = append(all, *r.figures()[i])
		}
		slices.Sort(all)
		*to = (all[(len(all)-1)/2] + all[len(all)/2]) / 2
	}
	return median
}

// counterpart returns the row of the named system and protocol that was measured under the same load as own.
func (r Result) counterpart(own Row, way string) (Row, bool) {
	for _, row := range r.Rows {
		sameLoad := row.Operation == own.Operation && row.Clients == own.Clients && row.StateMB == own.StateMB
		if sameLoad && row.Way == way {
			return row, true
		}
	}
	return Row{}, false
}

// goals returns the project's performance targets, each with its measurement and whether it was met. Most compare a
// Lockstep row with the etcd or bare raft row of the same load.
func (r Result) goals() (goals []display.Figure) {
	peers := map[string]string{lockstepRequests: etcdHTTP, lockstepStream: etcdGRPC}
	for _, own := range r.Rows {
		add := func(goal, unit string, value float64, met bool) {
			goals = append(goals, display.Figure{Work: fmt.Sprintf("%s, %d at a time: %s", own.Operation, own.Clients, own.Way),
				Goal: goal, Measured: fmt.Sprintf("%.2f%s", value, unit), Met: met})
		}
		switch etcd, found := r.counterpart(own, peers[own.Way]); {
		case found && own.Operation == writes && own.Clients == 1:
			add("latency within 1.2x of "+etcd.Way, "x", own.Median/etcd.Median, own.Median <= 1.2*etcd.Median)
		case found && streamLead(own) > 0:
			lead := streamLead(own)
			add(fmt.Sprintf("at least %gx the rate of %s", lead, etcd.Way), "x", own.Rate/etcd.Rate,
				own.Rate >= lead*etcd.Rate)
		case found:
			add("at least the rate of "+etcd.Way, "x", own.Rate/etcd.Rate, own.Rate >= etcd.Rate)
		}
		if bare, found := r.counterpart(own, bareRaft); found && own.Way == lockstepRequests {
			add("time within 1.1x of bare raft", "x", bare.Rate/own.Rate, bare.Rate <= 1.1*own.Rate)
		}
		if plain, found := r.counterpart(own, lockstepRequests); found && own.Way == lockstepSigned && own.Operation == writes {
			add("at least half the rate of /v1", "x", own.Rate/plain.Rate, 2*own.Rate >= plain.Rate)
		}
		if peers[own.Way] != "" && own.Operation == writes && own.Clients == 256 {
			add("below 150 us of CPU time", " us", own.Processor, own.Processor < 150)
		}
	}
	return goals
}

// streamLead returns the multiple of etcd's rate that is the target for a row of a stream, or 0 if it has none.
func streamLead(own Row) float64 {
	switch {
	case own.Way != lockstepStream:
	case own.Operation == writes && (own.Clients == 16 || own.Clients == 256):
		return 2
	case own.Operation == reads && own.Clients == 256:
		return 1.5
	}
	return 0
}

// WriteText writes the rows, then the goals.
func (r Result) WriteText(w io.Writer) error {
	if r.Watches != nil {
		return r.writeWatches(w)
	}
	etcd := "etcd " + r.Etcd
	if r.Etcd == "" {
		etcd = "without etcd: install it, or name it with --etcd"
	}
	if slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Way == lockstepSigned }) {
		etcd = "signed with Ed25519"
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "%d replicas, values of %d bytes, log store %s, %s\n\n", replicas, valueBytes, r.LogStore, etcd)
	if len(r.Rows) > 0 && r.Rows[0].StateMB > 0 {
		r.writePackageTable(t)
		return t.Flush()
	}

	fmt.Fprintln(t, "calls\tclients\tway\ta second\tprocessor us\tmedian us\t99th us\tmessages a round")
	for _, row := range r.Rows {
		fmt.Fprintf(t, "%s\t%7d\t%s\t%8.0f\t%12.0f\t%9.0f\t%7.0f\t", row.Operation, row.Clients, row.Way, row.Rate, row.Processor, row.Median, row.Tail)
		if row.Batch > 0 {
			fmt.Fprintf(t, "%16.1f", row.Batch)
		}
		fmt.Fprintln(t)
	}
	fmt.Fprintln(t)
	if err := t.Flush(); err != nil {
		return err
	}
	return display.WriteFigures(w, r.Goals)
}

// writePackageTable writes the rows of the Go package as a Markdown table.
func (r Result) writePackageTable(t *tabwriter.Writer) {
	line := func(cells ...string) { fmt.Fprintf(t, "| %s\t|\n", strings.Join(cells, "\t| ")) }
	number := func(x float64, decimals int) string {
		if x == 0 || math.IsNaN(x) || math.IsInf(x, 0) { // the row has no such figure
			return ""
		}
		return strconv.FormatFloat(x, 'f', decimals, 64)
	}

	line("MB", "calls", "clients", "system", "a second", "median ms", "p99 ms", "CPU µs", "× native", "MiB", "anonymous",
		"max ms")
	line("--:", "---", "--:", "---", "--:", "--:", "--:", "--:", "--:", "--:", "--:", "--:")
	for _, row := range r.Rows {
		native, _ := r.counterpart(row, nativeFSM)
		line(strconv.Itoa(row.StateMB), row.Operation, strconv.Itoa(row.Clients), row.Way,
			number(row.Rate, 0), number(row.Median/1000, 2), number(row.Tail/1000, 2),
			number(row.Processor, 0), number(row.Processor/native.Processor, 2),
			number(row.Resident, 0), number(row.Anonymous, 0), number(row.Longest/1000, 0))
	}
}
