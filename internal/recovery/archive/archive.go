package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/recovery/moment"
)

// Archive describes the contents of an archive when it was read.
type Archive struct {
	// Spans are in the order in which they were written.
	Spans []*Span
	// Bases has all bases, including those outside any span.
	Bases []Base
	// Gaps describes each break between two spans, the rounds that lack a base, and files that were not read.
	Gaps []string
	// Corruption has an error for each corrupt or missing part. EndIsLost reports whether one follows the last span.
	Corruption []error
	EndIsLost  bool
}

// Read lists an archive, and verifies the checksums of all its rounds. It does not read the bases.
func Read(ctx context.Context, dir string) (*Archive, error) {
	// A running writer may delete a day's files meanwhile, one after the other. Each can end only one attempt.
	var missing string
	for {
		a, err := read(ctx, dir)
		if !errors.Is(err, fs.ErrNotExist) || err.Error() == missing {
			return a, err
		}
		missing = err.Error()
	}
}

func read(ctx context.Context, dir string) (*Archive, error) {
	histories, err := listHistories(dir)
	if err := cmp.Or(err, checkVersion(histories)); err != nil {
		return nil, err
	}
	a := &Archive{}
	for _, h := range histories {
		if err := a.addHistory(ctx, h); err != nil {
			return nil, err
		}
		a.addStrays(h.path)
		if layout.Has(h.path, abandonedFile) {
			a.Gaps = append(a.Gaps, fmt.Sprintf("the cluster later lost or changed the last rounds of %s, "+
				"so newer states may lack those acknowledged calls", h.path))
		}
	}

	if !isHistory(dir) {
		a.addStrays(dir)
	}
	return a, nil
}

func (a *Archive) addStrays(dir string) {
	for _, path := range strays(dir) {
		a.Gaps = append(a.Gaps, fmt.Sprintf("%s was not read, since it is renamed or compressed", path))
	}
}

// addHistory adds a span for each chain of segments that continue each other.
func (a *Archive) addHistory(ctx context.Context, h history) error {
	var chain []segment
	var end Mark
	// Corruption after end is harmless once the writer has fetched those rounds again, as after a power failure.
	var corruption error
	for _, file := range h.segments {
		s, err := scanSegment(file.path)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if s.first == nil {
			corruption = cmp.Or(corruption, s.corruption)
			continue
		}

		if chain == nil && len(h.bases) > 0 && h.bases[0].number < s.first.Round {
			if _, err := os.Stat(h.bases[0].path); err != nil { // it may have expired since it was listed
				return err
			}
			corruption = cmp.Or(corruption, errMissing(h, h.bases[0].number, file))
		}
		continues := s.first.Round == end.Round && s.first.Root == end.Root
		if !continues && (chain != nil || corruption != nil) {
			if err := a.addSpan(h, chain); err != nil {
				return err
			}
			a.addCorruption(cmp.Or(corruption, errMissing(h, end.Round, file)))
			chain, corruption = nil, nil
		}
		chain = append(chain, s)
		end = *s.last
		if hasNewMark := s.records > 1; hasNewMark || corruption == nil {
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
	first := chain[0].first.Round
	s := &Span{History: h.path, Last: *chain[len(chain)-1].last, segments: chain}
	for _, base := range h.bases {
		if first <= base.number && base.number <= s.Last.Round {
			s.Bases = append(s.Bases, base.asBase())
		}
	}
	if len(s.Bases) == 0 {
		a.addWithoutBase(h, first, s.Last.Round)
		return nil
	}
	// A few rounds precede every first base, but a whole segment does only if a base has failed or was removed.
	if chain[0].last.Round < s.Bases[0].Round {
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
		a.Gaps = append(a.Gaps, describeGap(a.Spans[n-1], s))
	}
	a.Spans = append(a.Spans, s)
	a.EndIsLost = false
	return nil
}

func (a *Archive) addWithoutBase(h history, first, last uint64) {
	a.Gaps = append(a.Gaps, fmt.Sprintf("%s has no backup for its rounds %d to %d, so they cannot be restored",
		h.path, first, last))
}

func describeGap(before, after *Span) string {
	last, next := before.Last.Round, after.Bases[0].Round
	switch {
	case before.Last.Identity != after.Last.Identity:
		return fmt.Sprintf("%s is of another cluster than %s", after.History, before.History)
	case next <= last:
		return fmt.Sprintf("the cluster went back from round %d in %s to round %d in %s", last, before.History, next,
			after.History)
	}
	return fmt.Sprintf("the archive has a gap between rounds %d and %d, from %s to %s", last, next,
		moment.Format(before.Ended()), moment.Format(after.Began))
}
