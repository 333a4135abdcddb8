package raftdrill

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// comparison sets a replay from one snapshot against a later snapshot.
type comparison struct {
	*drill
	from, target *raftfolder.Snapshot
	// at is the index of the comparison: the target's, or a later one to which both sides replay the log.
	at uint64
	// zonedPaths and zonedKinds have the places in which the replay depends on the local time zone.
	zonedPaths, zonedKinds map[string]bool
}

// compare judges whether the log leads from two snapshots to one state at an index.
func (d *drill) compare(from, target *raftfolder.Snapshot, at uint64) error {
	c := comparison{drill: d, from: from, target: target, at: at, zonedPaths: map[string]bool{},
		zonedKinds: map[string]bool{}}
	replayed, stored := route{from: from, to: at}, route{from: target, to: at}
	a, b, err := c.sidesAt(at)
	if err != nil {
		return err
	}
	d.compared[from], d.compared[target] = true, true

	// A field that differs between any two runs is reported once, with its cause.
	if len(c.unexplained(a, b)) > 0 {
		if err := cmp.Or(d.varyReplay(stored), d.varyRestore(stored), d.varyReplay(replayed)); err != nil {
			return err
		}
		if err := c.varyZone(a, b); err != nil {
			return err
		}
		if fields := c.unexplained(a, b); len(fields) > 0 {
			return c.classify(fields)
		}
	}

	agrees, err := c.compareBytes(a, b)
	if err != nil {
		return err
	}
	if agrees && len(c.zonedPaths) == 0 {
		d.Agreed = append(d.Agreed, fmt.Sprintf("%s, and %s", replayed, stored))
	}
	if at > target.Index { // neither side is a state that the server has saved
		return nil
	}
	return c.confirmMachine()
}

// sidesAt brings both sides to an index.
func (c comparison) sidesAt(index uint64) (a, b *state, err error) {
	if a, err = c.stateAt(route{from: c.from, to: index}); err != nil {
		return nil, nil, err
	}
	if b, err = c.stateAt(route{from: c.target, to: index}); err != nil {
		return nil, nil, err
	}
	c.judgedTo[[2]*raftfolder.Snapshot{c.from, c.target}] = index

	if (a.isPartial || b.isPartial) && a.saved != b.saved {
		c.undecided("the machine has files or a store that cannot be read, and saves other bytes at index %d from %s "+
			"than from %s", index, nameOf(c.from), nameOf(c.target))
	}
	return a, b, nil
}

// unexplained returns the differences whose cause is not yet known.
func (c comparison) unexplained(a, b *state) []*field {
	return slices.DeleteFunc(c.differencesExcept(a, b, c.zonedPaths), c.isExplained)
}

// differencesAt returns the unexplained differences at an index after the target's.
func (c comparison) differencesAt(index uint64) ([]*field, error) {
	a, b, err := c.sidesAt(index)
	if err != nil || len(c.unexplained(a, b)) == 0 {
		return nil, err
	}

	// Later entries may add rows that differ between any two restores.
	r := route{from: c.target, to: index}
	if err := cmp.Or(c.varyReplay(r), c.varyRestore(r)); err != nil {
		return nil, err
	}
	return c.unexplained(a, b), nil
}

// isExplained reports whether a difference has a cause that was reported or accepted.
func (d *drill) isExplained(f *field) bool {
	if d.nondeterministic[f.fieldKey] {
		d.caveat("snapshots differ in %s, as any two runs may", f.name)
		return true
	}

	// A stored time that is accepted does not cover a missing row.
	return d.accepts(accept.Divergence, f) || !f.isMissing && d.acceptsCause(accept.Divergence, f)
}

// confirmMachine notes if the replay had to change a collection in order to agree. Then the real server has refused the
// same entries, however many they are.
func (c comparison) confirmMachine() (err error) {
	if c.evidence.isConfirmed {
		return nil
	}

	before := c.empty
	if c.from != nil {
		if before, err = c.stateAt(route{from: c.from, to: c.from.Index}); err != nil {
			return err
		}
	}
	after, err := c.stateAt(route{from: c.target, to: c.target.Index})
	if err != nil {
		return err
	}

	isState := func(f *field) bool { return !f.examples[0].Scalar && !c.nondeterministic[f.fieldKey] }
	c.evidence.isConfirmed = slices.ContainsFunc(c.differences(before, after), isState)
	return nil
}

// classify judges the fields that differ at the index c.at. A Persist that reads live state puts later entries
// into a snapshot, so a difference counts only if it outlasts the rest of the log.
func (c comparison) classify(fields []*field) (err error) {
	lasting := fields
	end := c.reach(c.target)
	if end > c.at {
		if lasting, err = c.differencesAt(end); err != nil {
			c.undecided("%s differs in %s, and the rest of the log could not be compared", fields[0].name,
				nameOf(c.target))
			return err
		}
	}

	var found []*mismatch
	for _, f := range fields {
		if !slices.ContainsFunc(lasting, f.isLike) {
			c.addMismatch(c.mismatch(f, c.at), policy.Facts{policy.Transient: true})
		}
	}
	for _, f := range lasting {
		found = append(found, c.earliestMismatch(f, fields, end))
	}
	if found == nil {
		return nil
	}

	// A search that fails must not lose the differences.
	ahead, errAhead := c.findLaterEntries(fields, end)
	errWriters := c.findWriters(found)
	for _, s := range found {
		s.ahead = ahead
		c.addMismatch(s, c.factsOf(s))
	}
	return cmp.Or(errAhead, errWriters)
}

func (f *field) isLike(other *field) bool { return f.fieldKey == other.fieldKey }

// earliestMismatch describes a field that differs at the end of the log. It prefers c.at, where one side may
// be a real node's state, if a place is known to differ at both.
func (c comparison) earliestMismatch(last *field, earlier []*field, end uint64) *mismatch {
	if i := slices.IndexFunc(earlier, last.isLike); i >= 0 {
		early := *earlier[i]
		early.examples = slices.DeleteFunc(slices.Clone(early.examples), func(x example) bool {
			return !slices.ContainsFunc(last.examples, func(y example) bool { return x.Path == y.Path })
		})
		if len(early.examples) > 0 {
			return c.mismatch(&early, c.at)
		}
	}
	return c.mismatch(last, end)
}

func (c comparison) mismatch(f *field, index uint64) *mismatch {
	return &mismatch{field: f, from: c.from, target: c.target, index: index, isZoned: c.zonedKinds[f.kind],
		isRestart: c.at > c.target.Index}
}

// factsOf describes a lasting difference.
func (c comparison) factsOf(s *mismatch) policy.Facts {
	isMember := func(value *image.Image) bool {
		return slices.ContainsFunc(c.target.Node.Members(), func(m raft.Server) bool {
			return value.Form == image.Quoted && (value.Text == string(m.ID) || value.Text == string(m.Address))
		})
	}

	x := s.examples[0]
	return policy.Facts{
		policy.Written:     s.writer != nil,
		policy.InElement:   x.KindKeyed || s.isMissing,
		policy.NamesMember: !s.isMissing && isMember(x.After) && (c.from == nil || isMember(x.Before)),
		policy.OnlyFromNew: c.from == nil && s.searched != nil,
	}
}
