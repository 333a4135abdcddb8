//go:build wasip1

package twin

import (
	"runtime"
	"strconv"
	"unsafe"
)

//go:wasmimport ic0 msg_caller_size
func callerSize() uint32

//go:wasmimport ic0 msg_caller_copy
func callerCopy(to unsafe.Pointer, offset, size uint32)

//go:wasmimport ic0 env_var_name_exists
func variableExists(name string) uint32

//go:wasmimport ic0 env_var_value_copy
func variableCopy(name string, to unsafe.Pointer, offset, size uint32)

//go:wasmimport ic0 debug_print
func debugPrint(text unsafe.Pointer, size uint32)

// installation has what the module was installed with.
var installation struct {
	known, on bool
	settings  Settings
}

// message has what the hooks remember of the running message.
var message struct {
	serial uint16
	// largest has, for each source, one more than the largest Read.Size that was reported.
	largest [Sources]int
	// draws counts the reads of each source.
	draws [Sources]uint64
	// shuffled counts the entries of the ranges that were shuffled.
	shuffled uint64
	// reported is a cache of the sites that were reported, each with its size.
	reported [256]uint32
}

// Buffers, since allocating would move the program's own objects.
var (
	encoded [2 * settingsBytes]byte
	line    [4096]byte
	stack   [48]uintptr
)

// active reports whether the hooks have anything to do.
func active() bool {
	if !installation.known {
		readInstallation()
	}
	return installation.on
}

func readInstallation() {
	installation.known = true
	if variableExists(Variable) == 0 {
		return
	}

	variableCopy(Variable, unsafe.Pointer(&encoded), 0, uint32(len(encoded)))
	digit := func(c byte) byte { return c&15 + c>>6*9 }
	for i := range settingsBytes {
		encoded[i] = digit(encoded[2*i])<<4 | digit(encoded[2*i+1])
	}
	installation.settings, installation.on = DecodeSettings(encoded[:settingsBytes])
}

// current returns the settings of the running message.
func current() Settings {
	s := installation.settings
	if s.Mode&Sizes == 0 && callerSize() == settingsBytes {
		callerCopy(unsafe.Pointer(&encoded), 0, settingsBytes)
		if own, ok := DecodeSettings(encoded[:settingsBytes]); ok {
			s = own
		}
	}

	if s.Serial != message.serial {
		message.serial = s.Serial
		message.shuffled = 0
		clear(message.largest[:])
		clear(message.draws[:])
		clear(message.reported[:])
	}
	return s
}

// observe reports a read of a source to the host. It returns the settings, and whether this read is to be varied. Only
// a hook may call it, and only if active.
//
//go:noinline
func observe(source Source, size int) (s Settings, varied bool) {
	s = current()
	message.draws[source]++
	r := Read{Source: source, Size: size}

	switch {
	case s.Mode&Sizes != 0 && source != MapOrder:
	case s.Mode&(Trace|Sizes) != 0 || s.Only != 0:
		r.Site = site(s.Mode)
		key := r.Site + uint32(size)
		if slot := &message.reported[key%uint32(len(message.reported))]; *slot != key {
			*slot = key
			report(&r, s.Mode&Trace != 0)
		}
	case size >= message.largest[source]:
		message.largest[source] = size + 1
		report(&r, false)
	}
	return s, s.Source == source && (s.Only == 0 || s.Only == r.Site)
}

// ownFrames are those of runtime.Callers, its caller in this file, observe and the hook.
const ownFrames = 4

// site returns a hash of the innermost calls, which is not 0. A search pays for each frame, and needs only the loop.
// Reads that differ only in outer calls have the same site, so they are reported once and varied together.
//
//go:noinline
func site(mode Mode) uint32 {
	depth := 12
	if mode&Sizes != 0 {
		depth = 5
	}

	var hash uint64
	for _, pc := range stack[:runtime.Callers(ownFrames, stack[:depth])] {
		hash = mix(hash, uint64(pc))
	}
	return uint32(hash) | 1
}

//go:noinline
func report(r *Read, withStack bool) {
	if withStack {
		frames := runtime.CallersFrames(stack[:runtime.Callers(ownFrames, stack[:])])
		for more := true; more; {
			var f runtime.Frame
			f, more = frames.Next()
			r.Stack = append(r.Stack, f.File+":"+strconv.Itoa(f.Line))
		}
	}
	text := r.Append(line[:0])
	debugPrint(unsafe.Pointer(unsafe.SliceData(text)), uint32(len(text)))
}

// mix returns a hash of two numbers: the finalizer of SplitMix64.
func mix(x, y uint64) uint64 {
	x += (y + 1) * 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
