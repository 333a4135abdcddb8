package fsmtest

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// shrink removes the script entries that are not needed to reproduce f. It stops at the given deadline. A script that
// fails only sometimes, for example because of map order, runs several times before an entry counts as needed.
func (rn *runner) shrink(f *finding, known noise, until time.Time) *finding {
	f.generated = f.script.commands()
	first := f
	again := func(s script) *finding {
		for range rn.tries(f.check) {
			if next := rn.try(f.check, s, known); next != nil && f.sameKind(next) {
				next.generated = f.generated
				return next
			}
			if rn.isOverdue() {
				break
			}
		}
		return nil
	}
	for size := (len(f.script.entries) + 1) / 2; size > 0 && rn.now().Before(until); {
		smaller := false
		for from := len(f.script.entries) - size; from > -size && rn.now().Before(until); from -= size {
			start := max(from, 0)
			if next := again(f.script.without(start, min(from+size, len(f.script.entries)))); next != nil {
				f, smaller = next, true
				from = min(from, len(f.script.entries))
			}
		}
		if size = min(size, len(f.script.entries)); !smaller || size > 1 {
			size /= 2
		}
	}
	if first.where == inMemory && f.where == inMemory {
		f.dropped = slices.DeleteFunc(slices.Clone(first.differences), f.shows)
	}
	return f
}

// shows reports whether f has a difference whose path pattern equals that of d, contains it, or lies inside it.
func (f *finding) shows(d image.Difference) bool {
	return slices.ContainsFunc(f.differences, func(own image.Difference) bool {
		return own.Kind == "" || hasPathPrefix(d.Kind, own.Kind) || hasPathPrefix(own.Kind, d.Kind)
	})
}

func (s script) commands() int {
	n := 0
	for _, e := range s.entries {
		if !e.membership {
			n++
		}
	}
	return n
}
