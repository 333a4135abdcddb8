package archive

import (
	"fmt"
	"iter"
	"time"

	"github.com/lockstep-raft/lockstep/internal/recovery/moment"
)

// ClockSlack is how far the times of marks and rounds may disagree. A mark's time precedes its request to the leader,
// and a round's stamp precedes its commit.
const ClockSlack = 5 * time.Second

// Base is a backup in an archive.
type Base struct {
	Path  string `json:"path"`
	Round uint64 `json:"round"`
}

// Span is a range of rounds of one history, each of which can be restored.
type Span struct {
	// History is the history's folder.
	History string
	// Bases has at least one element. The span begins with the first one's round, which has the stamp Began.
	Bases []Base
	Began time.Time
	Last  Mark

	segments []segment
}

// Ended returns the time up to which the span has all acknowledged calls.
func (s *Span) Ended() time.Time { return time.Unix(0, s.Last.Time) }

func (s *Span) String() string {
	// The start is rounded up, so that both printed times lie within the span.
	return fmt.Sprintf("%s: cluster %.8s, rounds %d to %d, %s to %s", s.History, s.Last.Identity, s.Bases[0].Round,
		s.Last.Round, moment.Format(s.Began.Add(time.Millisecond-1)), moment.Format(s.Ended()))
}

// Records yields the rounds from the given one on, and their marks.
func (s *Span) Records(from uint64) iter.Seq2[Record, error] {
	return s.records(from, func(*segment) bool { return true })
}

// RecordsNear is like Records for the whole span. But for a segment whose times are all before or all after t by more
// than slack, it yields only the first and the last mark.
func (s *Span) RecordsNear(t time.Time, slack time.Duration) iter.Seq2[Record, error] {
	return s.records(s.Bases[0].Round, func(seg *segment) bool {
		return seg.earliest <= t.Add(slack).UnixNano() && t.Add(-slack).UnixNano() <= seg.latest
	})
}

func (s *Span) records(from uint64, isNeeded func(*segment) bool) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for _, seg := range s.segments {
			records := seg.read
			if seg.last.Round < from || !isNeeded(&seg) {
				records = seg.ends
			}
			for r, err := range records {
				if err == nil && r.Round < from {
					continue
				}
				if !yield(r, err) || err != nil {
					return
				}
			}
		}
	}
}

// read yields the records that the scan has seen, and none that a running writer has added since.
func (s *segment) read(yield func(Record, error) bool) {
	left := s.records
	for r, err := range readSegment(s.path) {
		left--
		if !yield(r, err) || err != nil || left == 0 {
			return
		}
	}
	yield(Record{}, fmt.Errorf("%s was truncated while it was read", s.path))
}

// ends yields the first and the last mark.
func (s *segment) ends(yield func(Record, error) bool) {
	if yield(s.first.record(), nil) {
		yield(s.last.record(), nil)
	}
}
