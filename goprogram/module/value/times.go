package value

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// recordClass returns Duration, Time or None.
func recordClass(t *candid.Type) Class {
	switch {
	case !t.IsGoTime():
		return None
	case len(t.Fields) == 1:
		return Duration
	}
	return Time
}

// IsInTime reports whether parts[i] is a field of a time or duration, and so not a number by itself.
func IsInTime(parts []candid.Part, i int) bool {
	parent := parts[i].Parent
	return parent >= 0 && parts[parent].Type.IsGoTime()
}

func AppendDuration(out []byte, d time.Duration) []byte {
	return binary.LittleEndian.AppendUint64(out, uint64(d))
}

func DecodeDuration(encoded []byte) time.Duration {
	return time.Duration(binary.LittleEndian.Uint64(encoded))
}

// AppendTime appends a time's record. Fields are sorted by ID, which puts the seconds first.
func AppendTime(out []byte, t time.Time) []byte {
	out = binary.LittleEndian.AppendUint64(out, uint64(t.Unix()))
	return binary.LittleEndian.AppendUint32(out, uint32(t.Nanosecond()))
}

func DecodeTime(encoded []byte) time.Time {
	return time.Unix(int64(binary.LittleEndian.Uint64(encoded)), int64(binary.LittleEndian.Uint32(encoded[8:])))
}

const Day = 24 * time.Hour

// RoundDurations lists durations that programmers often use, in ascending order.
var RoundDurations = []time.Duration{time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond,
	500 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour, 12 * time.Hour, Day}

// timeUnits are the units to which shrinking rounds, in descending order.
var timeUnits = []time.Duration{Day, time.Hour, time.Minute, time.Second, time.Millisecond}

// SimplifyDuration tries the round durations up to d, shortest first, and then d in ever smaller units.
func SimplifyDuration(d time.Duration, try func(time.Duration) bool) {
	sign := time.Duration(1)
	if d < 0 {
		sign = -1
	}
	for _, round := range slices.Concat([]time.Duration{0}, RoundDurations) {
		if d == sign*round || try(sign*round) {
			return
		}
		if round > d.Abs() { // the next longer one is simpler too
			break
		}
	}
	for _, unit := range timeUnits {
		if shorter := d.Truncate(unit); shorter == d || shorter != 0 && try(shorter) {
			return
		}
	}
}

// SimplifyTime tries to round t down or up, to ever smaller units.
func SimplifyTime(t time.Time, try func(time.Time) bool) {
	for _, unit := range timeUnits {
		if earlier := t.Truncate(unit); earlier.Equal(t) || try(earlier) || try(earlier.Add(unit)) {
			return
		}
	}
}

// Waits lists the durations by which a step can advance time.
var Waits = [...]time.Duration{1, time.Millisecond, time.Second, 10 * time.Second, time.Minute, 5 * time.Minute,
	time.Hour,
	24 * time.Hour, 7 * 24 * time.Hour, 31 * 24 * time.Hour, 366 * 24 * time.Hour}
