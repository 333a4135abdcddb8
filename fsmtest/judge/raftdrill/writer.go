package raftdrill

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
)

const (
	// A pass of a search reads about passBytes of images, at minStops to maxStops indexes.
	passBytes          = 8 << 20
	minStops, maxStops = 4, 512
	// searchTime is the time after which the search for a comparison's writers begins no further pass.
	searchTime = 30 * time.Second
)

// stopsFor returns how often a pass can afford to read the state.
func (c comparison) stopsFor() (uint64, error) {
	s, err := c.stateAt(route{from: c.target, to: c.target.Index})
	if err != nil {
		return 0, err
	}
	return uint64(min(max(passBytes/s.size, minStops), maxStops)), nil
}

// findWriters looks for the last entry that changes an example of each field. Each pass replays the log, reads the
// state at some indexes, and narrows the range to the last step with a change. It misses a change that is undone within
// a step.
func (c comparison) findWriters(found []*mismatch) error {
	stops, err := c.stopsFor()
	if err != nil {
		return err
	}

	// The nodes may have diverged before the snapshot from which the comparison began.
	start := c.from
	if start != nil {
		starts := withNew(start.Node.Snapshots)
		leadsThere := func(s *raftfolder.Snapshot) bool { return c.reaches(s, c.target.Index) }
		if i := slices.IndexFunc(starts, leadsThere); i >= 0 {
			start = starts[i]
		}
	}

	open := map[*mismatch]Range{}
	for _, s := range found {
		if s.index > indexOf(start) {
			open[s] = Range{First: indexOf(start) + 1, Last: s.index}
		}
	}
	for began := time.Now(); len(open) > 0 && time.Since(began) < searchTime; {
		if err := c.narrow(start, open, stops); err != nil {
			return err
		}
	}
	return nil
}

// narrow makes one pass, and removes the fields from open whose search has ended.
func (c comparison) narrow(start *raftfolder.Snapshot, open map[*mismatch]Range, stops uint64) error {
	changes := map[*mismatch]*Range{}
	sums := map[*mismatch]uint64{}
	var previous uint64
	if err := c.watch(start, stopsIn(open, stops), func(index uint64, m *image.Image) {
		for s, r := range open {
			sum := s.sumIn(m)
			if r.First <= index && index <= r.Last && sum != sums[s] {
				changes[s] = &Range{First: previous + 1, Last: index}
			}
			sums[s] = sum
		}
		previous = index
	}); err != nil {
		return err
	}

	for s, r := range open {
		change := changes[s]
		s.searched = cmp.Or(s.searched, &r)
		s.writer = cmp.Or(change, s.writer)
		if change == nil || change.First == change.Last {
			delete(open, s)
		} else {
			open[s] = *change
		}
	}
	return nil
}

// stopsIn spreads about n indexes over the ranges, with one before each and one at its end.
func stopsIn(open map[*mismatch]Range, n uint64) (stops []uint64) {
	distinct := map[Range]bool{}
	for _, r := range open {
		distinct[r] = true
	}

	steps := max(2, n/uint64(len(distinct)))
	for r := range distinct {
		for i := range steps + 1 {
			stops = append(stops, r.First-1+(r.Last-r.First+1)*i/steps)
		}
	}
	slices.Sort(stops)
	return slices.Compact(stops)
}

// sumIn returns a hash of the values that a state has at the field's examples.
func (f *field) sumIn(m *image.Image) (sum uint64) {
	for _, x := range f.examples {
		sum = image.Mix(sum, x.place.Sum(m))
	}
	return sum
}

// watch replays the log from a snapshot, and calls see with the machine's memory at each stop.
func (d *drill) watch(from *raftfolder.Snapshot, stops []uint64, see func(uint64, *image.Image)) error {
	return d.withSnapshot(from, protocol.Variation{}, func(m *machine) error {
		for _, index := range stops {
			if err := m.advance(d.cluster.History, index); err != nil {
				return err
			}
			s, err := m.observe()
			if err != nil {
				return err
			}
			see(index, s.image)
		}
		return nil
	})
}

// findLaterEntries returns an index soon after the target's at which the replay has the target's values in all fields,
// or 0. Then its Persist has likely read live state, and the entries before it are innocent.
func (c comparison) findLaterEntries(fields []*field, end uint64) (ahead uint64, _ error) {
	n, errStops := c.stopsFor()
	stored, err := c.stateAt(route{from: c.target, to: c.target.Index})
	if err = cmp.Or(errStops, err); err != nil || end == c.at || c.at > c.target.Index {
		return 0, err
	}

	var stops []uint64
	for i := range min(n, end-c.target.Index) {
		stops = append(stops, c.target.Index+1+i)
	}
	err = c.watch(c.from, stops, func(index uint64, m *image.Image) {
		differs := func(f *field) bool { return f.sumIn(m) != f.sumIn(stored.image) }
		if ahead == 0 && !slices.ContainsFunc(fields, differs) {
			ahead = index
		}
	})
	return ahead, err
}
