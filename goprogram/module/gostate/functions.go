package gostate

import (
	"bytes"
	"path"
	"sort"
	"time"
)

// This file reads function values and timers. A function is shown and compared by its name, which comes from the
// runtime's function table.

// The positions of fields in a runtime.moduledata, in words: funcnametab, pclntable, ftab and minpc. The first three
// are slices.
const (
	moduleNames, moduleFuncs, moduleFuncIndex = 1, 13, 16
	moduleFirstPC                             = 20
)

// pcShift is the position of a function's number in a code address of Go's WebAssembly.
const pcShift = 16

// functionName returns the name of the function that begins at a code address, or "" if none does.
func (r *runtimeReader) functionName(pc uint64) string {
	if name, known := r.functions[pc]; known {
		return name
	}

	// An entry of the index has the function's offset in the code, and the offset of its runtime._func. The last entry
	// marks the end.
	const entryBytes, nameOffset = 8, 4
	moduleWord := func(i uint64) uint64 { return r.mem.word(r.sections.module + i*wordSize) }
	index, count := moduleWord(moduleFuncIndex), moduleWord(moduleFuncIndex+1)
	r.mem.check(index, count, entryBytes)
	offsetOf := func(i int) uint64 { return r.mem.uint(index+uint64(i)*entryBytes, 4) - r.mem.uint(index, 4) }

	// In newer versions of Go the index counts functions, and in older versions code addresses. The second entry shows
	// which.
	offset := pc - moduleWord(moduleFirstPC)
	if offsetOf(1) < 1<<pcShift {
		offset >>= pcShift
	}
	i := sort.Search(int(count)-1, func(i int) bool { return offsetOf(i) >= offset })
	if i >= int(count)-1 || offsetOf(i) != offset || pc%(1<<pcShift) != 0 {
		return ""
	}

	function := moduleWord(moduleFuncs) + r.mem.uint(index+uint64(i)*entryBytes+4, 4)
	at := moduleWord(moduleNames) + r.mem.uint(function+nameOffset, 4)
	r.mem.check(at, 1, 1)
	name, _, _ := bytes.Cut(r.mem.bytes(at, min(maxNameBytes, r.mem.size()-at)), []byte{0})
	r.functions[pc] = printable(path.Base(string(name)))
	return r.functions[pc]
}

// funcView returns the view of a function value: its name.
func (r *runtimeReader) funcView(v value) view {
	closure := r.mem.word(v.at)
	if closure == 0 {
		return leaf("nil")
	}
	name := r.functionName(r.mem.word(closure))
	if name == "" {
		fail("no function at %#x", closure)
	}

	return view{form: leafForm, text: "<func " + name + ">", closure: closure}
}

// timerView returns the view of a time.Timer or time.Ticker. In the memory, the runtime's timer follows that struct.
func (r *runtimeReader) timerView(v value) view {
	// The runtime's fields when, period and f are neighbours, at an offset that depends on the version of Go. So this
	// looks for f, which is one of two known functions. The struct's second word is 0 if the timer was never set up.
	const firstOffset, lastOffset = 48, 64
	for f := v.at + firstOffset; f <= v.at+lastOffset && r.mem.uint(v.at+wordSize, 1) != 0; f += wordSize {
		closure := r.mem.word(f)
		if closure == 0 || closure >= r.sections.staticEnd {
			continue
		}
		if name := r.functionName(r.mem.word(closure)); name != "time.sendTime" && name != "time.goFunc" {
			continue
		}

		switch when, period := r.mem.word(f-2*wordSize), time.Duration(r.mem.word(f-wordSize)); {
		case when == 0:
			return leaf("<" + v.t.name + ", stopped>")
		case period > 0:
			return leaf("<" + v.t.name + ", every " + period.String() + ">")
		}
		return opaqueLeaf(v.t.name+", pending", "the deadline of its timer")
	}

	if r.mem.uint(v.at+wordSize, 1) == 0 { // the zero value
		return leaf("<" + v.t.name + ">")
	}
	return opaqueLeaf(v.t.name, "the state of its timer")
}

// functionAt returns the name of the function value at an address, or "" if there is none.
func (r *runtimeReader) functionAt(at uint64) string {
	if !r.sections.isStatic(at) && !(r.isInHeap(at) && r.objectSize(at) > 0) {
		return ""
	}
	return r.functionName(r.mem.word(at))
}
