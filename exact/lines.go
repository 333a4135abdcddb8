//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"iter"
	"path"
	"slices"
	"strings"
)

// line is where the code of a source line begins. An inlined function has lines of its own.
type line struct {
	at    uint64
	code  byte // the first byte of its code
	syncs bool // this line or the one before it synchronises, or it is the first of a function literal, which may be a new goroutine
	head  bool // it is among the first bytes of its function
}

// synchronisers are the name prefixes of the functions through which goroutines interact.
var synchronisers = []string{"runtime.chan", "runtime.closechan", "runtime.select", "runtime.newproc", "sync.", "sync/atomic.", "context.",
	"time.After", "time.New", "time.Sleep", "time.(*Timer)", "time.(*Ticker)"}

// lines yields the lines of the program's own functions.
func (p *process) lines(table *functions) iter.Seq[line] {
	const head, largest = 16, 1 << 24 // bytes of a function
	entries := table.beginningWith(synchronisers)
	return func(yield func(line) bool) {
		for _, f := range table.own() {
			if f.end-f.entry > largest {
				continue
			}
			code := make([]byte, f.end-f.entry)
			if !readMemory(p.id, f.entry, code) {
				continue
			}
			before := false
			for s := range f.stretches(linesWord) {
				text := code[s.from-f.entry : s.to-f.entry]
				syncs := synchronises(text, s.from, entries) || s.from == f.entry && strings.Contains(f.name(), ".func")
				if text[0] != int3 && !yield(line{s.from, text[0], syncs || before, s.from < f.entry+head}) {
					return
				}
				before = syncs
			}
		}
	}
}

// beginningWith returns the entry addresses of the functions whose names have one of the prefixes.
func (fs *functions) beginningWith(prefixes []string) map[uint64]bool {
	entries := map[uint64]bool{}
	for f := range fs.all {
		name := f.name()
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			entries[f.entry] = true
		}
	}
	return entries
}

// own returns the Go functions outside the standard library. Package initialisers are left out, since they run alone.
func (fs *functions) own() []function {
	main, found := fs.named("runtime.main")
	if !found {
		return nil
	}
	root := strings.TrimSuffix(main.file(), "runtime/proc.go")
	var own []function
	for f := range fs.all {
		if file := f.file(); path.Ext(file) == ".go" && !standard(file, root) && !strings.HasSuffix(f.name(), ".init") {
			own = append(own, f)
		}
	}
	return own
}

// library lists the top-level directories of the standard library.
var library = strings.Fields(`archive bufio bytes cmp compress container context crypto database debug embed encoding errors expvar flag fmt go
	hash html image index internal io iter log maps math mime net os path plugin reflect regexp runtime slices sort strconv strings sync syscall
	testing text time unicode unique vendor weak`)

// standard reports whether a file is the standard library's, or was written by the go command. With -trimpath the
// library's root is "".
func standard(file, root string) bool {
	below, found := strings.CutPrefix(file, root)
	top, _, _ := strings.Cut(below, "/")
	return found && (root != "" || slices.Contains(library, top)) || strings.HasPrefix(path.Base(file), "_")
}

// synchronises reports whether code seems to have an atomic instruction, or a call of one of the entries. It decodes no
// instructions: a mistake only changes how often the line is chosen.
func synchronises(code []byte, at uint64, entries map[uint64]bool) bool {
	const call, lock, exchangeByte, exchange, twoBytes, rex = 0xe8, 0xf0, 0x86, 0x87, 0x0f, 0x40
	for i, c := range code {
		switch rest := code[i+1:]; {
		case c == call && len(rest) >= 4:
			if entries[at+uint64(i+5)+uint64(int32(binary.LittleEndian.Uint32(rest)))] {
				return true
			}
		case c == lock && len(rest) >= 3:
			if rest[0] == twoBytes || rest[0]&0xf0 == rex && rest[1] == twoBytes {
				return true
			}
		case c == exchange || c == exchangeByte:
			if len(rest) > 0 && len(rest) <= 6 && (i == 0 || code[i-1] != twoBytes) { // an atomic store ends its line; 0f 86 is a jump
				return true
			}
		}
	}
	return false
}
