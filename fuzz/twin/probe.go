package twin

import (
	"errors"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// A probe finds out whether snapshots carry a value in which two states differ. It takes a snapshot of each state, and
// restores both into new instances at the same simulated time. These are the restorations. A value that still differs
// between them has come through the snapshot. A counter or a timestamp that Restore merely sets is equal in both. If
// Snapshot or Restore fails, the probe shows nothing.

// probe calls compare with the restorations of a and b, unless one of them fails. a is a state of the original's
// machine, and b a state of other. Both machines end in the states that they had before.
func (c *Checker) probe(a, b *outcome, other *machine, compare func(a, b *outcome) error) (err error) {
	if !c.CanRestore() {
		return nil
	}

	// A probe runs in the middle of a check, which must go on from the same states.
	for _, m := range []*machine{c.original, other} {
		defer m.mark()()
		current := m.outcome(fsm.Result{})
		defer func() { err = errors.Join(err, m.Restore(current.state)) }()
	}

	if err := c.original.Restore(a.state); err != nil {
		return err
	}
	now := c.original.Explorer.Time()

	x, err := c.restoration(c.original, a, now, restorationVariant{})
	if x == nil {
		return err
	}
	y, err := c.restoration(other, b, now, restorationVariant{})
	if y == nil {
		return err
	}
	return compare(x, y)
}

// restorationVariant varies a restoration in the ways in which those of two equal states may differ. The zero value
// varies nothing.
type restorationVariant struct {
	// order is the entry at which ranges over small maps begin.
	order uint8
	// savedAt is the earliest time of Snapshot, in nanoseconds since 1970.
	savedAt int64
}

// diffRestorations compares x and y, the restorations of the states in p, within a probe. It leaves out the fields that
// also differ between two restorations of one state, such as a list that Restore fills in the snapshot's order.
func (c *Checker) diffRestorations(p statePair, x, y *outcome, rules gostate.TwinOptions) (found gostate.TwinChanges,
	err error) {
	// The two states may have different times, so the variants are saved at the time of p.b.
	if err := p.other.Restore(p.b.state); err != nil {
		return found, err
	}
	varied := restorationVariant{savedAt: p.other.Explorer.Time()}
	if err := c.original.Restore(p.a.state); err != nil {
		return found, err
	}
	now := c.original.Explorer.Time()

	var unstable []string
	excuses := rules.Excuses
	rules.IsLatent = nil
	rules.Excuses = func(field string) bool {
		return slices.Contains(unstable, field) || excuses != nil && excuses(field)
	}

	// Restore p.a in one map order after another, and excuse what differs from x, until no difference is left.
	const smallMapSlots = 8
	for varied.order = 1; ; varied.order++ {
		found, err = c.diff(x, y, rules)
		if !found.Differ() || varied.order == smallMapSlots || err != nil {
			return found, err
		}
		again, err := c.restoration(c.original, p.a, now, varied)
		if again == nil {
			return gostate.TwinChanges{}, err
		}
		noise, err := c.diff(x, again, rules)
		if err != nil {
			return found, err
		}
		unstable = addNames(unstable, fieldNames(&noise, nil)...)
	}
}

// restoration returns a new instance that has restored a snapshot of o, which is a state of m. It returns nil if
// Snapshot or Restore fails. now is the time of the probe, in nanoseconds since 1970.
func (c *Checker) restoration(m *machine, o *outcome, now int64, varied restorationVariant) (*outcome, error) {
	send := func(m *machine, from *outcome, k call, serial uint16) (*outcome, error) {
		if err := m.Restore(from.state); err != nil {
			return nil, err
		}
		m.waitUntil(k.time)

		k.result.Fuel = snapshotFuel
		settings := afterSnapshot
		if varied.order > 0 {
			settings = hooks.Settings{Source: hooks.MapOrder, Variant: varied.order}
		}
		settings.Serial = serial
		o, err := m.send(&k, settings)
		if err != nil || o.result.Status != fsm.StatusReplied {
			return nil, c.unlessTooSlow(err)
		}
		return &o, nil
	}

	saved, err := send(m, o, call{export: metadata.SnapshotExport, time: max(now, varied.savedAt)}, snapshotSerial)
	if saved == nil {
		return nil, err
	}

	// A timestamp that Restore sets must not equal the saved one by chance.
	restore := call{export: metadata.RestoreExport, arg: saved.result.Reply, time: now + int64(time.Second)}
	return send(c.original, &c.original.initial, restore, restoreSerial)
}

const (
	// firstProbes is the number of differences in one value that all get a probe. There is a limit because a value that
	// no snapshot carries differs in most comparisons.
	firstProbes = 8
	// probeEvery is the number of later differences for each probe.
	probeEvery = 16
)

// isProbeDue counts a difference in the named value, and reports whether it gets a probe.
func (c *Checker) isProbeDue(name string) bool {
	c.probeCounts[name]++
	return c.probeCounts[name] <= firstProbes || c.probeCounts[name]%probeEvery == 0
}
