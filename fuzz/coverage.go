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
	newCount           // a known edge has reached a new bucket of hit counts; see hitCountBucket
	newEdge
)

// coverage holds the edge coverage of one worker. As a canister.Observer, it receives the hit counters of each
// execution.
type coverage struct {
	// seen has, for each module, one byte per control-flow edge. Its bits are the buckets of hit counts (see
	// hitCountBucket) that the edge has had.
	seen  map[*canister.Module][]byte
	total *totalCoverage
	// origins has, for each module, the origin of each edge.
	origins map[*canister.Module][]edgeOrigin
	// discoveries counts the executions that took a new edge.
	discoveries uint32
	// discovered is set if the current execution has taken a new edge.
	discovered bool
	// methodBit is the bit in edgeOrigin.methods of the method that a walk (see walk.go) is calling, or 0.
	methodBit uint32
	// path is a cheap ID for the call's path through that method: the highest edgeOrigin.discovery among the edges
	// taken since the walk reset it. The edges that are discovered last are the most specific. An edge that more than
	// two methods take counts as library code, and is ignored.
	path uint32
	// novelty is the highest novelty of any execution since the worker last reset it.
	novelty novelty
	// While tracing is set, the operands of the comparisons that canisters execute are appended to comparisons.
	tracing     bool
	comparisons []program.Comparison
}

// edgeOrigin says when an edge was first taken, and by which methods.
type edgeOrigin struct {
	// discovery numbers the execution that first took the edge (see coverage.discoveries). It is 0 before that.
	discovery uint32
	// methods has a bit for each method that has taken the edge in a walk: its cost center modulo 32.
	methods uint32
}

// maxTraced limits the comparisons recorded for one sequence.
const maxTraced = 1 << 16

// hitCountBucket maps an edge's hit count to the bit of its bucket, as in AFL: 1, 2, 3, 4 to 7, 8 to 15, 16 to 31, 32
// to 127, more.
var hitCountBucket = func() (classes [256]byte) {
	for n := 1; n < len(classes); n++ {
		classes[n] = [...]byte{1, 2, 8, 16, 32, 64, 64, 128}[bits.Len(uint(n))-1]
	}
	classes[3] = 4
	return classes
}()

// zeros is compared with chunks of hit counters, to skip untouched code quickly.
var zeros [256]byte

// Observe implements canister.Observer.
func (c *coverage) Observe(m *canister.Module, t program.Trace) {
	if c.tracing && len(c.comparisons) < maxTraced {
		c.comparisons = t.AppendComparisons(c.comparisons)
	}

	seen := c.seen[m]
	if seen == nil {
		seen = make([]byte, len(t.Counters))
		c.seen[m], c.origins[m] = seen, make([]edgeOrigin, len(seen))
	}

	// Counters accumulate until they are cleared.
	for at := 0; at < len(seen); at += len(zeros) {
		chunk := t.Counters[at:min(at+len(zeros), len(seen))]
		if !bytes.Equal(chunk, zeros[:len(chunk)]) {
			c.merge(m, at, chunk, seen[at:])
			clear(chunk)
		}
	}
	if c.discovered {
		c.discoveries, c.discovered = c.discoveries+1, false
	}
}

// merge merges hit counters of the module m into seen, which holds the buckets seen so far for the same edges. It
// raises c.novelty for a new edge or a new bucket. first is the number of the edge that counters[0] counts.
func (c *coverage) merge(m *canister.Module, first int, counters, seen []byte) {
	origins := c.origins[m][first:]
	for i := 0; i < len(counters); i++ {
		// Most counters are 0, so they are skipped eight at a time.
		if i%8 == 0 && i+8 <= len(counters) && binary.LittleEndian.Uint64(counters[i:]) == 0 {
			i += 7
			continue
		}
		class := hitCountBucket[counters[i]]
		if class == 0 {
			continue
		}

		o := &origins[i]
		if o.methods |= c.methodBit; o.discovery == 0 {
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
