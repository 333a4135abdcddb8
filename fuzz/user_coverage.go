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

// userCoverage is the part of a worker's edge coverage that lies in the user's own Go packages. Libraries have many
// more edges, and reach new ones whenever a UUID has another digit, so the user's edges would be lost among them.
type userCoverage struct {
	// all is the observer of all code, which gets each execution next.
	all     canister.Observer
	modules map[*canister.Module]*userEdges

	// novelty is the highest novelty in the user's code since the last reset.
	novelty novelty
	// executions counts the executions since the last reset. The first is a step's call, and the others check
	// invariants.
	executions int
	// path is a hash of the user's edges that the call took.
	path uint64
	// depth is the number of edges in path.
	depth int
}

// userEdges are the user's edges in one module.
type userEdges struct {
	// ranges has the user's edges as half-open intervals of edge numbers.
	ranges [][2]int
	// seen has the buckets of hit counts, as in coverage.seen, for the edges in ranges one after another.
	seen []byte
}

// newUserEdges finds the edges of the functions in the user's packages. Only a Go package's module has any.
func newUserEdges(m *canister.Module) *userEdges {
	own, count := new(userEdges), 0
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

func (c *userCoverage) reset() { c.novelty, c.executions, c.path, c.depth = nothingNew, 0, 0, 0 }

// lastPath implements the runner's Stats.LastPath. Of a repeated call, only the first execution's path is known.
func (c *userCoverage) lastPath() runner.Path {
	if c.executions != 1 {
		return runner.Path{}
	}
	return runner.Path{ID: c.path, Depth: c.depth}
}

// Observe implements canister.Observer.
func (c *userCoverage) Observe(m *canister.Module, t program.Trace) {
	own := c.modules[m]
	if own == nil {
		own = newUserEdges(m)
		c.modules[m] = own
	}

	seen := own.seen
	for _, r := range own.ranges {
		c.merge(r[0], t.Counters[r[0]:r[1]], seen)
		seen = seen[r[1]-r[0]:]
	}
	c.executions++
	c.all.Observe(m, t)
}

// merge merges hit counters into seen. first is the number of the edge that counters[0] counts.
func (c *userCoverage) merge(first int, counters, seen []byte) {
	for i := 0; i < len(counters); i++ {
		for i+8 < len(counters) && binary.LittleEndian.Uint64(counters[i:]) == 0 {
			i += 8
		}
		class := hitCountBucket[counters[i]]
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
