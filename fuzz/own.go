package fuzz

import (
	"encoding/binary"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/text/symbol"
)

// ownCoverage is the part of a worker's coverage that lies in the user's own Go packages. Libraries have many more
// edges, and reach new ones whenever a UUID has another digit, so the user's would be lost among them.
type ownCoverage struct {
	// all observes the same executions afterwards.
	all     canister.Observer
	modules map[*canister.Module]*ownEdges

	// The following fields describe the executions since the last reset. The first of those is a step's call, and the
	// others check its invariants.
	novelty    novelty
	executions int
	// path identifies the edges that the call took, and depth counts them.
	path  uint64
	depth int
}

// ownEdges are the user's edges in one module.
type ownEdges struct {
	// ranges has the first edge of each run, and the one after its last.
	ranges [][2]int
	// seen is as in coverage, for the edges in ranges one after another.
	seen []byte
}

func newOwnEdges(m *canister.Module) *ownEdges {
	own, count := new(ownEdges), 0
	packages, _ := metadata.ParseDeclarations(m.Program.Sections[metadata.DeclarationsSection])
	if len(packages) == 0 {
		return own
	}

	for i, isOwn := range symbol.InPackages(m.Program.FunctionNames(), packages) {
		first, end := m.Probes.FirstEdge[i], m.Probes.FirstEdge[i+1]
		switch last := len(own.ranges) - 1; {
		case !isOwn || first == end:
			continue
		case last >= 0 && own.ranges[last][1] == first:
			own.ranges[last][1] = end
		default:
			own.ranges = append(own.ranges, [2]int{first, end})
		}
		count += end - first
	}
	own.seen = make([]byte, count)
	return own
}

func (c *ownCoverage) reset() { c.novelty, c.executions, c.path, c.depth = nothingNew, 0, 0, 0 }

// lastPath is the runner's Stats.LastPath. Of a repeated call, only the first path is known.
func (c *ownCoverage) lastPath() runner.Path {
	if c.executions != 1 {
		return runner.Path{}
	}
	return runner.Path{ID: c.path, Depth: c.depth}
}

// Observe implements canister.Observer.
func (c *ownCoverage) Observe(m *canister.Module, t program.Trace) {
	own := c.modules[m]
	if own == nil {
		own = newOwnEdges(m)
		c.modules[m] = own
	}

	seen := own.seen
	for _, r := range own.ranges {
		c.take(r[0], t.Counters[r[0]:r[1]], seen)
		seen = seen[r[1]-r[0]:]
	}
	c.executions++
	c.all.Observe(m, t)
}

// take merges the counters of the edges from first on into seen.
func (c *ownCoverage) take(first int, counters, seen []byte) {
	for i := 0; i < len(counters); i++ {
		for i+8 < len(counters) && binary.LittleEndian.Uint64(counters[i:]) == 0 {
			i += 8
		}
		class := countClass[counters[i]]
		if class == 0 {
			continue
		}

		if c.executions == 0 {
			c.path = value.Mix(c.path, uint64(first+i))
			c.depth++
		}
		if seen[i] == 0 {
			c.novelty = newEdge
		} else if class&^seen[i] != 0 {
			c.novelty = max(c.novelty, newCount)
		}
		seen[i] |= class
	}
}
