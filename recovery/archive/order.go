package archive

import (
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
)

// Each writer numbers its histories from 1, and a folder may have copies from several writers. So only the contents say
// which history of a cluster is the newest.

// extent is a history with its first and its last valid mark.
type extent struct {
	history
	first, last Mark
}

// ended returns the later of the two clocks at the last mark.
func (e *extent) ended() int64 { return max(e.last.Time, e.last.Stamp) }

// doubts is what sortHistories could not establish.
type doubts struct {
	// unordered has a sentence for each cluster whose histories cannot be ordered.
	unordered []string
	// clocks has a sentence for each pair of histories that are in order except for their times. earliest is the
	// least of the times that contradict that order.
	clocks   []string
	earliest int64
}

// hasDistinctNumbers reports whether all histories of a listing could be of one writer.
func hasDistinctNumbers(listed []history) bool {
	isSame := func(a, b history) bool { return a.number == b.number }
	return len(slices.CompactFunc(slices.Clone(listed), isSame)) == len(listed)
}

// sortHistories puts the scanned histories of each cluster into the order of its states. Those of a cluster that cannot
// be ordered keep their places. isOneWriter is hasDistinctNumbers for the whole archive.
func sortHistories(histories []history, isOneWriter bool) doubts {
	d := doubts{earliest: math.MaxInt64}
	if !isOneWriter {
		slices.SortStableFunc(histories, func(a, b history) int { return strings.Compare(a.began(), b.began()) })
	}

	var identities []fsm.ClusterIdentity
	extents, places := map[fsm.ClusterIdentity][]extent{}, map[fsm.ClusterIdentity][]int{}
	for i := range histories {
		histories[i].line = i
		blocks := blocksOf(histories[i].scanned)
		if len(blocks) == 0 {
			continue
		}

		e := extent{history: histories[i], first: blocks[0].first, last: blocks[len(blocks)-1].last}
		id := e.last.Identity
		if extents[id] == nil {
			identities = append(identities, id)
		}
		extents[id] = append(extents[id], e)
		places[id] = append(places[id], i)
	}

	for _, id := range identities {
		for i, e := range d.sortCluster(extents[id], isOneWriter) {
			histories[places[id][i]] = e.history
		}
	}

	// Only its name says when a history without a valid mark began. It must not be overlooked if that was last.
	for i, h := range histories {
		beganLater := func(other history) bool { return other.path != h.path && other.began() >= h.began() }
		if len(blocksOf(h.scanned)) == 0 && !slices.ContainsFunc(histories, beganLater) {
			copy(histories[i:], histories[i+1:])
			histories[len(histories)-1] = h
			break
		}
	}
	return d
}

// began returns the time in a history's name, in a form that sorts.
func (h *history) began() string {
	_, stamp, _ := strings.Cut(filepath.Base(h.path), "-")
	return stamp
}

// sortCluster returns the histories of one cluster in order, or as they are listed if it finds no order.
func (d *doubts) sortCluster(listed []extent, isOneWriter bool) []extent {
	byEnd := slices.Clone(listed)
	slices.SortStableFunc(byEnd, func(a, b extent) int {
		return cmp.Or(cmp.Compare(a.ended(), b.ended()), cmp.Compare(a.last.Round, b.last.Round))
	})

	var found doubts
	for _, order := range [][]extent{listed, byEnd} {
		if found = doubtsOf(order, isOneWriter); found.unordered == nil {
			d.clocks = append(d.clocks, found.clocks...)
			d.earliest = min(d.earliest, found.earliest)
			setLines(order)
			return order
		}
	}
	d.unordered = append(d.unordered, found.unordered...)
	return listed
}

// doubtsOf checks that each history leads to the next. It stops at the first two that do not.
func doubtsOf(order []extent, isOneWriter bool) doubts {
	d := doubts{earliest: math.MaxInt64}
	isNext := func(a, b *extent) bool { return isOneWriter && a.number+1 == b.number }
	for i := 1; i < len(order); i++ {
		a, b := &order[i-1], &order[i]

		// Rounds alone prove nothing: a cluster can lose rounds while no writer looks, and then counts them again.
		// A writer's own numbers outweigh a clock that was set back. A marker does not: a copy of the history may
		// have gone on after it.
		isLater := a.last.Time <= b.ended()
		advances := (a.isAbandoned && isLater) || a.last.Round < b.first.Round || b.hasRoot(a.last)

		// The successor of an abandoned history may be missing, or its number may occur twice.
		wouldBeRestored := !slices.ContainsFunc(order[i+1:], func(e extent) bool { return len(e.bases) > 0 })
		maySucceed := func(e extent) bool { return isNext(b, &e) || (wouldBeRestored && e.number > b.number) }
		followsSuccessor := b.isAbandoned && slices.ContainsFunc(order[:i], maySucceed)
		if !advances || followsSuccessor || (!isLater && !isNext(a, b)) {
			return doubts{unordered: []string{fmt.Sprintf("%s and %s cannot be ordered: they are of one cluster, and "+
				"their rounds or times contradict each other. Move the outdated one out of the archive", a.path, b.path)}}
		}

		if !isLater {
			d.clocks = append(d.clocks, fmt.Sprintf("%s counts as newer than %s, although it ends earlier: "+
				"a clock was set back, or they are of two writers", b.path, a.path))
			d.earliest = min(d.earliest, a.last.Time)
		}
	}
	return d
}

// setLines gives each history the line of the last one that has its newest state. Two histories that only share a
// beginning thus keep different lines.
func setLines(order []extent) {
	for i := range slices.Backward(order) {
		for j := len(order) - 1; j > i; j-- {
			if order[j].hasRoot(order[i].last) {
				order[i].line = order[j].line
				break
			}
		}
	}
}

// hasRoot reports whether the history has a record of the state of a mark. Its earlier rounds are then the same too.
func (e *extent) hasRoot(m Mark) bool {
	if m.Round < e.first.Round || m.Round > e.last.Round {
		return false
	}
	for r, err := range recordsOf(blocksOf(e.scanned), m.Round, nil) {
		if err != nil {
			return false
		}
		_, recorded, err := r.Decode()
		if err != nil || uint64(recorded.Round) >= m.Round {
			return uint64(recorded.Round) == m.Round && recorded.Root == m.Root
		}
	}
	return false
}
