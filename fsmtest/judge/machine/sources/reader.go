package sources

import (
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// reader describes the frames from a read of a source to the user's line.
type reader struct {
	// id is a hash of the frames that is the same in each process. Each id has its own sequence of values, so a library
	// that initializes itself in its first call shifts no later ones.
	id uint64
	// site is zero if the read is never varied.
	site protocol.Site
	// isReal is set if the read gets the real clock and real random numbers.
	isReal bool
	// isComplete is false if the frames have ended before one of the user's or Lockstep's.
	isComplete bool
}

// readers maps a hash of a kind of read and of program counters to their *reader.
var readers sync.Map

// findReader returns the reader of the stack that has called the hook.
func findReader(kind int) *reader {
	// The cost of a read is that of unwinding its stack, and the user's line usually is near.
	var buffer [16]uintptr
	for pcs := buffer[:]; ; pcs = make([]uintptr, 4*len(pcs)) {
		n := runtime.Callers(3, pcs) // without Callers, findReader and read
		key := uint64(kind)
		for _, pc := range pcs[:n] {
			key = mix(key, uint64(pc))
		}

		cached, ok := readers.Load(key)
		if !ok {
			cached = newReader(kind, framesOf(slices.Clone(pcs[:n]))) // the copy keeps buffer on the stack
			readers.Store(key, cached)
		}
		if r := cached.(*reader); r.isComplete || n < len(pcs) {
			return r
		}
	}
}

// newReader classifies a read by its frames, the innermost first.
func newReader(kind int, frames []runtime.Frame) *reader {
	end := slices.IndexFunc(frames, func(f runtime.Frame) bool { return isLockstep(f) || userLine(f) != "" })
	if end < 0 || isLockstep(frames[end]) {
		// An image reads a database too, and so do the goroutines of its backups.
		isShared := slices.ContainsFunc(frames, func(f runtime.Frame) bool {
			return sharesClock(kind, library.Of(packageOf(f.Function)))
		})
		return &reader{isReal: !isShared, isComplete: end >= 0}
	}

	r := &reader{id: hashOf(userLine(frames[end])), isComplete: true}
	site := protocol.Site{Line: userLine(frames[end])}
	isVaried := true
	for _, f := range frames[:end] {
		r.id = mix(r.id, hashOf(f.Function)+uint64(f.Line))

		pkg := packageOf(f.Function)
		if pkg != "runtime" && !strings.HasPrefix(pkg, "internal/") {
			site.Via = f.Function
		}

		// These libraries read the sources for themselves. One that passes a value on to the machine is missed, unless
		// the value is real and so differs between two originals.
		switch l := library.Of(pkg); {
		case sharesClock(kind, l):
		case l.Is(library.Database, library.Network, library.Raft):
			isVaried = false
			r.isReal = kind != readUnvaried // they have deadlines, and share files and peers with other processes
		case l.Is(library.Logger, library.Metrics, library.Tracer):
			isVaried = false
		}
	}

	if site.Source = sourceOf(kind, site.Via); isVaried && site.Source != 0 {
		r.site = site
	}
	return r
}

// sharesClock reports whether a read in a library gets the machine's clock although it is a database. Badger stores the
// end of a time to live, which the machine may have computed from its own clock, and hides expired keys from an image.
func sharesClock(kind int, l library.Library) bool {
	return kind == readClock && l.Store == library.Badger
}

// sourceOf returns the source that varies a read through the function via, or 0.
func sourceOf(kind int, via string) protocol.Source {
	switch kind {
	case readClock:
		return protocol.Clock
	case readRandom:
		return protocol.Random
	case readOrder:
		return protocol.MapOrder
	case readSeed:
		// A library's seed is left alone, which errs towards a pass. Most are of caches that only the first machine of
		// a process would initialize, or of tables whose buckets package image would take for data.
		switch packageOf(via) {
		case "sync": // Range calls no hook, so the order varies with the seed, which the map's first use chooses
			return protocol.MapOrder
		case "hash/maphash":
			return protocol.Random
		}
	}
	return 0
}

// packageOf returns the import path in the name of a function, in which the dots of the last element are escaped.
func packageOf(function string) string {
	last := strings.LastIndexByte(function, '/') + 1
	name, _, _ := strings.Cut(function[last:], ".")
	return function[:last] + strings.ReplaceAll(name, "%2e", ".")
}

func hashOf(text string) (sum uint64) {
	for _, b := range []byte(text) {
		sum = mix(sum, uint64(b))
	}
	return sum
}
