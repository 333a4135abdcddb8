package timeline

import (
	"fmt"
	"iter"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/moment"
)

// Timeline is a range of rounds without a gap, with stored states from which to replay them.
type Timeline struct {
	// Name is the folder of the history or the replica.
	Name string
	// First is the round of the oldest stored state, and Last the newest round.
	First, Last uint64
	// Span is set for an archive.
	Span *archive.Span
	// Unread is the reason why a replica's log cannot be read after Last, or nil.
	Unread *EntryError

	// isUnordered is archive.Archive.IsUnordered.
	isUnordered bool
	// starts are sorted by round.
	starts []*Start
	// began and ended bound the times that the timeline covers.
	began, ended time.Time
	// records yields the rounds from a given one on, and their marks. It may lack round First.
	records func(from uint64) iter.Seq2[archive.Record, error]
}

// FromEmpty is the name of the empty state, with which a new cluster begins.
const FromEmpty = "empty"

// Start is a stored state.
type Start struct {
	// Name is the path of the backup or checkpoint, or FromEmpty.
	Name         string
	Round, Index uint64
	Root         pagetrie.Hash
	// Checkpoint is the state's folder. It is "" for the empty state, and for a backup that has not been unpacked.
	// Index and Root are then zero.
	Checkpoint string

	base archive.Base
}

// OfArchive returns a timeline for each span.
func OfArchive(a *archive.Archive) (all []*Timeline) {
	for _, s := range a.Spans {
		t := &Timeline{Name: s.History, First: s.Bases[0].Round, Last: s.Last.Round, Span: s, began: s.Began,
			ended: s.Ended(), records: s.Records, isUnordered: a.IsUnordered}
		for _, base := range s.Bases {
			t.starts = append(t.starts, &Start{Name: base.Path, Round: base.Round, base: base})
		}
		all = append(all, t)
	}
	return all
}

func (t *Timeline) String() string {
	if t.Span != nil {
		return t.Span.String()
	}
	if t.First == t.Last {
		return fmt.Sprintf("%s: only round %d", t.Name, t.Last)
	}
	return fmt.Sprintf("%s: rounds %d to %d, %s to %s", t.Name, max(t.First, 1), t.Last,
		moment.Format(t.began.Add(time.Millisecond-1)), moment.Format(t.ended))
}

// Point is what a timeline has recorded about one round.
type Point struct {
	// Time is the leader's stamp.
	Time time.Time
	// Root is the root that the cluster had after the round, or nil if there is no record of it.
	Root *pagetrie.Hash
	// Voters is the number of voters at the next mark, or 0.
	Voters int
}

// Point looks up a round from First to Last.
func (t *Timeline) Point(round uint64) (Point, error) {
	p := Point{Time: t.began}
	for r, err := range t.records(round) {
		if err != nil {
			return p, err
		}
		if r.Round == round {
			p.Time = time.Unix(0, r.Stamp)
		}
		if r.Mark != nil && p.Voters == 0 {
			p.Voters = int(r.Mark.Voters)
		}

		_, recorded, err := r.Decode()
		if err != nil {
			return p, err
		}
		if uint64(recorded.Round) == round {
			p.Root = &recorded.Root
		}
		isSettled := p.Root != nil || r.Mark == nil && uint64(recorded.Round) > round
		if isSettled && (t.Span == nil || p.Voters > 0) {
			break
		}
	}
	return p, nil
}

// Rounds calls visit with the rounds from a given one on, until it returns false. It executes nothing.
func (t *Timeline) Rounds(from uint64, visit func(number uint64, round *fsm.Round) bool) error {
	for r, err := range t.records(from) {
		if err != nil {
			return err
		}
		round, _, err := r.Decode()
		if err != nil || round != nil && !visit(r.Round, round) {
			return err
		}
	}
	return nil
}
