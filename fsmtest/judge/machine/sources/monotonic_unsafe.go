package sources

import (
	"time"
	"unsafe"
)

// origin is a reading of both clocks. It is taken before any call is entered, so it is real.
var origin = time.Now()

// WithMonotonic returns t as time.Now would: in the local zone, and with a monotonic reading. That reading is off by
// skew, which no function of package time can arrange.
func WithMonotonic(t time.Time, skew time.Duration) time.Time {
	now := origin.Add(t.Sub(origin.Round(0)))
	if !now.Round(0).Equal(t) || now == now.Round(0) { // beyond the year 2157, a time has no room for a reading
		return t.Local()
	}

	// With a monotonic reading, the second field of a time.Time is that reading.
	fields := (*struct {
		wall      uint64
		monotonic int64
	})(unsafe.Pointer(&now))
	fields.monotonic += int64(skew)
	return now
}
