package gostate

import (
	"fmt"
	"reflect"
	"slices"
	"time"
)

// zone is the location of a time.Time, as far as twins compare it. The second twin may run with another time.Local, and
// this file decides which of the resulting differences count.
type zone struct {
	kind zoneKind
	// offset is the offset of a fixedZone from UTC, in seconds.
	offset int32
}

type zoneKind uint8

const (
	noZone       zoneKind = iota // the value is no time
	fixedZone                    // a constant offset, or UTC
	localZone                    // time.Local
	changingZone                 // a zone with several offsets, as for daylight saving time
)

// readLocation returns the name of a time.Location, which may be nil, with its offset if that is fixed.
func (lv *libraryViewer) readLocation(location value) (text string, _ zone) {
	if location.at == 0 {
		return `"UTC"`, zone{kind: fixedZone}
	}

	// time.Local gets its name on its first use.
	name := lv.format.inline(lv.types.mustField(location, "name", reflect.String), changeLimits)
	if (name == `""` || name == `"Local"`) && location.at < lv.sections.staticEnd {
		return `"Local"`, zone{kind: localZone}
	}

	zones := lv.types.mustField(location, "zone", reflect.Slice)
	switch lv.mem.word(zones.at + wordSize) {
	case 0:
		return name, zone{kind: fixedZone}
	case 1:
		only := value{lv.types.elem(zones.t), lv.mem.word(zones.at)}
		offset := int64(lv.mem.word(lv.types.mustField(only, "offset", reflect.Int).at))
		return fmt.Sprintf("%s%+ds", name, offset), zone{kind: fixedZone, offset: int32(offset)}
	}
	return name, zone{kind: changingZone}
}

// noteLocalTime adds the current field to TwinChanges.LocalTimes, if both times are in time.Local and the twins' local
// zones differ. The offsets then differ, which an encoder would show.
//
// That is not reported as a change, since time.Unix and time.Now return times in time.Local even to programs that use
// only the instant. A program that does depend on the offset is missed here.
func (c *comparison) noteLocalTime(a, b zone) {
	otherZones := c.twins != nil && c.twins.LocalOffset != 0 && !c.twins.Restored
	if !otherZones || a.kind != localZone || b.kind != localZone || c.isSkipped() {
		return
	}

	found, name := &c.twins.found, nameOf(c.fieldText())
	if len(found.LocalTimes) < maxChangedFields && !slices.Contains(found.LocalTimes, name) {
		found.LocalTimes = append(found.LocalTimes, name)
	}
}

// sameZone reports whether two times are in zones that make them one value, if their instants are equal. Package time
// parses the host's own offset as time.Local, so the same text gets different locations on different hosts.
//
// A program can still tell the two apart. That is missed here, but then shows in a reply or another field.
func (r *twinRules) sameZone(a, b zone) bool {
	isOffset := func(z zone) bool { return z.kind == fixedZone || z.kind == localZone }
	switch {
	case !isOffset(a) || !isOffset(b):
		return false
	case b.kind == fixedZone:
		return a.offset == b.offset
	case a.kind == localZone: // both are in time.Local; see noteLocalTime
		return true
	case r.Restored && a.offset == 0: // a snapshot may keep only the instant, for time.Unix
		return true
	}
	return time.Duration(a.offset)*time.Second == r.LocalOffset
}
