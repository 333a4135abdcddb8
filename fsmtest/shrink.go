package fsmtest

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ddmin"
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

	for from, to := range ddmin.Minimal(func() int { return len(f.script.entries) }) {
		if !rn.now().Before(until) {
			break
		}
		if next := again(f.script.without(from, to)); next != nil {
			f = next
		}
	}

	if first.where == inMemory && f.where == inMemory {
		kinds := finding{differences: slices.DeleteFunc(slices.Clone(f.differences), repeatsKind())}
		f.dropped = slices.DeleteFunc(slices.Clone(first.differences), kinds.shows)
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
