package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/recovery/moment"
)

// Archive describes the contents of an archive when it was read.
type Archive struct {
	// Spans are oldest first, unless IsUnordered is set. Two histories of one cluster then contradict each other.
	Spans       []*Span
	IsUnordered bool
	// Bases has all bases, including those outside any span.
	Bases []Base
	// Gaps describes each break between two spans, the rounds that lack a base, and files that were not read.
	Gaps []string
	// Corruption has an error for each corrupt or missing part. EndIsLost reports whether one follows the last span.
	Corruption []error
	EndIsLost  bool
	// MayHaveNewer reports whether a part that Gaps names may have newer rounds than the last span.
	MayHaveNewer bool

	held *heldFiles
}

// Read lists an archive, and verifies the checksums of all its rounds. It does not read the bases. The caller must
// close the result, whose files stay readable until then, even if they expire.
func Read(ctx context.Context, dir string) (*Archive, error) { return read(ctx, dir, false, 0) }

// Skim is like Read for the restore of one round, or of the newest if that is 0. It finds the same gaps, but reads only
// the two ends of most files. Corruption between these is not listed, and is an error of Span.Records.
func Skim(ctx context.Context, dir string, round uint64) (*Archive, error) {
	return read(ctx, dir, true, round)
}

// Close releases the files.
func (a *Archive) Close() { a.held.close() }

func read(ctx context.Context, dir string, skims bool, round uint64) (_ *Archive, err error) {
	histories, held, err := holdHistories(dir)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			held.close()
		}
	}()
	if err := checkVersion(histories); err != nil {
		return nil, err
	}
	for i := range histories {
		if err := histories[i].scan(ctx, skims, round); err != nil {
			return nil, err
		}
	}

	doubts := sortHistories(histories, hasDistinctNumbers(histories))
	a := &Archive{IsUnordered: len(doubts.unordered) > 0, Gaps: slices.Concat(doubts.unordered, doubts.clocks), held: held}
	for i, h := range histories {
		if err := a.addHistory(h); err != nil {
			return nil, err
		}
		a.addOmissions(h, i == len(histories)-1)
	}
	for _, h := range histories {
		a.addStrays(h.path)
	}
	if !isHistory(dir) {
		a.addStrays(dir)
	}
	return a, nil
}

// addOmissions reports what a history may lack, apart from corrupt parts.
func (a *Archive) addOmissions(h history, isNewest bool) {
	switch {
	case h.unreadable != nil:
		a.addCorruption(h.unreadable)
	case h.isAbandoned:
		a.Gaps = append(a.Gaps, fmt.Sprintf("the cluster later lost or changed the last rounds of %s, "+
			"so newer states may lack those acknowledged calls", h.path))
	case isNewest && len(h.segments) == 0: // an earlier one may have expired
		a.MayHaveNewer = len(a.Spans) > 0 && !a.Spans[len(a.Spans)-1].supersedes(h.path)
		a.Gaps = append(a.Gaps, fmt.Sprintf("%s has no rounds: it may be an incomplete copy, or not mounted", h.path))
	}
}

// addHistory adds a span for each chain of segments that continue each other.
func (a *Archive) addHistory(h history) error {
	var chain []segment
	var end Mark
	// Corruption after end is harmless once the writer has fetched those rounds again, as after a power failure.
	var corruption error
	for i, s := range h.scanned {
		if len(s.blocks) == 0 {
			corruption = cmp.Or(corruption, s.corruption)
			continue
		}

		first := s.first()
		if chain == nil && len(h.bases) > 0 && h.bases[0].number < first.Round {
			corruption = cmp.Or(corruption, errMissing(h, h.bases[0].number, h.segments[i]))
		}
		continues := first.Round == end.Round && first.Root == end.Root
		if !continues && (chain != nil || corruption != nil) {
			if err := a.addSpan(h, chain); err != nil {
				return err
			}
			a.addCorruption(cmp.Or(corruption, errMissing(h, end.Round, h.segments[i])))
			chain, corruption = nil, nil
		}

		chain = append(chain, s)
		end = s.last()
		if s.hasNewMark() || corruption == nil {
			corruption = s.corruption
		}
	}
	if err := a.addSpan(h, chain); err != nil {
		return err
	}
	a.addEnd(h, end.Round, corruption)
	return nil
}

