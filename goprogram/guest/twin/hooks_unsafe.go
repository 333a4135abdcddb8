//go:build wasip1

package twin

import (
	"runtime"
	"slices"
	"strings"
	"time"
	"unsafe"
)

// The builder redirects calls of the standard library to the functions hookX, and their calls of originalX to the
// library (redirect.go in package gobuild). So each pair has the signature of the function that it stands for.

// hooks keeps the linker from dropping them.
var hooks []any

// variables lets package gostate find the package variables. It recognizes the type of the value.
var variables any

// Link must be called by the main package, with a pointer to the list of package variables.
func Link(list any) {
	variables = list
	keptAnchor = &kept
	hooks = []any{hookRange, hookMapRand, hookSyncRange, hookSelect, hookRandom, hookRand, hookCrypto, hookNow,
		hookNano, hookWhen, hookZone, hookGo, hookNextGoroutine}
}

const notRedirected = "package twin: the module's calls were not redirected"

//go:noinline
func originalRange(iterator, mapType unsafe.Pointer, m *mapHeader) { panic(notRedirected) }

//go:noinline
func originalMapRand() uint64 { panic(notRedirected) }

//go:noinline
func originalSyncRange(trie, dictionary unsafe.Pointer, yield func(key, value any) bool) {
	panic(notRedirected)
}

//go:noinline
func originalSelect(cases *selectCase, order, pcs unsafe.Pointer, sends, receives int, block bool) (int, bool) {
	panic(notRedirected)
}

//go:noinline
func originalRand() uint64 { panic(notRedirected) }

//go:noinline
func originalCrypto(b []byte) { panic(notRedirected) }

//go:noinline
func originalNow() (sec int64, nsec int32, mono int64) { panic(notRedirected) }

//go:noinline
func originalNano() int64 { panic(notRedirected) }

//go:noinline
func originalWhen(d time.Duration) int64 { panic(notRedirected) }

//go:noinline
func originalZone(l *time.Location, sec int64) (name string, offset int, start, end int64, isDST bool) {
	panic(notRedirected)
}

//go:noinline
func originalGo(start func()) { panic(notRedirected) }

//go:noinline
func originalNextGoroutine(processor uintptr) (goroutine uintptr, inheritTime bool) {
	panic(notRedirected)
}

//go:linkname runqput runtime.runqput
func runqput(processor, goroutine uintptr, next bool)

// mapHeader is the beginning of a maps.Map. A small map has no directory, and points to its only group.
type mapHeader struct {
	used            uint64
	seed            uintptr
	directory       unsafe.Pointer
	directoryLength int
}

// slotOf returns the slot of the n-th entry of a small map. The highest bit marks a slot without an entry.
func (m *mapHeader) slotOf(n uint64) uint64 {
	for slot, control := range (*groupControls)(m.directory) {
		if control&emptySlot != 0 {
			continue
		}
		if n == 0 {
			return uint64(slot)
		}
		n--
	}
	return 0
}

// iteration is what hookMapRand returns while hookRange has set forced.
var iteration struct {
	forced bool
	offset uint64
}

// hookRange begins a range over a map, also for the packages maps and reflect.
func hookRange(iterator, mapType unsafe.Pointer, m *mapHeader) {
	if m == nil || m.used < 2 || !active() {
		originalRange(iterator, mapType, m)
		return
	}

	// A map that was large once keeps its directory.
	size, small := SmallMap+1, m.directoryLength == 0
	if small {
		size = int(m.used)
	}

	s, varied := observe(MapOrder, size)
	if varied {
		iteration.forced = true
		iteration.offset = mix(mix(uint64(s.Variant), uint64(s.Serial)), message.draws[MapOrder])
		if small && s.Variant < SmallMap {
			iteration.offset = m.slotOf(uint64(s.Variant) % m.used)
		} else if small {
			iteration.offset = m.slotOf(iteration.offset % m.used)
		}
	}
	originalRange(iterator, mapType, m)
	iteration.forced = false

	if varied && !small && shuffles(s.Variant) {
		shuffleRange((*mapIterator)(iterator), (*mapDescriptor)(mapType), m, s.Variant)
	}
}

