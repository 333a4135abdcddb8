package fsmcheck

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// Package policy sets the severity of a finding from facts about it. This file establishes the facts that need further
// runs of the machine, so the policy asks for each only if it can decide. "The cut" is the position of a script's
// snapshot, and an image is a copy of a machine's state.

// isHeldBySnapshots reports whether snapshots hold the field in which d lies. The evidence is a value of that field
// which Restore has brought back, and which a new machine lacks.
//
// The defect may lose the whole field in a larger state, so prefixes of the script are tried too. Other logs are not,
// since a replay would lack them.
func (c *comparison) isHeldBySnapshots(d image.Difference) bool {
	// A package variable must come back as a whole in the base run, which has restored a snapshot.
	if name := variableOf(d); name != "" {
		original := c.play(c.script, check.Uninterrupted)
		isLost := func(lost image.Difference) bool { return variableOf(lost) == name }
		return original.isComplete() && !slices.ContainsFunc(image.Distinct(original.Cut, c.base.Cut), isLost)
	}
	if d.IsData() {
		return true
	}

	// Save and restore the prefixes of 1, 2, 4 and more entries, once for all fields.
	if s := c.script; c.roundTrips == nil {
		for n := 1; n < 2*s.SnapshotAt && n <= fsmlog.LongestMix; n *= 2 {
			beginning := fsmlog.Placed(s.Entries[:min(n, s.SnapshotAt)], fsmlog.Places{Snapshot: n})
			if beginning.Commands() > 0 { // or it has no snapshot
				c.roundTrips = append(c.roundTrips, roundTrip{original: c.play(beginning, check.Uninterrupted).Cut,
					restored: c.play(beginning, check.Restore.Other).Cut})
			}
		}
	}

	// matches collects the hashes of the values that have survived a round trip.
	field := withoutKeys(d.Kind)
	initial := valueHashesAt(c.emptyState.Image, field)
	matches := map[uint64]bool{}
	for _, r := range c.roundTrips {
		original, restored := valueHashesAt(r.original, field), valueHashesAt(r.restored, field)
		maps.DeleteFunc(original, func(sum uint64, _ bool) bool { return !restored[sum] || initial[sum] })
		maps.Copy(matches, original)
	}

	// A counter that both Apply and Restore increment can match in one value without being saved.
	isCounter := d.Scalar && d.Before.String() != "true" && d.Before.String() != "false"
	return len(matches) > 1 || (len(matches) == 1 && !isCounter)
}

// differsWhenNew reports whether the place of d differs between the two runs of the check even without any entry.
func (c *comparison) differsWhenNew(d image.Difference) bool {
	if c.newMachineNoise == nil {
		c.newMachineNoise = &noise{}
		c.newMachineNoise.learn(c.emptyState.Image, c.play(script{}, c.check.Other).End)
	}
	return c.newMachineNoise.has(d)
}

// isLaterPosition reports whether the other run's value in d depends on the index, the term or the time of an entry
// after the cut, as a "last applied index" does. It shifts those three and looks whether the value changes, so it need
// not know how they are encoded.
func (c *comparison) isLaterPosition(at comparedPart, d image.Difference) bool {
	// An element that only one side has is data, and no position. The exception is a backup of an empty state: the
	// first write may have created the row that holds the index.
	if at == inReplies || d.After == nil || (d.Before == nil && c.hasData(c.base.End)) {
		return false
	}
	if c.shiftedRun == nil {
		const odd = time.Minute + 1001001001*time.Nanosecond
		c.shiftedRun = c.play(c.script.WithGap(1, 1, odd), c.check.Other)
	}

	var varies noise
	switch {
	case at == inMemoryAtEnd:
		varies.learn(c.other.End, c.shiftedRun.End)
	case c.shiftedRun.Final == nil:
	case at == inSnapshotBytes:
		return len(c.other.Final) <= len(c.base.Final)+lengthSlack && !bytes.Equal(c.other.Final, c.shiftedRun.Final)
	default:
		varies.learn(c.restoreAndSaveOnce(c.other.Final).End, c.restoreAndSaveOnce(c.shiftedRun.Final).End)
	}
	return slices.ContainsFunc(varies.paths, func(path string) bool { return areNested(path, d.Path) })
}

// worksOnSomeData reports whether Apply, a snapshot and Restore all succeed for some prefix of a script. That
// establishes policy.WorksOtherwise. A prefix that leaves the state empty does not count, since it may never reach the
// code that fails.
func (rn *runner) worksOnSomeData(s script) bool {
	if rn.isAbandoned() {
		return false
	}

	// If no image ever shows data, as with counters or plain files, an entry that succeeds must be evidence enough.
	whole := rn.play(s, check.Uninterrupted)
	showsNoData := !rn.clearAbandoned() && whole.isComplete() && !rn.changesMemory &&
		!rn.hasData(whole.Cut) && !rn.hasData(whole.End)

	roundTrip := &check.Run{Ops: check.Restored.Ops, Properties: check.AtCaptures}
	for n := 1; n < 2*len(s.Entries) && n <= fsmlog.LongestMix && !rn.isAbandoned(); n *= 2 {
		beginning := fsmlog.Placed(s.Entries[:min(n, len(s.Entries))], fsmlog.Places{Snapshot: n})
		run := rn.play(beginning, roundTrip)
		last := beginning.SnapshotAt - 1
		if rn.clearAbandoned() || run.Final == nil {
			continue
		}
		hasSucceeded := run.succeeded(last) && !s.Entries[last].IsConfiguration()
		if hasSucceeded && (rn.hasData(run.End) || showsNoData) {
			return true
		}
	}
	return false
}

