package archive

import (
	"fmt"
	"iter"
	"os"
	"time"

	"github.com/lockstep-raft/lockstep/recovery/moment"
)

// ClockSlack is how far the times of marks and rounds may disagree. A mark's time precedes its request to the leader,
// and a round's stamp precedes its commit.
const ClockSlack = 5 * time.Second

// Base is a backup in an archive.
type Base struct {
	Path  string `json:"path"`
	Round uint64 `json:"round"`

	held *os.File
}

// Span is a range of rounds of one history, each of which can be restored.
type Span struct {
	// History is the history's folder.
	History string
	// Bases has at least one element. The span begins with the first one's round, which has the stamp Began.
	Bases []Base
	Began time.Time
	Last  Mark

	blocks []block
	line   int
	// gap is the element of Archive.Gaps for the break before the span, or "".
	gap string
}

// Repeats reports whether s is known to have the same rounds as another span wherever they overlap, as the archives
// of two writers do.
func (s *Span) Repeats(other *Span) bool { return s != nil && other != nil && s.line == other.line }

// Ended returns the time up to which the span has all acknowledged calls.
func (s *Span) Ended() time.Time { return time.Unix(0, s.Last.Time) }

func (s *Span) String() string {
	// The start is rounded up, so that both printed times lie within the span.
	return fmt.Sprintf("%s: cluster %.8s, rounds %d to %d, %s to %s", s.History, s.Last.Identity, s.Bases[0].Round,
		s.Last.Round, moment.Format(s.Began.Add(time.Millisecond-1)), moment.Format(s.Ended()))
}

// Records yields the rounds from the given one on, and their marks.
func (s *Span) Records(from uint64) iter.Seq2[Record, error] { return recordsOf(s.blocks, from, nil) }

// RecordsNear is like Records for the whole span. But for a block whose times are all before or all after t by more
// than slack, it yields only the first and the last mark.
func (s *Span) RecordsNear(t time.Time, slack time.Duration) iter.Seq2[Record, error] {
	return recordsOf(s.blocks, s.Bases[0].Round, func(b *block) bool {
		return b.latest < t.Add(-slack).UnixNano() || t.Add(slack).UnixNano() < b.earliest
	})
}

// recordsOf yields the records of blocks from a round on. isSkipped may be nil.
func recordsOf(blocks []block, from uint64, isSkipped func(*block) bool) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for i := range blocks {
			b := &blocks[i]
			if b.last.Round < from {
				continue
			}
			records := b.read
			if isSkipped != nil && isSkipped(b) {
				records = b.ends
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

// read yields the block's records, and none that a running writer has added since the scan.
func (b *block) read(yield func(Record, error) bool) {
	d := &decoder{entry: b.file, offset: b.offset, end: b.end}
	for r, err := range d.records() {
		if !yield(r, badSectorAsCorrupt(b.file.path, err)) || err != nil {
			return
		}
	}
	if d.offset < b.end {
		yield(Record{}, d.corrupt("it was truncated while it was read"))
	}
}

// ends yields the first and the last mark.
func (b *block) ends(yield func(Record, error) bool) {
	if yield(b.first.record(), nil) {
		yield(b.last.record(), nil)
	}
}
