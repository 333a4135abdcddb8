package fsmtest

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

const probes = 32 // the most commands that runner.learnCaches tries

// learnCaches adds to known the paths of the differences in found that are only lazily built caches, so that they are
// not reported. A field counts as a cache if it is empty after Restore and the next command rebuilds it completely. To
// rule out a command that merely stores its own data, the rebuilt field must have several elements, and must equal that
// of a machine that was never restored.
func (rn *runner) learnCaches(s script, found []image.Difference, known noise) {
	var suspects []image.Difference
	for _, d := range found {
		if d.Before != nil && d.After != nil && d.After.Zero && !d.Before.Zero {
			suspects = append(suspects, d)
		}
	}
	suspects = slices.DeleteFunc(suspects, repeatsKind())

	tried := map[string]bool{}
	for _, e := range append(append([]entry(nil), s.entries...), s.other...) {
		if len(suspects) == 0 || len(tried) == probes {
			return
		}
		if e.membership || tried[string(e.data)] || len(s.other) == 0 {
			continue
		}
		tried[string(e.data)] = true
		suspects = rn.probe(s.other, e, suspects, known)
	}
}

// probe tests whether the command e rebuilds any of the suspects, which are fields that were empty after Restore. It
// applies the entries in before and then e, takes and restores a snapshot, and applies e a second time. It adds the
// paths of the fields that e rebuilt to known, and returns the remaining suspects.
func (rn *runner) probe(before []entry, e entry, suspects []image.Difference, known noise) []image.Difference {
	first, second := e, e
	first.index = before[len(before)-1].index + 1
	second.index = first.index + 1
	s := script{entries: append(append([]entry(nil), before...), first, second), cut: len(before) + 1}
	saved, next := rn.runScript(s, restoreCheck.base), rn.runScript(s, restoreCheck.other)
	lost := image.Differences(saved.cut, next.cut)
	changed := image.DifferencesExcept(saved.cut, saved.end, repeatsKind())
	missing := image.DifferencesExcept(saved.end, next.end, repeatsKind())
	back := func(d image.Difference) bool { return !overlapsPath(changed, d.Kind) && !overlapsPath(missing, d.Kind) }
	whole := false
	for _, d := range lost {
		whole = whole || d.Before != nil && len(d.Before.Parts) > 1 && d.Before.Form != image.Record && d.After != nil && d.After.Zero && back(d)
	}
	var left []image.Difference
	for _, d := range suspects {
		if whole && overlapsPath(lost, d.Kind) && back(d) {
			known[d.Kind] = true
		} else {
			left = append(left, d)
		}
	}
	return left
}

// repeatsKind returns a function that reports whether it has already seen a difference of the same Kind. A large state
// can have very many differences, but has few Kinds.
func repeatsKind() func(image.Difference) bool {
	seen := map[string]bool{}
	return func(d image.Difference) bool {
		isRepeat := seen[d.Kind]
		seen[d.Kind] = true
		return isRepeat
	}
}

// overlapsPath reports whether the path pattern of any difference in found overlaps the pattern kind, meaning that one
// of the two is a prefix of the other.
func overlapsPath(found []image.Difference, kind string) bool {
	for _, d := range found {
		if strings.HasPrefix(d.Kind, kind) || strings.HasPrefix(kind, d.Kind) {
			return true
		}
	}
	return false
}
