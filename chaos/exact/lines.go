//go:build linux && amd64

package exact

import (
	"path"
	"slices"
	"strings"
)

// line describes the address at which the machine code of a source line begins. Lines of inlined functions count
// separately.
type line struct {
	// at is the address of the line's first instruction.
	at uint64
	// key identifies the line in a way that most edits of the source preserve, so that a seed keeps its breakpoints.
	key uint64
	// code is the original byte at that address.
	code byte
	// syncs is set if this line or the one before it has a synchronisation operation, or if it is the first line of a
	// function literal.
	syncs bool
	// head is set if the line starts in the first bytes of its function, which a mocking library may overwrite with a
	// jump.
	head bool
}

// syncPrefixes are the name prefixes of the functions through which goroutines interact.
var syncPrefixes = []string{"runtime.chan", "runtime.closechan", "runtime.select", "runtime.newproc", "sync.",
	"sync/atomic.", "context.", "time.After", "time.New", "time.Sleep", "time.(*Timer)", "time.(*Ticker)"}

// printPrefixes are the name prefixes of the functions that print debugging output. Lines that only call these get no
// breakpoint.
var printPrefixes = []string{"testing.(*common).Log", "fmt.Print", "fmt.Fprint", "log.Print", "log.(*Logger).output",
	"runtime.print"}

// effect is a bit set that says what a piece of code does: synchronise with other goroutines, print, or grow the stack.
type effect uint8

const (
	synchronises effect = 1 << iota
	prints
	growsStack
)

// lines returns the lines of a function that can get a breakpoint, which excludes those that only print or grow the
// stack. A line's key is derived from the function's name, the number of synchronising lines before it, and its
// distance from the last of them. Adding a print statement therefore changes no key, and a failing seed still fails.
func (f function) lines() []line {
	const head = 16 // size of a function's head, in bytes; see line.head
	code, ranges := f.code(), slices.Collect(f.pcValues(linesWord))
	if code == nil {
		return nil
	}

	// A line can have several ranges of code. If one of them only prints, the others probably prepare its arguments.
	var printing []int
	effects := make([]effect, len(ranges))
	for i, s := range ranges {
		effects[i] = f.table.effectOf(code[s.from-f.entry:s.to-f.entry], s.from)
		if effects[i] == prints {
			printing = append(printing, s.value)
		}
	}

	// The start of a function literal counts as following a synchronisation; see line.syncs.
	var lines []line
	name := f.name()
	key, distance, afterSync := hashOf(name), uint64(0), strings.Contains(name, ".func")
	for i, s := range ranges {
		syncs := effects[i]&synchronises != 0
		if effects[i] == growsStack || (!syncs && i > 0 && slices.Contains(printing, s.value)) {
			continue
		}

		if i == 0 {
			s.from = afterStackCheck(code[:s.to-f.entry], f.entry)
		}
		distance++
		if syncs {
			key, distance = mix(key+gamma), 0
		}
		if first := code[s.from-f.entry]; first != int3 {
			lines = append(lines, line{at: s.from, key: key + distance, code: first, syncs: syncs || afterSync,
				head: i == 0 || s.from < f.entry+head})
		}
		afterSync = syncs
	}
	return lines
}

// afterStackCheck returns the address of the instruction at which a function pushes the frame pointer, or its entry if
// there is none. The stack check before that instruction runs again after the stack has grown, so a breakpoint must not
// be there.
func afterStackCheck(code []byte, entry uint64) uint64 {
	const pushFramePointer = 0x55
	for in := range instructions(code, entry) {
		if in.opcode == pushFramePointer {
			return in.at
		}
	}
	return entry
}

// effectOf returns the effects of the instructions in code, judging by their atomic operations and the functions that
// they call. at is the address of code[0].
func (fs *functions) effectOf(code []byte, at uint64) (e effect) {
	for in := range instructions(code, at) {
		switch {
		case in.atomic():
			e |= synchronises
		case in.opcode == opCall:
			e |= fs.effectOfCall(in.target())
		}
	}
	return e
}

// effectOfCall returns the effect of calling the function at entry, judging by its name.
func (fs *functions) effectOfCall(entry uint64) effect {
	e, known := fs.effects[entry]
	if known {
		return e
	}

	name := fs.nameAt(entry)
	begins := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	switch {
	case slices.ContainsFunc(syncPrefixes, begins):
		e = synchronises
	case slices.ContainsFunc(printPrefixes, begins) || name == "testing.(*common).log":
		e = prints
	case begins("runtime.morestack"):
		e = growsStack
	}
	fs.effects[entry] = e
	return e
}

// isUserCode reports whether a function is Go code outside the standard library. Package initialisers are left out,
// since they run alone.
func (f function) isUserCode() bool {
	file := f.file()
	return path.Ext(file) == ".go" && !isStandard(file, f.table.goroot) && !strings.HasSuffix(f.name(), ".init")
}

// addressRange is the half-open range of addresses [from, to).
type addressRange struct{ from, to uint64 }

// ownCode returns the address ranges of the packages outside the standard library. The linker keeps the functions of a
// compilation unit together, and a whole unit is included if function.isUserCode is true for any of its functions.
func (fs *functions) ownCode() (ranges []addressRange) {
	unit, from, own := ^uint32(0), uint64(0), false
	for f := range fs.all {
		if u := f.record.word(unitWord); u != unit {
			unit = u
			from = f.entry
			own = false
		}
		own = own || f.isUserCode()
		if !own {
			continue
		}

		// Adjacent ranges are merged.
		if last := len(ranges) - 1; last >= 0 && ranges[last].to >= from {
			ranges[last].to = f.end
		} else {
			ranges = append(ranges, addressRange{from, f.end})
		}
	}
	return ranges
}

// stdlibDirs lists the top-level directories of the standard library.
var stdlibDirs = strings.Fields(`archive bufio bytes cmp compress container context crypto database debug embed encoding
	errors expvar flag fmt go hash html image index internal io iter log maps math mime net os path plugin
	reflect regexp runtime slices sort strconv strings sync syscall testing text time unicode
	unique vendor weak`)

// isStandard reports whether a file is the standard library's, or was written by the go command. With -trimpath the
// library's root is "".
func isStandard(file, root string) bool {
	below, found := strings.CutPrefix(file, root)
	top, _, _ := strings.Cut(below, "/")
	return (found && (root != "" || slices.Contains(stdlibDirs, top))) || strings.HasPrefix(path.Base(file), "_")
}
