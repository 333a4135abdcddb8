package sources

import (
	"runtime"
	"time"
)

// shift is the distance of the user's clock from the real one, during ShiftClock.
var shift time.Duration

// ShiftClock replaces Enter under the race detector. Until leave is called, the user's clock runs on from now, and the
// other sources are real. Its hook has no lock, atomic or cache, which would order the user's accesses and hide races.
//
//go:norace
func ShiftClock(now time.Time) (leave func()) {
	shift = time.Until(now)
	hooks.read = readShifted
	hooks.entered.Store(1)
	return func() {
		hooks.entered.Store(0)
		hooks.read = read
	}
}

//go:norace
func readShifted(kind int, _ uint64, _ int64) (uint64, bool) {
	if kind != readClock {
		return 0, false
	}
	pcs := make([]uintptr, 64)
	r := newReader(kind, framesOf(pcs[:runtime.Callers(2, pcs)]))
	return uint64(time.Now().Add(shift).UnixNano()), !r.isReal
}
