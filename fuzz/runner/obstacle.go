package runner

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
)

// When several updates never succeed, most of them usually depend on one, the obstacle, which would create what they
// look up: no order can be paid until one is placed. The commonest error is then that of a lookup, and does not help
// the user. This file finds the obstacle by how the updates are refused:
//
//   - A dependent update stops at the same check whatever its arguments are. It may validate them first, but its
//     furthest call then ends in the same error as that of another dependent update.
//   - The obstacle is refused for its arguments, so the search takes many paths through it.
//
// This is a guess, and only advice depends on it.

// maxRefusalPaths limits the paths that are counted for a method.
const maxRefusalPaths = 64

// Path describes the control-flow edges that a call has taken in the user's own code.
type Path struct {
	// ID identifies the set of edges.
	ID uint64
	// Depth is the number of edges. It is 0 if the path is not known.
	Depth int
}

// refusalPaths records how far the refused calls of a method have got.
type refusalPaths struct {
	// paths holds the distinct Path.IDs of the calls, up to maxRefusalPaths.
	paths []uint64
	// furthest is the result of the call with the greatest Path.Depth.
	furthest fsm.Result
	// kind is the Stats.errorKind of furthest.
	kind string
	// depth is the Path.Depth of furthest.
	depth int
}

func (a *refusalPaths) add(p Path, kind []byte, r *fsm.Result) {
	if p.Depth == 0 {
		return
	}
	if len(a.paths) < maxRefusalPaths && !slices.Contains(a.paths, p.ID) {
		a.paths = append(a.paths, p.ID)
	}
	if p.Depth > a.depth {
		a.furthest = fsm.Result{Status: r.Status, Text: r.Text, Reply: bytes.Clone(r.Reply)}
		a.kind = string(kind)
		a.depth = p.Depth
	}
}

func (a *refusalPaths) merge(other *refusalPaths) {
	for _, id := range other.paths {
		a.add(Path{ID: id, Depth: other.depth}, []byte(other.kind), &other.furthest)
	}
}

// refusalSummary summarizes the refusals of a method.
type refusalSummary struct {
	// ways counts the distinct paths, or else the kinds of errors, by which the method was refused.
	ways int
	// kind is the Stats.errorKind of the error at which the method is stuck.
	kind string
	// text describes that error for the user.
	text string
}

// summarizeRefusals summarizes the refusals in c, the counts of m. Only Go packages have paths. In other modules, the
// kinds of errors stand for paths, and the commonest error for the furthest.
func (a *App) summarizeRefusals(m *Method, c *Counts) refusalSummary {
	if at := &c.refusalPaths; len(at.paths) > 0 {
		return refusalSummary{ways: len(at.paths), kind: at.kind, text: errorResultText(m, a.Interface, &at.furthest)}
	}
	if len(c.errors) == 0 {
		return refusalSummary{}
	}
	e := slices.MaxFunc(c.errors, func(x, y errorTally) int { return cmp.Compare(x.calls, y.calls) })
	return refusalSummary{ways: len(c.errors), kind: e.kind, text: errorResultText(m, a.Interface, &e.first)}
}

// obstacle returns the index of the update that the others probably wait for, among methods that never succeeded. It
// returns -1 if their refusals do not tell them apart.
func obstacle(failing []NamedCounts) int {
	best, highest, lowest := -1, 0, maxRefusalPaths
	for i, m := range failing {
		if m.Query || m.refusal.ways == 0 {
			continue
		}

		// The obstacle is refused in the most ways. An update is ruled out if it is stuck at the only error of another.
		score := m.refusal.ways
		stuckAlike := func(other NamedCounts) bool {
			return other.Name != m.Name && other.refusal.ways == 1 && other.refusal.kind == m.refusal.kind
		}
		if slices.ContainsFunc(failing, stuckAlike) {
			score = 0
		}

		lowest = min(lowest, score)
		if score > highest {
			best, highest = i, score
		}
	}

	if highest == lowest {
		return -1
	}
	return best
}
