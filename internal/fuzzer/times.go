package fuzzer

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// recordClass returns classDuration, classTime or classNone.
func recordClass(t *candid.Type) class {
	switch {
	case !t.IsGoTime():
		return classNone
	case len(t.Fields) == 1:
		return classDuration
	}
	return classTime
}

// isInTime reports whether parts[i] is a field of a time or duration, and so not a number by itself.
func isInTime(parts []candid.Part, i int) bool {
	parent := parts[i].Parent
	return parent >= 0 && parts[parent].Type.IsGoTime()
}

func appendDuration(out []byte, d time.Duration) []byte {
	return binary.LittleEndian.AppendUint64(out, uint64(d))
}

func decodeDuration(encoded []byte) time.Duration {
	return time.Duration(binary.LittleEndian.Uint64(encoded))
}

// appendTime appends a time's record. Fields are sorted by ID, which puts the seconds first.
func appendTime(out []byte, t time.Time) []byte {
	out = binary.LittleEndian.AppendUint64(out, uint64(t.Unix()))
	return binary.LittleEndian.AppendUint32(out, uint32(t.Nanosecond()))
}

func decodeTime(encoded []byte) time.Time {
	return time.Unix(int64(binary.LittleEndian.Uint64(encoded)), int64(binary.LittleEndian.Uint32(encoded[8:])))
}

const day = 24 * time.Hour

// roundDurations lists durations that programmers often use, in ascending order.
var roundDurations = []time.Duration{time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond,
	500 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour, 12 * time.Hour, day}

// timeUnits are the units to which shrinking rounds, in descending order.
var timeUnits = []time.Duration{day, time.Hour, time.Minute, time.Second, time.Millisecond}

// simplifyDuration tries the round durations up to d, shortest first, and then d in ever smaller units.
func simplifyDuration(d time.Duration, try func(time.Duration) bool) {
	sign := time.Duration(1)
	if d < 0 {
		sign = -1
	}
	for _, round := range slices.Concat([]time.Duration{0}, roundDurations) {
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

// simplifyTime tries to round t down or up, to ever smaller units.
func simplifyTime(t time.Time, try func(time.Time) bool) {
	for _, unit := range timeUnits {
		if earlier := t.Truncate(unit); earlier.Equal(t) || try(earlier) || try(earlier.Add(unit)) {
			return
		}
	}
}

// waits lists the durations by which a step can advance time.
var waits = [...]time.Duration{1, time.Millisecond, time.Second, 10 * time.Second, time.Minute, 5 * time.Minute,
	time.Hour,
	24 * time.Hour, 7 * 24 * time.Hour, 31 * 24 * time.Hour, 366 * 24 * time.Hour}
