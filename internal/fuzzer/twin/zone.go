package twin

import (
	hooks "github.com/lockstep-raft/lockstep/internal/gopackage/guest/twin"
)

// checkZone is checkVariation for a twin in another time zone. One that begins in the middle of a run is like a process
// whose zone changes: a time that it has parsed from +00:00 is in time.Local, and moves with it. No replica does that,
// so a difference counts only if a twin shows it that has been in its zone from the start. That one costs more.
func (c *Checker) checkZone(r *run, v variation, report func(*difference)) error {
	fromStart := v
	fromStart.reinstalled = r.initial.reads[hooks.Zone] > 0

	if r.window > 0 || fromStart != v {
		differs := false
		if err := c.checkVariation(r, v, func(*difference) { differs = true }); !differs || err != nil {
			return err
		}
	}
	return c.checkVariation(r.prefix(len(r.calls)), fromStart, report)
}
