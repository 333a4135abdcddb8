package raftdrill

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// varyZone finds the places in which the replay depends on the local time zone, such as a time that is stored as text.
// The replay runs in UTC, and the nodes may all have had another zone.
func (c comparison) varyZone(replayed, stored *state) error {
	fields := c.unexplained(replayed, stored)
	if len(fields) == 0 || causeOf(protocol.TimeZone, replayed.sites).lines == nil {
		return nil
	}

	for i := range protocol.TimeZone.Variants() {
		zone := protocol.Variation{Source: protocol.TimeZone, Variant: i + 1}
		other, err := c.computeState(route{from: c.from, to: c.at, inApply: zone})
		if err != nil {
			return err
		}
		image.Each(replayed.image, other.image, func(x image.Difference, place image.Place) {
			key := fieldKey{kind: c.publicKind(x, place), isMissing: x.Before == nil || x.After == nil}
			if !c.noisy[x.Path] && !c.nondeterministic[key] && !fsmcheck.IsOneInstant(x) {
				c.zonedPaths[x.Path] = true
				c.zonedKinds[key.kind] = true
			}
		})
	}

	for _, f := range fields {
		summary := f.name + " depends on the local time zone, so all nodes need the same one. Replays run in UTC, " +
			"and those places were not compared"
		if c.zonedKinds[f.kind] && !slices.Contains(c.zonedFields, f.name) {
			c.zonedFields = append(c.zonedFields, f.name)
			c.Warnings = append(c.Warnings, &Finding{Problem: Nondeterminism, Summary: summary, Field: f.name,
				Details: c.values(f), Accept: f.lineIn(accept.TimeZone)})
		}
	}
	return nil
}
