package gostate

import (
	"bytes"
	"encoding/binary"
)

// sections has the addresses of the parts of a program's static data. They are the same in all instances of a module.
type sections struct {
	// module is the address of the runtime's moduledata, from which the other addresses are read.
	module uint64
	// typesBase is where the type descriptors begin. A descriptor refers to names by offsets from typesBase.
	typesBase uint64
	// readOnly is where constants and the dictionaries of generic functions begin.
	readOnly uint64
	// staticEnd is where the variables of packages end. The heap follows.
	staticEnd uint64
}

// isStatic reports whether an address is aligned, and lies among the program's constants, types or package variables.
func (s *sections) isStatic(at uint64) bool {
	return at >= min(s.readOnly, s.typesBase) && at < s.staticEnd && at%wordSize == 0
}

// runtimeReader reads the tables of the Go runtime: its moduledata, its functions (functions.go) and the spans of its
// heap (heap.go). They describe the objects that have no type descriptor, such as closures.
type runtimeReader struct {
	mem      *reader
	sections *sections

	// functions caches the names of functions by their code addresses. Reopened states share it.
	functions map[uint64]string
	// spans has the heap's spans of small objects, sorted by address. It is nil until it is needed.
	spans []heapSpan
	// spanList is the address of the runtime's list of all spans. It is set together with spans.
	spanList uint64
	// spanCount is the length of the runtime's list of all spans.
	spanCount uint64
}

// variablesStart returns the address of the first zero-initialized variable of a package. The last ends at staticEnd.
func (r *runtimeReader) variablesStart() uint64 {
	return r.mem.word(r.sections.module + moduleVariables*wordSize)
}

func (r *runtimeReader) isInHeap(at uint64) bool {
	return at >= r.sections.staticEnd && at < r.mem.size()
}

// findModuleData returns the address of the runtime's moduledata. It finds the header of the function table by its
// magic number, and then the moduledata by its first two words: the addresses of that header and of the functions'
// names.
func (r *runtimeReader) findModuleData() uint64 {
	const (
		// magic is an abi.PCLnTabMagic, padding, and the sizes of opcodes and pointers.
		magic       = "\xf1\xff\xff\xff\x00\x00\x01\x08"
		namesOffset = 32
	)

	// A library's constant may equal the magic and come first, so each occurrence is tried.
	for header := r.mem.search(0, []byte(magic)); header != 0; header = r.mem.search(header+wordSize, []byte(magic)) {
		start := binary.LittleEndian.AppendUint64(nil, header)
		start = binary.LittleEndian.AppendUint64(start, header+r.mem.word(header+namesOffset))
		if module := r.mem.search(header, start); module != 0 {
			return module
		}
	}
	fail("the memory has no tables of the Go runtime")
	return 0
}

// staticBytes bounds the search for the runtime's tables, which precede the heap.
const staticBytes = 256 << 20

// search returns the first aligned address from the given one at which the memory holds pattern, or 0.
func (r *reader) search(from uint64, pattern []byte) uint64 {
	end := min(r.size(), staticBytes)
	for at := from; at+uint64(len(pattern)) <= end; {
		rest := r.restOfPage(at)
		i := bytes.Index(rest, pattern[:wordSize]) // an aligned word lies within one page
		if i < 0 {
			at += uint64(len(rest))
			continue
		}

		at += uint64(i)
		fits := at%wordSize == 0 && at+uint64(len(pattern)) <= end
		if fits && bytes.Equal(r.bytes(at, uint64(len(pattern))), pattern) {
			return at
		}
		at++
	}
	return 0
}
