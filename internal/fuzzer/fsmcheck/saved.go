package fsmcheck

import (
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck/image"
)

// After a module's search, the judge only adds: a difference in fields that no snapshot holds is a warning. The
// comparison of the last snapshots covers the fields that they hold, except where Restore itself loses some of one.

// isSaved reports whether snapshots hold the field of a difference: Restore has given it a value in some run. If none
// has yet, it tries the beginnings of the script, since the defect may lose all of a larger state.
func (rn *runner) isSaved(d image.Difference, s script) bool {
	field := withoutKeys(d.Kind)
	for n := 1; !rn.savedFields[field] && n < 2*s.cut && n <= longestMix; n *= 2 {
		beginning := placed(s.entries[:min(n, s.cut)], Places{Snapshot: n})
		rn.noteSaved(rn.play(beginning, restoreTrial.otherSide()))
	}
	return rn.savedFields[field]
}

// noteSaved adds the fields in which a restored machine differs from a new one.
func (rn *runner) noteSaved(restored *result) {
	if !rn.ledger.options.Supplements || restored.cut == nil {
		return
	}
	for _, d := range image.Distinct(rn.empty, restored.cut) {
		rn.savedFields[withoutKeys(d.Kind)] = true
		eachPart(d.After, withoutKeys(d.Kind), func(field string, m *image.Image) {
			rn.savedFields[field] = rn.savedFields[field] || !m.Zero
		})
	}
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
