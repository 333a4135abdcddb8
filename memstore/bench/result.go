package bench

import (
	"encoding/json"
	"io"
	"time"

	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/memstore"
)

// Result holds all measurements of one run. Times are nanoseconds of CPU time, unless the field's name says wall.
type Result struct {
	Machine Machine
	Cells   []Cell
	Mixed   []MixedRow
	Stream  []MixedRow // the mixed workload under the adaptive tracker with its worker, in wall time
	Figures []display.Figure
	Took    time.Duration
}

// Machine describes the host of the measurements.
type Machine struct {
	Kernel, Processor string
	Processors        int
	Probe             memstore.Choice
}

// Cell is the steady-state result of one tracker in one cell of the matrix.
type Cell struct {
	Call    string // update or query
	Op      string // read, write or read-write
	Pattern string
	Source  string // checkpoint, delta or fresh
	Tracker memstore.Tracker
	Pages   int

	Samples      int
	First        time.Duration // cost of the first message
	Median       time.Duration
	Low, High    time.Duration // quartiles
	Wall         time.Duration
	Save         time.Duration // copying to the store and the trie; not in the other times
	Counts       Counts        // counters of the last message
	OverNaive    float64       // the naive tracker's median divided by this one
	OfUntracked  float64       // this median divided by that of the untracked baseline
	OverResident time.Duration // this median minus that of the resident baseline
	Failed       string        `json:",omitempty"`
}

// PerPage returns the median time per touched page, in microseconds.
func (c Cell) PerPage() float64 { return micros(c.Median) / float64(max(c.Pages, 1)) }

// MixedRow is one tracker under the mixed workload. Pass 1 begins with a restored memory, pass 2 repeats the messages.
type MixedRow struct {
	Tracker   memstore.Tracker
	Pass      int
	Messages  int
	Mean, Max time.Duration
	Longest   string // the job that took Max
	// MeanSaved and MaxSaved also include copying dirty pages into the store and the trie.
	MeanSaved, MaxSaved time.Duration
	Signals             uint64
	PageFaults          uint64
	Background          time.Duration // wall time of work between messages in the pass
	BroughtIn           uint64        // pages that this background work copied in
	Jobs                []MixedJob
	Wall                bool          // the times are wall time, as in Result.Stream
	Pause               time.Duration // idle time after each message, in Result.Stream
	Failed              string        `json:",omitempty"`
}

// MixedJob is one kind of message of the mixed workload under one tracker.
type MixedJob struct {
	Name       string
	Messages   int
	Mean, Max  time.Duration
	Compare    time.Duration // the longest time that a message spent comparing pages
	PageFaults uint64        // mean per message
}

// WriteJSON writes the result as JSON.
func (r *Result) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(r)
}

func micros(d time.Duration) float64 { return float64(d) / 1e3 }
