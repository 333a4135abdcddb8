package timeline

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/moment"
)

// ErrAmbiguous is matched by the error for a moment that could mean several states.
var ErrAmbiguous = errors.New("is ambiguous")

// crossing is a place at which the recorded times pass a moment.
type crossing struct {
	// round is the last round before that place.
	round uint64
	// isEarly and isLate are set if the place lies before or after the timeline.
	isEarly, isLate bool
}

func (c crossing) isOutside() bool { return c.isEarly || c.isLate }

// crossings returns the places that a moment could mean, in order. There are several only if a clock has jumped across
// it, or if the clocks of the leader and the archive's writer disagree.
//
// It uses the leader's raw stamps. The state's time never goes back, so one stamp in the future would hide all others.
func (t *Timeline) crossings(m moment.Moment) (found []crossing, err error) {
	if !m.IsTime() {
		return []crossing{{round: min(max(m.Round, t.First), t.Last), isEarly: m.Round < t.First,
			isLate: m.Round > t.Last}}, nil
	}
	records := t.records(t.First)
	if t.Span != nil {
		records = t.Span.RecordsNear(m.Time, archive.ClockSlack)
	}

	round := t.First
	wasAfter := t.began.After(m.Time)
	if wasAfter {
		found = append(found, crossing{round: round, isEarly: true})
	}
	for r, err := range records {
		if err != nil {
			return nil, err
		}
		ahead := time.Unix(0, r.Time()).Sub(m.Time)
		if r.Mark == nil || ahead.Abs() > archive.ClockSlack {
			if ahead > 0 && !wasAfter {
				found = append(found, crossing{round: round})
			}
			wasAfter = ahead > 0
		}
		round = r.Round
	}
	if !wasAfter {
		found = append(found, crossing{round: round, isLate: m.Time.After(t.ended)})
	}
	return slices.Compact(found), nil
}

// EndsBefore reports whether m lies after everything that t has recorded, by all clocks.
func (t *Timeline) EndsBefore(m moment.Moment) bool {
	found, err := t.crossings(m)
	return err == nil && found[0].isLate // Locate reports the error
}

// Locate returns the timeline and the round of a moment. For a time, that is the last round before the first one with a
// later stamp. For the zero Moment, it is the newest round. all must not be empty.
func Locate(all []*Timeline, m moment.Moment) (*Timeline, uint64, error) {
	if m.IsZero() {
		newest := all[len(all)-1]
		if newest.isUnordered {
			return nil, 0, fmt.Errorf("the newest state %w, since some histories cannot be ordered: "+
				"name the folder of one history, or use --to%s", ErrAmbiguous, list(all))
		}
		return newest, newest.Last, checkOneCluster(all, "the newest state")
	}

	var holders []*Timeline
	var round uint64
	for _, t := range all {
		found, err := t.crossings(m)
		if err != nil {
			return nil, 0, err
		}
		if len(found) > 1 {
			return nil, 0, t.errClocks(m, found)
		}

		// A log does not record how long its replica ran after the last round.
		mayHaveIdled := t.Span == nil && t.Unread == nil && m.IsTime() && m.Time.Before(time.Now())
		if found[0].isOutside() && !(found[0].isLate && mayHaveIdled) {
			continue
		}
		if n := len(holders); n > 0 && round == found[0].round && t.Span.Repeats(holders[n-1].Span) {
			holders = holders[:n-1]
		}
		holders = append(holders, t)
		round = found[0].round
	}

	switch {
	case len(holders) > 1:
		return nil, 0, fmt.Errorf("%v %w: name the folder of one of these histories instead%s", m, ErrAmbiguous,
			list(holders))
	case len(holders) == 0 || round == 0:
		return nil, 0, errOutside(all, m.String())
	}
	return holders[0], round, nil
}

// Range is the rounds of a timeline after After, up to To.
type Range struct {
	*Timeline
	After, To uint64
}