// roundTrip is a state before a snapshot, and the state that the snapshot restores. Either is nil after a failure.
type roundTrip struct{ original, restored *image.Image }

// valueHashesAt returns the hashes of the values of a field, and of its elements, that are not zero.
func valueHashesAt(state *image.Image, field string) map[uint64]bool {
	sums := map[uint64]bool{}
	eachPart(state, "", func(path string, m *image.Image) {
		if path == field && !m.Zero {
			sums[m.Sum] = true
		}
	})
	return sums
}

func withoutKeys(kind string) string { return strings.ReplaceAll(kind, "[*]", "") }

// eachPart calls visit for an image and all below it, with their paths without keys. A shared part is visited once.
func eachPart(root *image.Image, path string, visit func(path string, m *image.Image)) {
	// A linked list has a step for each node.
	const deepest = 12
	seen := map[*image.Image]bool{}

	var walk func(m *image.Image, path string, depth int)
	walk = func(m *image.Image, path string, depth int) {
		if m == nil || depth > deepest || seen[m] {
			return
		}
		if len(m.Parts) > 0 {
			seen[m] = true
		}

		visit(path, m)
		for _, p := range m.Parts {
			if m.Form == image.Record {
				walk(p.Image, path+p.Name, depth+1)
			} else {
				walk(p.Image, path, depth+1)
			}
		}
	}
	walk(root, path, 0)
}

// panicsWithoutMembers reports whether a panic at a change of members also happens with an empty list of members. The
// panic then does not depend on the names that the judge has made up, and every real cluster would hit it.
func (c *comparison) panicsWithoutMembers(f *finding) bool {
	at := f.failure.At
	s := fsmlog.Placed(slices.Clone(f.script.Entries[:at+1]), fsmlog.Places{})
	s.Entries[at] = fsmlog.InPlaceOf(s.Entries[at], fsmlog.Configuration(0))

	again := c.play(s, check.Uninterrupted).failure
	if c.clearAbandoned() || again == nil || again.At != at || again.Response.Stack != f.failure.Response.Stack {
		return false
	}

	// One line may both look up and parse a member, so the same stack is not enough: the texts must be equal too. But
	// ApplyBatch may quote the bytes that it has mistaken for a command, which makes the texts differ.
	return c.machine.IsBatching || again.Text == f.failure.Text
}

const (
	// firstEarlierTries is the initial budget of runs that earlierSuccess has for each place of a panic.
	firstEarlierTries = 48
	// earlierTriesPerLog is added to that budget for each judged log.
	earlierTriesPerLog = 6
)

// earlierSuccess looks for an earlier position in the script at which the entry that has panicked would have succeeded,
// and returns the number of entries before that position. A server that validates a command before it proposes would
// have accepted it there. The entries in between can then overtake it, so no validation prevents the panic.
func (c *comparison) earlierSuccess(f *finding) (after int, ok bool) {
	at := f.failure.At
	entries, failed := f.script.Entries[:at], f.script.Entries[at]
	for i, e := range entries {
		if f.base.succeeded(i) && bytes.Equal(e.Data, failed.Data) {
			return i, true
		}
	}

	// A warning must not become a violation while it is confirmed and shrunk.
	if c.confirming != nil && c.confirming.severity != policy.Violation {
		return 0, false
	}

	for _, n := range earlierPositions(at) {
		if c.confirming == nil && !c.search.mayTryEarlier(f.area) {
			break
		}

		run := c.play(script{Entries: append(entries[:n:n], fsmlog.InPlaceOf(entries[n], failed))}, check.Uninterrupted)
		if !c.clearAbandoned() && run.succeeded(n) {
			return n, true
		}
	}
	return 0, false
}

// earlierPositions returns positions below n: all that are near 0 or n, and ever fewer towards the middle.
func earlierPositions(n int) (places []int) {
	for distance := 0; distance < n; distance += 1 + distance/4 {
		places = ordered.Add(places, n-1-distance, distance)
	}
	return places
}

// mayTryEarlier counts a run of earlierSuccess, and reports whether it is within the budget. Each panic costs a
// process, and even a correct machine may panic in most logs.
func (s *search) mayTryEarlier(area string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.tally
	t.earlierTries[area]++
	return s.options.isReplay || t.earlierTries[area] <= firstEarlierTries+earlierTriesPerLog*t.stats.Judged
}

// waitsForServer reports whether the hang of the other run, which drops snapshots, may be a send to a channel that only
// the user's server reads. Such a channel also fills up in a control run that writes all its snapshots and applies a
// few more entries.
func (c *comparison) waitsForServer() (waits bool) {
	const further = 8
	s := c.script.UpTo(len(c.script.Entries))
	repeated := s.Entries[len(s.Entries)-1]
	if hang := c.other.failure; hang.IsAtEntry() {
		repeated = s.Entries[hang.At]
	}
	for range further {
		s.Entries = fsmlog.AppendAgain(s.Entries, repeated, 0)
	}

	c.withHangPolicy(untilBlocked, func() {
		control := c.play(s, check.AtCut(slices.Repeat(check.Ops{session.Snapshot{}}, check.ManyDrops)...))
		waits = c.clearAbandoned() || control.failure.Is(session.Hang)
	})
	return waits
}
