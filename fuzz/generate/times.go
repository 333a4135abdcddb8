package generate

import (
	"math"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

var (
	// oddDurations are the edge cases of time.Duration.
	oddDurations = []time.Duration{0, 0, 1, -1, -time.Second, 365 * value.Day, math.MaxInt64, math.MinInt64}
	// oddTimes are the zero time, the epoch, the first second beyond UnixNano and the last one of RFC 3339.
	oddTimes = []time.Time{{}, time.Unix(0, 0), time.Unix(math.MaxInt64/1_000_000_000+1, 0),
		time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)}
)

// duration generates a time.Duration, mostly between a millisecond and a day.
func (v *Generator) duration() time.Duration {
	switch v.pickSource() {
	case fromEarlier:
		if encoded, _ := v.Earlier(value.Duration); encoded != nil {
			return value.DecodeDuration(encoded)
		}
	case fromBoundary:
		if v.WithProbability(50) {
			return Pick(v, oddDurations)
		}
	case fromModule:
		if own := v.constants[v.Canister].SourceIntegers; len(own) > 0 {
			if d := time.Duration(Pick(v, own)); d >= time.Millisecond && d%time.Millisecond == 0 {
				return d + Pick(v, []time.Duration{0, 0, -1, 1})
			}
		}
	case fromFresh:
		return time.Duration(v.LogUniform(1, int(value.Day/time.Millisecond))) * time.Millisecond
	}
	return Pick(v, value.RoundDurations)
}

// Time generates a time near the simulated one.
func (v *Generator) Time() time.Time { return v.time(time.Unix(0, v.env.Now())) }

// time generates a time.Time, mostly within a day of now.
func (v *Generator) time(now time.Time) time.Time {
	switch v.pickSource() {
	case fromEarlier:
		if encoded, _ := v.Earlier(value.Time); encoded != nil {
			return value.DecodeTime(encoded)
		}
	case fromBoundary:
		if v.WithProbability(50) {
			return Pick(v, oddTimes)
		}
	}
	return now.Add(v.duration() * Pick(v, []time.Duration{1, 1, 1, 0, -1}))
}
