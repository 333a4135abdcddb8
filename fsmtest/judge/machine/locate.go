package machine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
)

// locate returns the place of a held system call. If a store's own goroutine makes it, the open call stands for it.
func locate(all []goroutine, held [3]uint64) (best protocol.Place) {
	// A stack shows the arguments of syscall.Syscall, but nothing of a call that C makes.
	arguments := fmt.Sprintf("(%#x, %#x, %#x,", held[0], held[1], held[2])
	isHeld := func(g goroutine) bool {
		return g.state == "syscall" && strings.Contains(strings.ReplaceAll(g.stack, "?", ""), arguments)
	}
	if !slices.ContainsFunc(all, isHeld) {
		isHeld = func(g goroutine) bool { return g.state == "syscall" && strings.Contains(g.stack, "._C") }
	}

	// Several goroutines may be in C, and Persist may be open during another call.
	bestRank, isOfStore := 0, false
	for _, g := range all {
		rank := 0
		if isHeld(g) {
			rank += 4
		}
		if g.runs("machine.(*server).serve", "machine.controlled", "testing.(*common).runCleanup") &&
			!g.runs("machine.(*sink).ask") {
			rank += 2
		}
		if rank == 0 {
			continue
		}

		at := sources.PlaceOf(g.stack)
		if at.InStore {
			rank++
			isOfStore = isOfStore || at.Lines == nil && isHeld(g)
		}
		if at.Lines != nil && rank > bestRank {
			best, bestRank = at, rank
		}
	}

	best.InStore = best.InStore || isOfStore
	return best
}