// addEnd lists a history's bases, and reports any loss after its last valid round.
func (a *Archive) addEnd(h history, last uint64, corruption error) {
	for _, base := range h.bases {
		a.Bases = append(a.Bases, base.asBase())
		if base.number > last {
			corruption = cmp.Or(corruption,
				fmt.Errorf("%w; that backup can be restored by itself", errMissing(h, last, base)))
		}
	}
	if corruption != nil {
		a.addCorruption(corruption)
	}
}

func errMissing(h history, after uint64, next entry) error {
	return fmt.Errorf("%s is %w: the rounds between round %d and %s are missing", h.path, ErrCorrupt, after, next.path)
}

func (a *Archive) addCorruption(err error) {
	a.Corruption = append(a.Corruption, err)
	a.EndIsLost = true // until another span follows
}

func (a *Archive) addSpan(h history, chain []segment) error {
	if len(chain) == 0 {
		return nil
	}
	first := chain[0].first().Round
	s := &Span{History: h.path, Last: chain[len(chain)-1].last(), blocks: blocksOf(chain), line: h.line}
	for _, base := range h.bases {
		if first <= base.number && base.number <= s.Last.Round {
			s.Bases = append(s.Bases, base.asBase())
		}
	}
	if len(s.Bases) == 0 {
		a.addWithoutBase(h, first, s.Last.Round)
		if n := len(a.Spans); n > 0 && s.Last.Root != a.Spans[n-1].Last.Root {
			a.MayHaveNewer = true // until another span follows
		}
		return nil
	}
	// A few rounds precede every first base, but a whole segment does only if a base has failed or was removed.
	if chain[0].last().Round < s.Bases[0].Round {
		a.addWithoutBase(h, first, s.Bases[0].Round-1)
	}

	for r, err := range s.Records(s.Bases[0].Round) {
		if err != nil {
			return err
		}
		s.Began = time.Unix(0, r.Stamp)
		break
	}
	if n := len(a.Spans); n > 0 {
		a.closeGaps(s)
		a.addGap(a.Spans[n-1], s)
	}
	a.Spans = append(a.Spans, s)
	a.EndIsLost = false
	a.MayHaveNewer = false
	return nil
}

func (a *Archive) addWithoutBase(h history, first, last uint64) {
	a.Gaps = append(a.Gaps, fmt.Sprintf("%s has no backup for its rounds %d to %d, so they cannot be restored",
		h.path, first, last))
}

// addGap describes the break between two spans, unless they overlap without one.
func (a *Archive) addGap(before, after *Span) {
	var text string
	last, next := before.Last.Round, after.Bases[0].Round
	switch {
	case before.Last.Identity != after.Last.Identity:
		text = fmt.Sprintf("%s is of another cluster than %s", after.History, before.History)
	case a.IsUnordered && (next <= last || after.Began.Before(before.Ended())):
		return
	case next > last:
		text = fmt.Sprintf("the archive has a gap between rounds %d and %d, from %s to %s", last, next,
			moment.Format(before.Ended()), moment.Format(after.Began))
	case after.Repeats(before):
		return
	default:
		text = fmt.Sprintf("the cluster went back from round %d in %s to round %d in %s", last, before.History, next,
			after.History)
	}
	a.Gaps = append(a.Gaps, text)
	after.gap = text
}

// closeGaps withdraws the gaps between earlier spans that s covers, as the span of a second writer may.
func (a *Archive) closeGaps(s *Span) {
	for i, after := range a.Spans[1:] {
		before := a.Spans[i]
		covers := s.Bases[0].Round <= before.Last.Round && after.Bases[0].Round <= s.Last.Round
		if covers && s.Repeats(before) && s.Repeats(after) {
			a.Gaps = slices.DeleteFunc(a.Gaps, func(text string) bool { return text == after.gap })
		}
	}
}
