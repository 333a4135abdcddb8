package gostate

import (
	"bytes"
	"path"
	"sort"
	"time"
)

// The words of a runtime.moduledata that lead to the functions' names. Each table is a slice.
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

	// An entry of the index has the function's offset in the code, and that of its runtime._func. The last entry marks
	// the end.
	const entryBytes, nameOffset = 8, 4
	moduleWord := func(i uint64) uint64 { return r.mem.word(r.sections.module + i*wordSize) }
	index, count := moduleWord(moduleFuncIndex), moduleWord(moduleFuncIndex+1)
	r.mem.check(index, count, entryBytes)
	offsetOf := func(i int) uint64 { return r.mem.uint(index+uint64(i)*entryBytes, 4) - r.mem.uint(index, 4) }

	// Newer versions of Go count functions, and older ones code addresses.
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

// function returns the view of a function value: its name.
func (r *runtimeReader) function(v value) view {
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

// timer returns the view of a time.Timer or time.Ticker. The runtime's timer follows the struct.
func (r *runtimeReader) timer(v value) view {
	// The fields when, period and f are neighbours. Their offset depends on the version of Go.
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
