package twin

import (
	"encoding/hex"
	"reflect"
	"time"
	"unsafe"
)

// This file stands in for the host's system calls and for the standard library. See TestGuestCode.

// fake has the environment of the module under test.
var fake environment

type environment struct {
	variable string // "" if it is not set
	caller   []byte
	reads    []Read

	// draws counts the calls of the library's random number generators, and queue has the runnable goroutines.
	draws uint64
	queue []uintptr
	// cases has those of the running select, and ready says which of them can proceed.
	cases []selectCase
	ready []bool
}

// start begins a module that was installed without Variable.
func start() {
	fake = environment{}
	reflect.ValueOf(&installation).Elem().SetZero()
	reflect.ValueOf(&message).Elem().SetZero()
	reflect.ValueOf(&iteration).Elem().SetZero()
	inCrypto = false
	kept = keptReply{}
	ticks = 0
}

// install begins a module with the given settings.
func install(s Settings) {
	start()
	fake.variable = hex.EncodeToString(s.Encode())
}

func callerSize() uint32 { return uint32(len(fake.caller)) }

func callerCopy(to unsafe.Pointer, offset, size uint32) {
	copy(unsafe.Slice((*byte)(to), size), fake.caller[offset:offset+size])
}

func variableExists(name string) uint32 {
	if name == Variable && fake.variable != "" {
		return 1
	}
	return 0
}

func variableCopy(_ string, to unsafe.Pointer, offset, size uint32) {
	copy(unsafe.Slice((*byte)(to), size), fake.variable[offset:offset+size])
}

func debugPrint(text unsafe.Pointer, size uint32) {
	line := string(unsafe.Slice((*byte)(text), size))
	r, ok := ParseRead(line)
	if !ok {
		panic("the host cannot parse " + line)
	}
	fake.reads = append(fake.reads, r)
}

// originalRand returns 1, 2, 3 and so on.
func originalRand() uint64 {
	fake.draws++
	return fake.draws
}

func originalMapRand() uint64 { return 0 }

func originalCrypto(b []byte) {
	hookWhen(time.Minute) // as the first read of crypto/rand does
	for i := range b {
		b[i] = byte(originalRand())
	}
}

// The clocks stand still.
const fakeSeconds, fakeMonotonic = 1000, 5

func originalNow() (sec int64, nsec int32, mono int64) { return fakeSeconds, 0, fakeMonotonic }
func originalNano() int64                              { return fakeMonotonic }
func originalWhen(d time.Duration) int64               { return fakeMonotonic + int64(d) }

func originalZone(*time.Location, int64) (name string, offset int, start, end int64, isDST bool) {
	return "UTC", 0, 0, 0, false
}

func originalGo(start func()) { start() }

func originalNextGoroutine(uintptr) (goroutine uintptr, inheritTime bool) {
	if len(fake.queue) > 0 {
		goroutine, fake.queue = fake.queue[0], fake.queue[1:]
	}
	return goroutine, false
}

func runqput(_, goroutine uintptr, _ bool) { fake.queue = append(fake.queue, goroutine) }

// originalSelect takes the first ready one of the cases that it is given, or returns -1.
func originalSelect(cases *selectCase, _, _ unsafe.Pointer, sends, receives int, _ bool) (int, bool) {
	first := 0
	for &fake.cases[first] != cases {
		first++
	}
	for i := range sends + receives {
		if fake.ready[first+i] {
			return i, i >= sends
		}
	}
	return -1, false
}

// originalSyncRange yields the keys from 0 to 9.
func originalSyncRange(_, _ unsafe.Pointer, yield func(key, value any) bool) {
	for i := 0; i < 10 && yield(i, nil); i++ {
	}
}

// Maps are real ones. Their layout is the same on all 64-bit targets.

// realIterator is a maps.Iter.
type realIterator struct {
	key, elem              *int
	_, _                   unsafe.Pointer
	entryOffset, dirOffset uint64
	_                      [3]uint64
	_, _                   unsafe.Pointer
	_                      uint64
}

//go:linkname initIterator internal/runtime/maps.(*Iter).Init
func initIterator(it *realIterator, mapType unsafe.Pointer, m *mapHeader)

//go:linkname advance internal/runtime/maps.(*Iter).Next
func advance(it *realIterator)

// originalRange takes its offsets from the hook, as the redirected function does.
func originalRange(iterator, mapType unsafe.Pointer, m *mapHeader) {
	it := (*realIterator)(iterator)
	initIterator(it, mapType, m)
	it.entryOffset, it.dirOffset = hookMapRand(), hookMapRand()
}

// hooked is a range over m that begins in hookRange.
func hooked(m map[int]int) func(yield func(key, value int) bool) {
	return func(yield func(key, value int) bool) {
		var boxed any = m
		words := (*[2]unsafe.Pointer)(unsafe.Pointer(&boxed))

		it := new(realIterator)
		hookRange(unsafe.Pointer(it), words[0], (*mapHeader)(words[1]))
		for advance(it); it.key != nil && yield(*it.key, *it.elem); advance(it) {
		}
	}
}
