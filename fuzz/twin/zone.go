package twin

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// This file has the rules for twins and restored sides whose host is in another time zone.

// checkZone is checkVariation for a twin in another time zone.
//
// A twin that begins in the middle of a run is like a process whose zone changes: a time that it has parsed from +00:00
// is in time.Local, and moves with the zone. No replica does that. So a difference counts only if it shows on a twin
// that has been in its zone from the start. Such a twin costs more, and so runs only after the cheap twin has differed.
func (c *Checker) checkZone(r *run, v variation, report func(*difference)) error {
	fromStart := v
	fromStart.reinstalled = r.initial.reads[hooks.Zone] > 0

	if r.window > 0 || fromStart != v {
		differs := false
		note := func(d *difference) { differs = differs || c.wanted(d.key) }
		localTimes := c.Counts.localTimes
		err := c.checkVariation(r, v, note)
		c.Counts.localTimes = localTimes // the cheap twin's local times do not count either
		if !differs || err != nil {
			return err
		}
	}
	return c.checkVariation(r.prefix(len(r.calls)), fromStart, report)
}

// noteZone records whether a restored side has read the local time zone in o. Until a side has, trials in other zones
// would change nothing.
func (c *Checker) noteZone(o *outcome) {
	c.restoredReadsZone = c.restoredReadsZone || o.reads[hooks.Zone] > 0
}

// stabilityIn is stability for a difference in the trial t. A call that depends on the zone without any Restore says
// nothing about a Restore in another zone.
func (c *Checker) stabilityIn(r *run, t *trial) (likeness, error) {
	if t.zone != 0 {
		if s, err := c.stabilityUnder(r, t.save, hooks.Zone); s != equal || err != nil {
			return different, err
		}
	}
	return c.stability(r, t.save)
}

// jsonTime matches a time in JSON, up to its closing quote, which is escaped in a result of type any.
var jsonTime = regexp.MustCompile(`(\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d))\\*"`)

// sameUpToOffsets reports whether two replies have the same text once their times are in UTC. A snapshot may keep only
// a time's instant, which JSON then writes with the host's offset. Both replies must have their Go values, since only
// the comparison of those tells such a time from a text that the program has formatted.
func (p *Program) sameUpToOffsets(original *call, other *outcome) bool {
	inUTC := func(r *fsm.Result) string {
		text := p.printer.WholeReply(original.export, r.Reply)
		text = jsonTime.ReplaceAllStringFunc(text, func(match string) string {
			t, err := time.Parse(time.RFC3339, jsonTime.FindStringSubmatch(match)[1])
			if err != nil {
				return match
			}
			return t.UTC().Format(time.RFC3339Nano) + match[strings.IndexAny(match, `\"`):]
		})
		return sortedLists(text)
	}
	return original.results != nil && other.results != nil && inUTC(&original.result) == inUTC(&other.result)
}

// zoneNote explains a difference that needs a restored side in another zone.
func zoneNote(zone hooks.Mode) string {
	offset := time.Time{}.In(time.FixedZone("", int(zone.LocalOffset().Seconds()))).Format("-07:00")
	return fmt.Sprintf("The restored instance is on a host in the time zone UTC%s, and the original in UTC. time.Unix "+
		"returns a time in the host's zone: call UTC on it.", offset)
}
