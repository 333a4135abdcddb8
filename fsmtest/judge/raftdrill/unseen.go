package raftdrill

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// noteLosses names the fields that a replay has in memory, and lacks once it is saved and restored. They may be
// statistics, or state that Restore forgets on both sides of each comparison.
func (d *drill) noteLosses(r route) error {
	restored, err := d.stateAt(r)
	if err != nil {
		return err
	}

	var names []string
	reasons := slices.Clone(d.Undecided)
	err = d.watch(r.from, []uint64{r.to}, func(_ uint64, memory *image.Image) {
		for _, f := range d.differences(&state{image: memory}, restored) {
			if !d.nondeterministic[f.fieldKey] {
				names = ordered.Add(names, f.name)
			}
		}
	})
	if names != nil {
		d.caveat("saving and restoring changes %s, and what that loses was not compared", strings.Join(names, ", "))
	}

	// A cache may be too large to read although the restored state is not.
	if d.tooLarge != "" {
		d.caveat("fields that Restore forgets were not looked for: %s", d.tooLarge)
		d.tooLarge = ""
		d.Undecided = reasons
	}
	return err
}

const otherBytes = "the states agree as far as they were read, but their snapshots have other bytes"

// compareBytes looks for a difference that the images of two sides lack, and reports whether they still agree.
func (c comparison) compareBytes(a, b *state) (agrees bool, _ error) {
	if (a.isPartial || b.isPartial) && a.saved != b.saved {
		return false, nil // sidesAt has said so
	}
	originalsDiffer := indexOf(c.from) == c.at && !bytes.Equal(c.from.CRC, c.target.CRC)
	if a.saved == b.saved && !originalsDiffer {
		return true, nil
	}

	// Correct nodes save other bytes for many reasons: pages of a database, local fields, map order, zones of times.
	hasReason := a.hasDatabase || a.hasLocal || c.snapshotSources != nil
	image.Each(a.image, b.image, func(x image.Difference, _ image.Place) { hasReason = hasReason || !c.noisy[x.Path] })
	if !hasReason {
		again, err := c.computeState(route{from: c.target, to: c.at})
		if err != nil {
			return false, err
		}
		hasReason = again.saved != b.saved
	}

	facts := policy.Facts{policy.EncodingVaries: hasReason, policy.RawMemory: a.hasRawMemory && a.saved != b.saved}
	switch policy.Classify(policy.Observation{Subject: policy.DrillBytes, Facts: facts}) {
	case policy.None:
		c.caveat("%s, which may be only their encoding", otherBytes)
	case policy.Undecided:
		c.undecided("%s, and the machine has memory that cannot be read", otherBytes)
	default:
		c.warnOfBytes()
	}
	return hasReason, nil
}

func (c comparison) warnOfBytes() {
	const summary = otherBytes + ". Restore may forget a field, or a snapshot may have a header of its node"
	if c.bytesWarning == nil {
		c.bytesWarning = &Finding{Problem: Divergence, Summary: summary}
		c.Warnings = append(c.Warnings, c.bytesWarning)
	}
	pair := fmt.Sprintf("%s, against %s", route{from: c.from, to: c.at}, route{from: c.target, to: c.at})
	c.bytesWarning.Details = append(c.bytesWarning.Details, pair)
}
