package report

import "github.com/lockstep-raft/lockstep/internal/text/wording"

// drawing is the timeline data for the page's script. Times are in seconds, and replicas are numbered from 0.
type drawing struct {
	End     float64    `json:"end"`
	Step    float64    `json:"step"`
	Healed  float64    `json:"healed"` // when all faults were healed; -1 if never
	Nodes   []lane     `json:"nodes"`
	Faults  []band     `json:"faults"`
	Left    int        `json:"left"`  // number of old faults omitted from Faults
	Calls   [3][]int   `json:"calls"` // calls per time bin: ok, refused, unknown
	Latency [2][]int64 `json:"latency"`
	// Strip holds the replicas' agreement per time bin: 0 for no round, 1 if only one replica reported a round's root,
	// 2 if the roots were compared and equal, and 3 if they differ.
	Strip  []int   `json:"strip"`
	Newest uint64  `json:"newest"`
	Marked float64 `json:"marked"` // older lane events were omitted; 0 if none were
	// Problems are the violations, that of Verdict.Leading first, followed by the point of no return, if known.
	Problems []problem `json:"problems"`
}

// lane is the timeline of one replica.
type lane struct {
	Roles  []span   `json:"roles"`
	Rounds []uint64 `json:"rounds"` // the applied round at the end of each bin
	Points []point  `json:"points"`
}

// span is an interval that a replica spent in one role, or down.
type span struct {
	From float64 `json:"a"`
	To   float64 `json:"b"`
	Is   string  `json:"is"`
	Term uint64  `json:"t,omitempty"`
}

// point is an event on a lane.
type point struct {
	At   float64 `json:"x"`
	Kind string  `json:"k"`
	Text string  `json:"s"`
}

// band is the interval during which a fault was active, and Struck counts the operations that it affected. Open means
// that the fault was still active when the history ended, so Struck is unknown.
type band struct {
	From   float64 `json:"a"`
	To     float64 `json:"b"`
	Fault  uint32  `json:"n"`
	Text   string  `json:"s"`
	Struck uint64  `json:"hit"`
	Open   bool    `json:"open,omitempty"`
}

// problem is a violation on the timeline.
type problem struct {
	At      float64 `json:"x"`
	Checker string  `json:"k"`
	Text    string  `json:"s"`
	// parts are those of Text before it was shortened.
	parts wording.Text
}
