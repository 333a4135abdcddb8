package fuzz

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"sync"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// novelty says how much new code coverage a step has reached. Higher is better.
type novelty uint8

const (
	nothingNew novelty = iota
	newCount           // a known edge was taken a new number of times; see countClass
	newEdge
)

// coverage is the canister.Observer of one worker.
type coverage struct {
	// seen has, for each module, one byte per control-flow edge. Its bits record the classes of hit counts (see
	// countClass) that the edge has had.
	seen  map[*canister.Module][]byte
	total *totalCoverage
	// origins has, for each module, the origin of each edge. discoveries counts the executions that took a new edge.
	origins     map[*canister.Module][]origin
	discoveries uint32
	discovered  bool // in the current execution
	// method is the bit of the method that a walk is calling (see origin), or 0.
	method uint32
	// path tells apart the ways through that method. It is the latest discovery among the edges that were taken since
	// the walk reset it, since the edges that are found last are the most special. Edges that many methods take are
	// libraries', and do not count.
	path uint32
	// novelty is the highest novelty of any execution since the worker last reset it.
	novelty novelty
	// While tracing is set, the operands of the comparisons that canisters execute are appended to comparisons.
	tracing     bool
	comparisons []program.Comparison
}

// origin says when an edge was first taken, as a value of coverage.discoveries, and which methods have taken it in
// walks. Methods whose cost centers are equal modulo 32 share a bit.
type origin struct{ discovery, methods uint32 }

// maxTraced limits the comparisons recorded for one sequence.
const maxTraced = 1 << 16

// countClass maps an edge's hit count to the bit of its bucket, as in AFL: 1, 2, 3, 4 to 7, 8 to 15, 16 to 31, 32 to
// 127, more.
var countClass = func() (classes [256]byte) {
	for n := 1; n < len(classes); n++ {
		classes[n] = [...]byte{1, 2, 8, 16, 32, 64, 64, 128}[bits.Len(uint(n))-1]
	}
	classes[3] = 4
	return classes
}()

var zeros [256]byte

// Observe implements canister.Observer.
func (c *coverage) Observe(m *canister.Module, t program.Trace) {
	if c.tracing && len(c.comparisons) < maxTraced {
		c.comparisons = t.AppendComparisons(c.comparisons)
	}
	seen := c.seen[m]
	if seen == nil {
		seen = make([]byte, len(t.Counters))
		c.seen[m], c.origins[m] = seen, make([]origin, len(seen))
	}
	for at := 0; at < len(seen); at += len(zeros) {
		chunk := t.Counters[at:min(at+len(zeros), len(seen))]
		if !bytes.Equal(chunk, zeros[:len(chunk)]) {
			c.take(m, at, chunk, seen[at:])
			clear(chunk)
		}
	}
	if c.discovered {
		c.discoveries, c.discovered = c.discoveries+1, false
	}
}

// take merges hit counters of the module m into seen, which holds the countClass bits seen so far for the same edges.
// It raises c.novelty for a new edge or a new bit. The parameter first is the number of the edge that counters[0]
// counts.
func (c *coverage) take(m *canister.Module, first int, counters, seen []byte) {
	origins := c.origins[m][first:]
	for i := 0; i < len(counters); i++ {
		if i%8 == 0 && i+8 <= len(counters) && binary.LittleEndian.Uint64(counters[i:]) == 0 {
			i += 7
			continue
		}
		class := countClass[counters[i]]
		if class == 0 {
			continue
		}
		o := &origins[i]
		if o.methods |= c.method; o.discovery == 0 {
			o.discovery, c.discovered = c.discoveries+1, true
		}
		if o.discovery > c.path && bits.OnesCount32(o.methods) <= 2 {
			c.path = o.discovery
		}
		if class&^seen[i] == 0 {
			continue
		}
		if c.novelty = max(c.novelty, newCount); seen[i] == 0 {
			c.novelty = newEdge
			c.total.add(m, first+i)
		}
		seen[i] |= class
	}
}

// totalCoverage is the union of all workers' coverage. It is only for the report, and does not guide the search.
type totalCoverage struct {
	mu    sync.Mutex
	taken runner.Coverage
	edges int
}

func (t *totalCoverage) add(m *canister.Module, edge int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.taken[m.Program.Hash]
	if c == nil {
		c = &runner.ModuleCoverage{Module: m, Taken: make([]bool, m.Probes.Edges)}
		t.taken[m.Program.Hash] = c
	}
	if edge < len(c.Taken) && !c.Taken[edge] {
		c.Taken[edge] = true
		t.edges++
	}
}

func (t *totalCoverage) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.edges
}