// Between returns the rounds from one moment to another, including both. Either may be zero. Where a time could mean
// several rounds, it takes the widest range: a listing is how a user chooses among them. The notes say so, and name
// any requested part that is not covered.
func Between(all []*Timeline, since, to moment.Moment) (ranges []Range, notes []string, err error) {
	var used []*Timeline
	endsEarly := false
	for _, t := range all {
		first, last, err := t.bounds(since, to)
		if err != nil {
			return nil, nil, err
		}
		begin, end := first[0], last[len(last)-1]
		if begin.isLate || end.isEarly || begin.round > end.round {
			continue
		}

		if len(first) > 1 || len(last) > 1 {
			notes = append(notes, fmt.Sprintf("the clocks in %s disagree about the given time, so all rounds that it "+
				"could mean are included", t.Name))
		}
		if begin.isEarly && t.First > 0 && len(ranges) == 0 { // the archive has its own warning for a later gap
			notes = append(notes, fmt.Sprintf("%s has no calls before round %d", t.Name, t.First+1))
		}
		endsEarly = end.isLate
		ranges = addRange(ranges, Range{Timeline: t, After: begin.round, To: end.round})
		used = append(used, t)
	}

	if len(ranges) == 0 {
		return nil, nil, errOutside(all, "that range")
	}
	if t := used[len(used)-1]; endsEarly {
		notes = append(notes, fmt.Sprintf("%s ends with round %d, before %v", t.Name, t.Last, to))
	}
	return ranges, notes, checkOneCluster(used, "that range")
}

// addRange appends r to ranges, so that a round which several histories have in common is in only one of them.
func addRange(ranges []Range, r Range) []Range {
	for len(ranges) > 0 {
		last := ranges[len(ranges)-1]
		switch {
		case !r.Span.Repeats(last.Span):
		case r.To < last.To:
			return ranges
		case r.After <= last.After:
			ranges = ranges[:len(ranges)-1]
			continue
		default:
			r.After = max(r.After, last.To)
		}
		break
	}
	return append(ranges, r)
}

// bounds returns the crossings before since and after to.
func (t *Timeline) bounds(since, to moment.Moment) (first, last []crossing, err error) {
	first = []crossing{{round: t.First}}
	switch {
	case since.IsTime():
		first, err = t.crossings(moment.Moment{Time: since.Time.Add(-1)})
	case since.Round > 0:
		first, err = t.crossings(moment.Moment{Round: since.Round - 1})
	}

	last = []crossing{{round: t.Last}}
	if err == nil && !to.IsZero() {
		last, err = t.crossings(to)
	}
	return first, last, err
}

// checkOneCluster returns an error if the timelines are of several clusters. A cluster that was wiped begins a history
// at the same address, so the newest one may be empty.
func checkOneCluster(all []*Timeline, subject string) error {
	for _, t := range all[1:] {
		if t.Span.Last.Identity != all[0].Span.Last.Identity {
			return fmt.Errorf("%s %w, since the archive has several clusters: name the folder of one history instead%s",
				subject, ErrAmbiguous, list(all))
		}
	}
	return nil
}

func errOutside(all []*Timeline, subject string) error {
	return fmt.Errorf("%s is outside the rounds that are kept:%s", subject, list(all))
}

func list(all []*Timeline) (lines string) {
	for _, t := range all {
		lines += "\n  " + t.String()
		if t.Unread != nil {
			lines += fmt.Sprint("; the rest cannot be read: ", t.Unread)
		}
	}
	return lines
}

func (t *Timeline) errClocks(m moment.Moment, found []crossing) error {
	var candidates []string
	for _, c := range found {
		switch {
		case c.isEarly:
			candidates = append(candidates, fmt.Sprint("a round before ", c.round))
		case c.isLate:
			candidates = append(candidates, fmt.Sprintf("round %d or a later one", c.round))
		default:
			candidates = append(candidates, fmt.Sprint("round ", c.round))
		}
	}

	const shownEnds = 4
	if len(candidates) > 2*shownEnds {
		candidates = slices.Replace(candidates, shownEnds, len(candidates)-shownEnds, "…")
	}
	return fmt.Errorf("%v %w in %s: a clock has jumped across it, or two clocks disagree. It could mean %s. "+
		"Name a round instead; cluster replay --calls lists them", m, ErrAmbiguous, t.Name,
		strings.Join(candidates, ", "))
}
