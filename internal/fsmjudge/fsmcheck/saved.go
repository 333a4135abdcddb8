package fsmcheck

import (
	"maps"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
)

// After a module's search, the judge only adds: a difference in fields that no snapshot holds is a warning. The
// comparison of the last snapshots covers the fields that they hold, except where Restore itself loses some of one.

// isSaved reports whether snapshots hold the field of a difference: Restore has brought back a value of it that a new
// machine lacks. The defect may lose all of a larger state, so the beginnings of the script count too. Other logs do
// not, since a replay lacks them.
func (c *comparison) isSaved(d image.Difference) bool {
	if d.Stored {
		return true
	}

	if s := c.template.script; c.restorals == nil {
		for n := 1; n < 2*s.cut && n <= longestMix; n *= 2 {
			beginning := placed(s.entries[:min(n, s.cut)], Places{Snapshot: n})
			if beginning.commands() > 0 { // or it has no snapshot
				c.restorals = append(c.restorals, restoral{original: c.play(beginning, side{}).cut,
					restored: c.play(beginning, restoreTrial.otherSide()).cut})
			}
		}
	}

	field := withoutKeys(d.Kind)
	initial := valuesAt(c.empty, field)
	matches := map[uint64]bool{}
	for _, r := range c.restorals {
		original, restored := valuesAt(r.original, field), valuesAt(r.restored, field)
		maps.DeleteFunc(original, func(sum uint64, _ bool) bool { return !restored[sum] || initial[sum] })
		maps.Copy(matches, original)
	}

	// A number that both Apply and Restore count up matches in one value.
	isCounter := d.Scalar && d.Before.String() != "true" && d.Before.String() != "false"
	return len(matches) > 1 || len(matches) == 1 && !isCounter
}

// restoral is a state before and after a snapshot. Either is nil after a failure.
type restoral struct{ original, restored *image.Image }

// valuesAt returns the hashes of the values of a field, and of its elements, that are not zero.
func valuesAt(state *image.Image, field string) map[uint64]bool {
	sums := map[uint64]bool{}
	eachPart(state, "", func(path string, m *image.Image) {
		if path == field && !m.Zero {
			sums[m.Sum] = true
		}
	})
	return sums
}

func withoutKeys(kind string) string { return strings.ReplaceAll(kind, "[*]", "") }

// eachPart calls visit for an image and all below it, with their paths without keys. A shared part is visited once.
func eachPart(root *image.Image, path string, visit func(path string, m *image.Image)) {
	// A linked list has a step for each node.
	const deepest = 12
	seen := map[*image.Image]bool{}

	var walk func(m *image.Image, path string, depth int)
	walk = func(m *image.Image, path string, depth int) {
		if m == nil || depth > deepest || seen[m] {
			return
		}
		if len(m.Parts) > 0 {
			seen[m] = true
		}

		visit(path, m)
		for _, p := range m.Parts {
			if m.Form == image.Record {
				walk(p.Image, path+p.Name, depth+1)
			} else {
				walk(p.Image, path, depth+1)
			}
		}
	}
	walk(root, path, 0)
}
