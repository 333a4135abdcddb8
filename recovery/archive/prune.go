package archive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

// Prune deletes the files that precede the newest valid regular base which is older than keep. Every moment since then
// can still be restored. An earlier history thus stays until a later one is that old.
//
// Each cluster is pruned by itself. Otherwise a wiped or unrelated cluster would displace the last copy of the data.
// Nothing is deleted of a cluster whose order of histories is in doubt, unless only a time in the future casts that
// doubt.
func (w *Writer) Prune(now time.Time, keep time.Duration) error {
	histories, err := listHistories(w.dir)
	if err != nil {
		return err
	}

	clusters := map[fsm.ClusterIdentity][]history{}
	for _, h := range histories {
		for _, file := range h.segments {
			if m, err := firstMark(file); err == nil { // a history of no known cluster stays
				clusters[m.Identity] = append(clusters[m.Identity], h)
				break
			}
		}
	}
	for _, own := range clusters {
		err = errors.Join(err, pruneCluster(own, hasDistinctNumbers(histories), now, keep))
	}
	return err
}

func pruneCluster(histories []history, isOneWriter bool, now time.Time, keep time.Duration) error {
	if len(histories) > 1 {
		if !mayExpire(histories, now, keep) { // ordering them reads the last segment of each
			return nil
		}
		for i := range histories {
			if err := histories[i].scan(context.Background(), true, 0); err != nil {
				return err
			}
		}

		// A time in the future is certainly wrong, and must not keep all files until then.
		switch doubts := sortHistories(histories, isOneWriter); {
		case doubts.unordered != nil:
			return errors.New(doubts.unordered[0])
		case doubts.earliest <= now.UnixNano():
			return fmt.Errorf("%s. Move the outdated one out of the archive", strings.Join(doubts.clocks, "; "))
		}
	}

	var corruption error
	for i, marks := range slices.Backward(expiredMarks(histories, now, keep)) {
		for _, j := range histories[i].expiredBases(marks) {
			obsolete := append(slices.Clone(histories[:i]), histories[i].before(j, marks))
			if i == 0 && obsolete[0].isEmpty() {
				return corruption
			}
			if err := histories[i].bases[j].asBase().Check(); err != nil {
				corruption = errors.Join(corruption, err)
				continue
			}
			return errors.Join(corruption, remove(obsolete))
		}
	}
	return corruption
}

// mayExpire reports whether pruneCluster would delete a file in some order of the histories.
func mayExpire(histories []history, now time.Time, keep time.Duration) bool {
	old := 0
	for i, h := range histories {
		marks := expiredMarks(histories[i:i+1], now, keep)[0]
		if bases := h.expiredBases(marks); len(bases) > 0 && !h.before(bases[0], marks).isEmpty() {
			return true
		}
		if len(marks) > 0 {
			old++
		}
	}
	return old > 1
}

// expiredBases returns the indexes of the regular bases before one of the expired marks, the newest first.
func (h history) expiredBases(marks []segmentStart) (indexes []int) {
	for i, base := range slices.Backward(h.bases) {
		isExpired := slices.ContainsFunc(marks, func(m segmentStart) bool { return m.round >= base.number })
		if isExpired && !base.isExtra() {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func (h history) isEmpty() bool { return len(h.bases)+len(h.segments) == 0 }

// segmentStart is the round at which the segment with an index in history.segments begins.
type segmentStart struct {
	index int
	round uint64
}

// expiredMarks returns, for each history, the segments that began more than keep ago by the clocks of both the writer
// and the leader. It stops at the first segment within the limit, so a clock that was set back expires nothing.
func expiredMarks(histories []history, now time.Time, keep time.Duration) [][]segmentStart {
	expired := make([][]segmentStart, len(histories))
	for i, h := range histories {
		for j, file := range h.segments {
			m, err := firstMark(file)
			age := now.Sub(time.Unix(0, max(m.Time, m.Stamp)))
			switch {
			case err != nil || age < -keep: // corruption or a time far ahead must not keep all files for ever
			case age < keep:
				return expired
			default:
				expired[i] = append(expired[i], segmentStart{index: j, round: m.Round})
			}
		}
	}
	return expired
}

// before returns the part of h that a restore from the base with the given index does not need.
func (h history) before(base int, expired []segmentStart) history {
	part := history{entry: h.entry, bases: h.bases[:base]}
	for _, start := range expired {
		if start.round <= h.bases[base].number {
			part.segments = h.segments[:start.index]
		}
	}
	return part
}

// remove deletes bases before segments, and old files first, so that an interruption leaves no hole.
func remove(parts []history) error {
	for _, h := range parts {
		for _, base := range h.bases {
			if err := removeBase(base.path); err != nil {
				return err
			}
		}
		for _, file := range h.segments {
			if err := os.Remove(file.path); err != nil {
				return err
			}
		}

		// Errors are ignored: the marker is optional, and a folder with the user's own files stays.
		if !isHistory(h.path) {
			_ = os.Remove(filepath.Join(h.path, abandonedFile))
			_ = os.Remove(h.path)
		}
	}
	return nil
}
