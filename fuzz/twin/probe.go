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

// A probe finds out whether snapshots carry a value in which two states differ. It restores a snapshot of each into a
// new instance, at one time. A value that still differs there has come through the snapshot. A counter or a timestamp
// that Restore merely sets has not. If Snapshot or Restore fails, the probe shows nothing.

// probe calls compare with the restorations of a, which is a state of the original, and of b, which is one of other. It
// leaves both machines in their states.
func (c *Checker) probe(a, b *outcome, other *machine, compare func(a, b *outcome) error) (err error) {
	if !c.CanRestore() {
		return nil
	}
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

// restorationVariant varies a restoration as two equal states may: in the order of their maps, and in the time of Snapshot.
type restorationVariant struct {
	order   uint8
	savedAt int64
}

// diffRestorations compares x and y, the restorations of p, within a probe. It leaves out the fields that also differ
// between restorations of one state, such as a list that Restore fills in the snapshot's order.
func (c *Checker) diffRestorations(p statePair, x, y *outcome, rules gostate.TwinOptions) (found gostate.TwinChanges,
	err error) {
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

// restoration returns a new instance that has restored a snapshot of o, which is a state of m, or nil if that fails.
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

// A value that no snapshot carries differs in most comparisons. So after firstProbes, only one in probeEvery of its
// differences gets a probe.
const firstProbes, probeEvery = 8, 16

// isProbeDue counts a difference in the named value, and reports whether it gets a probe.
func (c *Checker) isProbeDue(name string) bool {
	c.probeCounts[name]++
	return c.probeCounts[name] <= firstProbes || c.probeCounts[name]%probeEvery == 0
}
