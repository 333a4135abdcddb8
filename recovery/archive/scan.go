package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/lockstep-raft/lockstep/snapshot"
)

// blockBytes is the size at which a block ends with its next mark.
const blockBytes = 1 << 20

// markBytes is the size of a mark's record.
var markBytes = int64(len(Mark{}.record().encode()))

// segment summarizes a file up to its last valid mark.
type segment struct {
	// blocks is empty if the file has no valid mark.
	blocks []block
	// corruption is the reason why the rest of the file cannot be read, or nil.
	corruption error
}

// block is the part of a segment from one mark to another, at which a reader can begin. The next block begins with the
// same mark.
type block struct {
	file        entry
	offset, end int64
	first, last Mark
	// earliest and latest bound the times of the records.
	earliest, latest int64
}

func (s *segment) first() Mark { return s.blocks[0].first }
func (s *segment) last() Mark  { return s.blocks[len(s.blocks)-1].last }

// hasNewMark reports whether the segment has more than the copy of the previous one's last mark.
func (s *segment) hasNewMark() bool { return s.blocks[0].end > headerBytes+markBytes }

// firstMark returns the mark with which a segment begins.
func firstMark(file entry) (m Mark, err error) {
	for r, err := range (&decoder{entry: file, end: headerBytes + markBytes}).records() {
		if err != nil {
			return m, err
		}
		return *r.Mark, nil
	}
	panic("archive: neither a record nor an error in " + file.path)
}

// checkVersion returns an error if a later release has written the newest segment. Before that segment, an unknown
// version is only corruption: the byte has no checksum, and must not lock away all other segments.
func checkVersion(histories []history) error {
	for _, h := range slices.Backward(histories) {
		if n := len(h.segments); n > 0 {
			if _, err := firstMark(h.segments[n-1]); snapshot.IsOtherVersion(err) {
				return err
			}
			break
		}
	}
	return nil
}

// scanSegment reads a whole segment, and verifies its checksums.
func scanSegment(file entry) (s segment, _ error) {
	d := &decoder{entry: file, end: math.MaxInt64}
	var b *block
	for r, err := range d.records() {
		if snapshot.IsOtherVersion(err) {
			err = fmt.Errorf("%s is %w: it has an unknown version", file.path, ErrCorrupt)
		}
		if err := badSectorAsCorrupt(file.path, err); errors.Is(err, ErrCorrupt) {
			s.corruption = err
			break
		}
		if err != nil {
			return s, err
		}

		if b == nil {
			b = s.addBlock(file, *r.Mark, d.offset)
		} else if b.end-b.offset >= blockBytes {
			b = s.addBlock(file, b.last, b.end)
		}
		b.earliest, b.latest = min(b.earliest, r.Time()), max(b.latest, r.Time())
		if r.Mark != nil {
			b.last = *r.Mark
			b.end = d.offset
		}
	}
	return s, nil
}

// addBlock begins a block with the mark that ends at an offset.
func (s *segment) addBlock(file entry, m Mark, end int64) *block {
	s.blocks = append(s.blocks,
		block{file: file, offset: end - markBytes, end: end, first: m, last: m, earliest: m.Time, latest: m.Time})
	return &s.blocks[len(s.blocks)-1]
}

// skimSegment summarizes a segment without reading its rounds. That works only if it ends with the mark at which the
// next one begins, so that a missing or truncated part is still noticed.
func skimSegment(file, next entry) (s segment, ok bool) {
	first, firstErr := firstMark(file)
	last, lastErr := firstMark(next)
	opened, done, err := file.open()
	defer done()
	if cmp.Or(firstErr, lastErr, err) != nil { // a scan reports them
		return s, false
	}

	info, err := opened.Stat()
	if err != nil {
		return s, false
	}
	tail := make([]byte, markBytes)
	_, err = opened.ReadAt(tail, info.Size()-markBytes)

	s.blocks = []block{{file: file, offset: headerBytes, end: info.Size(), first: first, last: last,
		earliest: math.MinInt64, latest: math.MaxInt64}}
	return s, err == nil && bytes.Equal(tail, last.record().encode())
}

// scan sets h.scanned. If skims is set, it reads the rounds only of the last segment, and of those that hold a round.
func (h *history) scan(ctx context.Context, skims bool, round uint64) error {
	for i, file := range h.segments {
		if skims && i+1 < len(h.segments) {
			if s, ok := skimSegment(file, h.segments[i+1]); ok && (round < s.first().Round || s.last().Round < round) {
				h.scanned = append(h.scanned, s)
				continue
			}
		}

		s, err := scanSegment(file)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		h.scanned = append(h.scanned, s)
	}
	return nil
}

// blocksOf returns the blocks of segments, in order.
func blocksOf(segments []segment) (all []block) {
	for _, s := range segments {
		all = append(all, s.blocks...)
	}
	return all
}