// hookMapRand returns the place at which a range begins.
func hookMapRand() uint64 {
	x := originalMapRand()
	if iteration.forced {
		return iteration.offset
	}
	return x
}

// hookSyncRange ranges over a sync.Map. Its order follows from a seed that is long drawn, so a varied range collects
// the entries first. Range allows that: it promises no consistent view.
func hookSyncRange(trie, dictionary unsafe.Pointer, yield func(key, value any) bool) {
	if !active() {
		originalSyncRange(trie, dictionary, yield)
		return
	}
	s, varied := observe(MapOrder, SmallMap+1)
	if !varied {
		originalSyncRange(trie, dictionary, yield)
		return
	}

	var entries [][2]any
	originalSyncRange(trie, dictionary, func(key, value any) bool {
		entries = append(entries, [2]any{key, value})
		return true
	})
	if s.Variant >= SmallMap && shuffles(s.Variant) {
		shuffle(entries, uint64(s.Variant))
	} else if s.Variant >= SmallMap {
		slices.Reverse(entries)
	}
	for i := range entries {
		if e := entries[(i+int(s.Variant))%len(entries)]; !yield(e[0], e[1]) {
			return
		}
	}
}

// selectCase is a runtime.scase. Those that send come first.
type selectCase struct{ _, _ unsafe.Pointer }

// hookSelect runs a select. A varied one first tries one of its cases alone, and so takes that one if it is ready.
func hookSelect(cases *selectCase, order, pcs unsafe.Pointer, sends, receives int, block bool) (int, bool) {
	if !active() || sends+receives == 0 {
		return originalSelect(cases, order, pcs, sends, receives, block)
	}

	if s, varied := observe(Select, 0); varied {
		first, isSend := int(s.Variant)%(sends+receives), 0
		if first < sends {
			isSend = 1
		}
		alone := &unsafe.Slice(cases, sends+receives)[first]
		if chosen, received := originalSelect(alone, order, pcs, isSend, 1-isSend, false); chosen == 0 {
			return first, received
		}
	}
	return originalSelect(cases, order, pcs, sends, receives, block)
}

// hookGo reports a go statement. It is the call of systemstack in runtime.newproc, which has noted the statement's
// address by then. The runtime's first goroutines start before stacks can be read, and before any other hook.
func hookGo(start func()) {
	if installation.on {
		observe(Goroutines, 0)
	}
	originalGo(start)
}

// hookNextGoroutine takes a goroutine from the run queue. A varied one is not always the first. It runs in the
// scheduler, and so must neither allocate nor read stacks.
func hookNextGoroutine(processor uintptr) (goroutine uintptr, inheritTime bool) {
	goroutine, inheritTime = originalNextGoroutine(processor)
	if goroutine == 0 || !installation.on {
		return goroutine, inheritTime
	}
	s := current()
	if s.Source != Goroutines {
		return goroutine, inheritTime
	}

	// There are too many orders to try them all. Passing over up to seven goroutines samples some, and may miss the one
	// that matters.
	passed := uint64(1)
	if message.draws[Goroutines]++; s.Variant > 0 {
		passed = mix(message.draws[Goroutines], uint64(s.Variant)) % 8
	}
	for range passed {
		next, _ := originalNextGoroutine(processor)
		if next == 0 {
			break
		}
		runqput(processor, goroutine, false)
		goroutine = next
	}
	return goroutine, inheritTime
}

// vary returns the random number that a read of source gets in place of x.
func vary(x uint64, source Source, s Settings, varied bool) uint64 {
	switch {
	case s.Mode&Pinned != 0:
		return mix(mix(uint64(source), uint64(s.Serial)), message.draws[source])
	case varied && source == Random && s.Variant == 0: // it flips every coin
		return ^x
	case varied:
		return mix(x, uint64(s.Variant))
	}
	return x
}

