package archive

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// Each writer numbers its histories from 1, and a folder may have copies from several writers. So only the contents say
// which history of a cluster is the newest.

// extent is a history with its first and its last valid mark.
type extent struct {
	history
	first, last Mark
	isAbandoned bool
}

// ended returns the later of the two clocks at the last mark.
func (e *extent) ended() int64 { return max(e.last.Time, e.last.Stamp) }

// doubts is what sortHistories could not establish.
type doubts struct {
	// unordered has a sentence for each cluster whose histories cannot be ordered.
	unordered []string
	// clocks has a sentence for each pair of histories that are in order except for their times.
	clocks []string
}

// sortHistories puts the scanned histories of each cluster into the order of its states. Other histories keep their
// places: those of a cluster that cannot be ordered, and those without a valid mark.
func sortHistories(histories []history) (d doubts) {
	isOneWriter := len(slices.CompactFunc(slices.Clone(histories), func(a, b history) bool {
		return a.number == b.number
	})) == len(histories)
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

		e := extent{history: histories[i], first: blocks[0].first, last: blocks[len(blocks)-1].last,
			isAbandoned: layout.Has(histories[i].path, abandonedFile)}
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

	var doubt string
	for _, order := range [][]extent{slices.Clone(listed), byEnd} {
		var clocks []string
		if clocks, doubt = link(order, isOneWriter); doubt == "" {
			d.clocks = append(d.clocks, clocks...)
			return order
		}
	}
	d.unordered = append(d.unordered, doubt)
	return listed
}

// link checks that each history leads to the next, and sets their lines. Otherwise doubt names the first two that fail.
func link(order []extent, isOneWriter bool) (clocks []string, doubt string) {
	for i := 1; i < len(order); i++ {
		a, b := &order[i-1], &order[i]
		repeats := b.hasRoot(a.last)
		if repeats {
			b.line = a.line
		}

		// Rounds alone prove nothing: a cluster can lose rounds while no writer looks, and then counts them again.
		// A writer's own numbers outweigh a clock that was set back.
		advances := a.isAbandoned || repeats || a.last.Round < b.first.Round
		isLater := a.last.Time <= b.ended()
		isNext := isOneWriter && a.number+1 == b.number
		if !advances || (!isLater && !isNext) {
			return nil, fmt.Sprintf("%s and %s cannot be ordered: they are of one cluster, and their rounds contradict "+
				"each other. Move the outdated one out of the archive", a.path, b.path)
		}
		if !isLater {
			clocks = append(clocks, fmt.Sprintf("%s counts as newer than %s, although it ends earlier: "+
				"a clock was set back, or they are of two writers", b.path, a.path))
		}
	}
	return clocks, ""
}

// hasRoot reports whether the history has a record of the state of a mark. Its earlier rounds are then the same too.
func (e *extent) hasRoot(m Mark) bool {
	if m.Round < e.first.Round {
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
