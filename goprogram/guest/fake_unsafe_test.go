//go:build linux

package guest

import (
	"bytes"
	"reflect"
	"runtime"
	"slices"
	"unsafe"
)

// fakeSystem is the replica's side of ic0. Unlike a replica, it undoes neither a query nor a message that traps.
type fakeSystem struct {
	arg     []byte
	answers []string    // of the running message, as describeReply or "reject: TEXT"
	trapped chan string // receives the text of its trap

	time           int64
	version, fuel  uint64
	stable         []byte
	maxStablePages uint64
}

// link makes the package call s.
func (s *fakeSystem) link() {
	msgArgDataSize = func() uint32 { return uint32(len(s.arg)) }
	msgArgDataCopy = func(to *byte, offset, size uint32) { copy(unsafe.Slice(to, size), s.bytesOfArg(offset, size)) }
	argument = func() []byte { return bytes.Clone(s.arg) }
	argumentOfSize = func(size int) []byte { return bytes.Clone(s.bytesOfArg(0, uint32(size))) }

	reply = func(data []byte) { s.answers = append(s.answers, describeReply(data)) }
	reject = func(text string) { s.answers = append(s.answers, "reject: "+text) }
	trap = func(text string) {
		s.trapped <- text
		runtime.Goexit() // the package would recover from a panic
	}

	roundTime = func() int64 { return s.time }
	canisterVersion = func() uint64 { return s.version }
	performanceCounter = func(uint32) uint64 { return s.fuel }

	stablePages = func() uint64 { return uint64(len(s.stable) / pageSize) }
	stableGrow = s.growStable
	stableRead = func(offset, size uint64) []byte { return bytes.Clone(s.bytesOfStable(offset, size)) }
	stableWrite = func(offset uint64, data []byte) { copy(s.bytesOfStable(offset, uint64(len(data))), data) }
}

// bytesOfArg and bytesOfStable panic beyond the end, where a replica traps.
func (s *fakeSystem) bytesOfArg(offset, size uint32) []byte {
	return slices.Clip(s.arg)[offset : offset+size]
}

func (s *fakeSystem) bytesOfStable(offset, size uint64) []byte {
	return slices.Clip(s.stable)[offset : offset+size]
}

func (s *fakeSystem) growStable(pages uint64) int64 {
	before := stablePages()
	if before+pages > s.maxStablePages {
		return -1
	}
	s.stable = append(s.stable, make([]byte, pages*pageSize)...)
	return int64(before)
}

// fakeRuntime is a runtimeInternals whose goroutines, timers and collector are only data.
type fakeRuntime struct {
	system *fakeSystem

	waiting []goroutine
	timers  []uintptr
	origin  int64
	stack   uintptr

	counters        pacer
	work            int // the assists that the running cycle still needs
	cycles, assists int
	assistFuel      uint64
}

// longCycle is more work than any test does.
const longCycle = 1 << 20

// Object finds no objects, so the states of these tests must not hold closures.
func (*fakeRuntime) Object(unsafe.Pointer) (unsafe.Pointer, uintptr) { return nil, 0 }
func (*fakeRuntime) Pointers(unsafe.Pointer, uintptr) []uintptr      { return nil }
func (*fakeRuntime) pointerTypes(string) []reflect.Type              { return nil }

func (f *fakeRuntime) goroutines() []goroutine { return slices.Clone(f.waiting) }
func (f *fakeRuntime) afterFuncs() []uintptr   { return slices.Clone(f.timers) }
func (f *fakeRuntime) monotonicOrigin() *int64 { return &f.origin }
func (f *fakeRuntime) stackSize() uintptr      { return f.stack }
func (f *fakeRuntime) pacer() *pacer           { return &f.counters }
func (f *fakeRuntime) marking() bool           { return f.work > 0 }

func (f *fakeRuntime) markGoroutines() {
	for i := range f.waiting {
		f.waiting[i].marked = true
	}
}

func (f *fakeRuntime) startCycle() {
	f.cycles++
	f.work = longCycle
}

func (f *fakeRuntime) assist() {
	f.assists++
	f.work--
	f.system.fuel += f.assistFuel
}