// hookRandom is runtime.rand for the packages math/rand and math/rand/v2.
func hookRandom() uint64 {
	x := originalRand()
	if !active() {
		return x
	}
	s, varied := observe(Random, 0)
	return vary(x, Random, s, varied)
}

// hookRand is runtime.rand for all other packages. Its caller may be inlined anywhere, so only the stack tells.
// Callers outside the packages below are neither varied nor reported, which errs towards missing a source.
func hookRand() uint64 {
	x := originalRand()
	if !active() || installation.settings.Mode&Sizes != 0 {
		return x
	}

	runtime.Callers(2, stack[:1])
	var source Source
	switch caller := runtime.FuncForPC(stack[0] - 1).Name(); {
	case strings.HasPrefix(caller, "hash/maphash."):
		source = HashSeed
	case strings.HasPrefix(caller, "math/rand.") || strings.HasPrefix(caller, "math/rand/v2."):
		source = Random
	default: // such as the seed of a map on the stack
		return x
	}
	s, varied := observe(source, 0)
	return vary(x, source, s, varied)
}

// inCrypto is set while crypto/rand reads. Its first read starts and stops a timer, which is not the program's.
var inCrypto bool

// hookCrypto fills b for package crypto/rand.
func hookCrypto(b []byte) {
	inCrypto = true
	originalCrypto(b)
	inCrypto = false
	if !active() {
		return
	}

	s, varied := observe(Random, 0)
	for i := range b {
		message.draws[Random]++
		if varied && s.Variant > 0 {
			b[i] ^= byte(mix(message.draws[Random], uint64(s.Variant)))
		} else {
			b[i] = byte(vary(uint64(b[i]), Random, s, varied))
		}
	}
}

// ticks is the time that reads of the clock have taken, in nanoseconds.
var ticks int64

// drift returns what a varied read adds to both clocks.
func drift(s Settings) int64 {
	ticks += int64(s.Variant) * int64(s.Variant) * int64(time.Millisecond)
	return s.Drift + ticks
}

func hookNow() (sec int64, nsec int32, mono int64) {
	sec, nsec, mono = originalNow()
	if !active() {
		return sec, nsec, mono
	}
	s, varied := observe(Clock, 0)
	if !varied && s.Source != Timer {
		return sec, nsec, mono
	}

	ahead := drift(s)
	wall := time.Unix(sec, int64(nsec)).Add(time.Duration(s.Skew)).Add(time.Duration(ahead))
	return wall.Unix(), int32(wall.Nanosecond()), mono + ahead
}

func hookNano() int64 {
	mono := originalNano()
	if !active() {
		return mono
	}
	if s, varied := observe(Clock, 0); varied || s.Source == Timer {
		mono += drift(s)
	}
	return mono
}

// hookWhen reports that a timer is set.
func hookWhen(d time.Duration) int64 {
	if active() && !inCrypto {
		observe(Timer, 0)
	}
	return originalWhen(d)
}

// hookZone looks up the offset of a location. In a module, the local one is UTC and has no cache, so each use comes
// here. If the program has set time.Local to a zone with another name, all replicas have that zone, so it is not
// varied.
func hookZone(l *time.Location, sec int64) (name string, offset int, start, end int64, isDST bool) {
	name, offset, start, end, isDST = originalZone(l, sec)
	if !active() || l != time.Local || l.String() != "Local" {
		return name, offset, start, end, isDST
	}

	s, varied := observe(Zone, 0)
	local := s.Mode.LocalOffset()
	if varied {
		local = ZoneOffset(s.Variant)
	}
	if local != 0 {
		name, offset = "LOC", int(local.Seconds())
	}
	return name, offset, start, end, isDST
}
