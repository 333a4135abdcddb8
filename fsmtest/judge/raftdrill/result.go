package raftdrill

import (
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// Result is the outcome of a drill. It has passed if it has neither violations nor reasons to be undecided.
type Result struct {
	// Machine is the type of the machine, such as "store.FSM".
	Machine    string     `json:"machine,omitempty"`
	Nodes      []*Node    `json:"nodes"`
	Violations []*Finding `json:"violations,omitempty"`
	Warnings   []*Finding `json:"warnings,omitempty"`
	// Applied counts the commands that any replay has applied, each index once.
	Applied uint64 `json:"applied"`
	// Agreed describes the comparisons that have found no difference.
	Agreed []string `json:"agreed,omitempty"`
	// Undecided has the reasons against a pass, and Caveats says what was skipped or guessed. Both have clauses.
	Undecided []string `json:"undecided,omitempty"`
	Caveats   []string `json:"caveats,omitempty"`
}

// Node is the result for one folder.
type Node struct {
	Name      string     `json:"name"`
	Folder    string     `json:"folder"`
	Snapshots []Snapshot `json:"snapshots,omitempty"`
	// FirstIndex and LastIndex are the ends of its log, or 0.
	FirstIndex uint64 `json:"first_index"`
	LastIndex  uint64 `json:"last_index"`
	// Replayed counts the commands after its newest snapshot, and Refused those whose replies look like errors.
	Replayed   uint64        `json:"replayed"`
	Refused    uint64        `json:"refused"`
	ReplayTime time.Duration `json:"replay_ns"`
	// ComparedTo is the index of its newest snapshot that was compared with another node, or with a replay if it is the
	// only node. It is 0 if there is none.
	ComparedTo uint64 `json:"compared_to"`
}

// Snapshot is the result for a snapshot whose checksum is right.
type Snapshot struct {
	Index       uint64        `json:"index"`
	Bytes       int64         `json:"bytes"`
	Restored    bool          `json:"restored"`
	RestoreTime time.Duration `json:"restore_ns"`
}

// Problem is the class of a finding.
type Problem string

const (
	Corruption     Problem = "corruption"
	Failure        Problem = "failure"
	Nondeterminism Problem = "nondeterminism"
	Divergence     Problem = "divergence"
)

// Finding is a violation or a warning.
type Finding struct {
	Problem Problem  `json:"problem"`
	Summary string   `json:"summary"`
	Field   string   `json:"field,omitempty"`
	Nodes   []string `json:"nodes,omitempty"`
	// Writer has the last entry that changed one of the places that differ, if one was seen.
	Writer  *Range   `json:"writer,omitempty"`
	Details []string `json:"details,omitempty"`
	// Accept is the directive that accepts it, or "".
	Accept string `json:"accept,omitempty"`
}

// Range has the indexes between which an entry lies. They are equal if it is known.
type Range struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
}

func (r Range) String() string {
	if r.First == r.Last {
		return fmt.Sprint("entry ", r.First)
	}
	return fmt.Sprintf("one of the entries %d to %d", r.First, r.Last)
}

func (r *Result) caveat(format string, args ...any) {
	r.Caveats = ordered.Add(r.Caveats, fmt.Sprintf(format, args...))
}

func (r *Result) undecided(format string, args ...any) {
	r.Undecided = ordered.Add(r.Undecided, fmt.Sprintf(format, args...))
}
