package timeline

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/lockstep-raft/lockstep/recovery/replicadir"
)

// ErrStart reports a starting state from which the log cannot be replayed.
var ErrStart = errors.New("the log cannot be replayed from there")

// Salvaged is the readable part of a stopped replica, around one round.
type Salvaged struct {
	*Timeline
	Round uint64
	// Lost describes the part of the log that a newer state would need, or is "".
	Lost string
	// IsPartial is set if the replica may have later rounds than the timeline.
	IsPartial bool
	// Closer closes the replica's folder.
	io.Closer
}

// Salvage is like OfFolder for a replica whose files may be corrupt anywhere. It fails unless they reach round to. If
// that is 0, it takes the newest round that they reach.
func Salvage(path string, to uint64) (*Salvaged, error) {
	folder, corruption, err := replicadir.Salvage(path)
	if err != nil {
		return nil, err
	}
	ends := logEnds{corruption: corruption}
	if ends.first, ends.last, err = replicadir.Ends(folder.Log); err != nil {
		return nil, errors.Join(err, folder.Close())
	}

	// Without the later checkpoints, the timeline can end at a corrupt entry before them.
	all := StartsOf(folder)
	t, log := ofLog(folder, slices.DeleteFunc(slices.Clone(all), func(s *Start) bool { return to > 0 && s.Round > to }))
	_ = t.setTimes(log) // a rescue can do without
	if err := ends.checkReached(t, to, all); err != nil {
		return nil, errors.Join(err, folder.Close())
	}

	s := &Salvaged{Timeline: t, Round: to, IsPartial: corruption != nil || t.Last < all[len(all)-1].Round, Closer: folder}
	if to == 0 {
		s.Round = t.Last
		s.Lost = ends.describeLoss(t)
	}
	return s, nil
}

// logEnds has the first and the last index of a salvaged log, and the corruption of its file, or nil.
type logEnds struct {
	first, last uint64
	corruption  error
}

func (e logEnds) isUnreadable() bool { return e.corruption != nil && e.last == 0 }

// hasGap reports whether entries are missing between the newest stored state of t and the log.
func (e logEnds) hasGap(t *Timeline) bool { return e.first > t.newest().Index+1 }

func (t *Timeline) newest() *Start { return t.starts[len(t.starts)-1] }

// describeLoss names the part of the log after t that cannot be used, or returns "".
func (e logEnds) describeLoss(t *Timeline) string {
	switch {
	case e.isUnreadable():
		return fmt.Sprint("what followed in the log: ", e.corruption)
	case e.hasGap(t):
		return fmt.Sprintf("log entries %d to %d are missing, so the later ones cannot be used", t.newest().Index+1,
			e.first-1)
	case t.Unread != nil:
		return fmt.Sprintf("log entries %d to %d: %v", t.Unread.Index, e.last, NewEntryError(t.Unread.Index, t.Unread.Err))
	case e.corruption != nil:
		return fmt.Sprintf("log entries after %d, if there were any: %v", max(e.last, t.newest().Index), e.corruption)
	}
	return ""
}

// checkReached returns an error unless t has round to, or any round if that is 0. all are the replica's stored states.
func (e logEnds) checkReached(t *Timeline, to uint64, all []*Start) error {
	switch {
	case t.Last >= max(to, 1):
		return nil
	case to > 0 && e.isUnreadable():
		return e.corruption
	case to > 0 && e.hasGap(t):
		return fmt.Errorf("round %d is no longer kept%s", to, oldestKept(all, e.first))
	case to > 0 && t.Unread != nil:
		return fmt.Errorf("round %d was not reached: %s", to, e.describeLoss(t))
	case to > 0:
		return fmt.Errorf("round %d was not reached: the log ends with round %d", to, t.Last)
	case e.isUnreadable():
		return fmt.Errorf("%w, and there is no valid checkpoint", e.corruption)
	case e.hasGap(t):
		return fmt.Errorf("%w: it begins at entry %d, and no checkpoint in %s can be read", ErrStart, e.first, t.Name)
	}
	return fmt.Errorf("%w: %s holds no round", ErrStart, t.Name)
}

// oldestKept returns the end of an error's text, with the oldest state that a log from index first continues, or "".
func oldestKept(starts []*Start, first uint64) string {
	i := slices.IndexFunc(starts, func(s *Start) bool { return first <= s.Index+1 })
	if i < 0 {
		return ""
	}
	return fmt.Sprintf(": the log continues from round %d. With an older backup, "+
		"cluster import --from may reach further", starts[i].Round)
}
