package raftdrill

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// variations are the ways in which further replays differ from the first. A replay is long, so there are few.
var variations = []protocol.Variation{
	{}, // a plain repetition
	{Source: protocol.Clock, Variant: 1},
	{Source: protocol.Clock, Variant: 3},
	{Source: protocol.Random, Variant: 1},
	{Source: protocol.MapOrder, Variant: 1},
	{Source: protocol.MapOrder, Variant: 4},
}

// judgeDeterminism repeats the longest replay.
func (d *drill) judgeDeterminism() error {
	var longest route
	for _, s := range withNew(d.cluster.Snapshots()) {
		if end := d.reach(s); d.reaches(s, end) && end-indexOf(s) > longest.to-indexOf(longest.from) {
			longest = route{from: s, to: end}
		}
	}
	if longest.to == 0 {
		d.caveat("no log was replayed twice")
		return nil
	}
	if d.program.Uncontrolled != "" {
		d.caveat("replays had the real clock, and no source was varied: %s", d.program.Uncontrolled)
	}

	// A program that keeps only a log may never have implemented snapshots.
	if d.cluster.Snapshots() == nil && d.tooLarge == "" {
		s, err := d.stateAt(longest)
		f, failed := errors.AsType[*failure](err)
		if failed && f.at == nil || err == nil && !s.isPartial && d.differences(d.empty, s) == nil {
			d.caveat("the machine's own snapshot fails or is empty, so replays were compared by their memory")
			d.comparesMemory = true
			clear(d.states)
		}
	}

	doubts := len(d.Undecided)
	err := d.varyReplay(longest)
	if err == nil && len(d.nondeterministic) == 0 && len(d.Undecided) == doubts {
		d.Agreed = append(d.Agreed, "repeated replays of "+longest.String())
	}
	if err == nil && !d.comparesMemory {
		err = d.noteLosses(longest)
	}
	return d.recordFailure(err)
}

// varyReplay follows a route again for each source that its entries read, and reports what differs.
func (d *drill) varyReplay(r route) error {
	if d.varied[r] || r.to == indexOf(r.from) {
		return nil
	}
	d.varied[r] = true
	base, err := d.stateAt(r)
	if err != nil {
		return err
	}

	for _, r.inApply = range variations {
		c := causeOf(r.inApply.Source, base.sites)
		if r.inApply.Source != 0 && c.lines == nil {
			continue
		}
		other, err := d.computeState(r)
		if err != nil {
			return err
		}

		// Each replay ends with a Restore, whose own differences are not those of the entries.
		if r.inApply.Source == 0 && len(d.differences(base, other)) > 0 {
			if err := d.varyNewestRestore(); err != nil {
				return err
			}
		}

		for _, f := range d.differences(base, other) {
			d.reportNondeterminism(f, c, fmt.Sprintf("replays of %s differ in %s", r, display.Count(f.places, "place")),
				policy.Facts{policy.Scalar: f.examples[0].Scalar, policy.InLevelDB: f.examples[0].InLevelDB})
		}
		if base.isPartial && base.saved != other.saved {
			d.undecided("the machine has files or a store that cannot be read, and its replays save other bytes")
		}
		d.compareReplies(r, c, base.replies, other.replies)
	}
	return nil
}

var repliesField = &field{kind: accept.Replies, name: "the reply of Apply",
	kinds: map[string]bool{accept.Replies: true}}

// cause is the reason why two replays differ.
type cause struct {
	check accept.Check
	// phrase follows the name of a field. lines has the user's lines that read the source.
	phrase string
	lines  []string
}

func causeOf(source protocol.Source, sites []protocol.Site) cause {
	if source == 0 {
		return cause{check: accept.Repetition, phrase: "differs between two replays of one log"}
	}

	c := cause{check: check.Sources[source].Accept, phrase: "depends on " + source.String()}
	for _, site := range sites {
		if site.Source == source {
			c.lines = ordered.Add(c.lines, site.Line)
		}
	}
	return c
}

// reportNondeterminism reports a field that differs between replays, once. Comparisons of snapshots then leave it out.
func (d *drill) reportNondeterminism(f *field, c cause, detail string, facts policy.Facts) {
	if d.nondeterministic[f.fieldKey] {
		return
	}
	d.nondeterministic[f.fieldKey] = true

	const shownLines = 5
	found := &Finding{Problem: Nondeterminism, Summary: f.name + " " + c.phrase, Field: f.name,
		Details: append([]string{detail}, d.values(f)...), Accept: f.lineIn(c.check)}
	if c.lines != nil {
		found.Details = append(found.Details, "read at "+strings.Join(display.Abridged(c.lines, shownLines), ", "))
	}

	facts[policy.Accepted] = d.accepts(c.check, f) || d.acceptsCause(c.check, f)
	facts[policy.NoSnapshots] = d.comparesMemory
	switch policy.Classify(policy.Observation{Subject: policy.DrillReplays, Facts: facts}) {
	case policy.Violation:
		d.Violations = append(d.Violations, found)
	case policy.Warning:
		d.Warnings = append(d.Warnings, found)
	}
}

// varyRestore finds the fields that differ when one snapshot is restored and saved twice, such as a list in the order
// of a map. They say nothing about the nodes.
func (d *drill) varyRestore(r route) error {
	if d.restoresVaried[r] {
		return nil
	}
	d.restoresVaried[r] = true
	base, err := d.stateAt(r)
	if err != nil {
		return err
	}

	for _, r.inSnapshots = range variations {
		// The clock stays, since at another time a whole table may have expired.
		source := r.inSnapshots.Source
		if source == protocol.Clock || source != 0 && !slices.Contains(d.snapshotSources, source) {
			continue
		}
		other, err := d.computeState(r)
		if err != nil {
			return err
		}
		for _, f := range d.differences(base, other) {
			d.exclude(f)
		}
	}
	return nil
}

func (d *drill) varyNewestRestore() error {
	for _, s := range slices.Backward(d.cluster.Snapshots()) {
		if d.restored[s] {
			return d.varyRestore(route{from: s, to: s.Index})
		}
	}
	return nil
}

// exclude exempts the places in which two restores differ. All rows of a bucket are one field, so one random row must
// not exempt the others.
func (d *drill) exclude(f *field) {
	switch {
	case d.nondeterministic[f.fieldKey]:
		return
	case f.inList || f.places > maxPaths:
		d.nondeterministic[f.fieldKey] = true
		d.caveat("%s differs when one snapshot is restored twice, and was not compared", f.name)
		return
	case f.isMissing:
		d.noisyKeys[f.kind] = f.places
	default:
		for _, path := range f.paths {
			d.noisy[path] = true
		}
	}
	d.caveat("%s differs when one snapshot is restored twice, and those places were not compared", f.name)
}
