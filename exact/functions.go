//go:build linux && amd64

package exact

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"iter"
)

// functions is a Go program's function table, pclntab, which stripped programs have too. Package debug/gosym reads it,
// but does not list where lines begin. The layout is that of pcHeader and _func in Go's runtime, since Go 1.20.
type functions struct {
	count                               int
	names, units, files, values, listed part
	base                                uint64 // the address to which the table's offsets are relative
}

// part is a part of the table. Beyond its end it reads as zeros.
type part []byte

func (p part) from(at uint32) part { return p[min(int(at), len(p)):] }

// word returns the i-th 32-bit word.
func (p part) word(i int) uint32 {
	if i < 0 || 4*i+4 > len(p) {
		return 0
	}
	return binary.LittleEndian.Uint32(p[4*i:])
}

func (p part) text() string {
	text, _, _ := bytes.Cut(p, []byte{0})
	return string(text)
}

// function is one entry of the table.
type function struct {
	of         *functions
	entry, end uint64
	record     part
}

// Words of a function's record.
const nameWord, filesWord, linesWord, unitWord = 1, 5, 6, 8

// functions reads the program's function table. It returns nil if there is none, or its layout is unknown.
func (p *process) functions() *functions {
	f, err := elf.Open(fmt.Sprintf("/proc/%d/exe", p.id))
	if err != nil {
		return nil
	}
	defer f.Close()
	section, e := functionTable(f), p.enters()
	if section == nil || e == nil {
		return nil
	}
	const magic = 0xfffffff1
	data, err := section.Data()
	all := part(data)
	if err != nil || all.word(0) != magic {
		return nil
	}
	field := func(i int) part { return all.from(all.word(2 * i)) } // of 64 bits
	table := &functions{names: field(4), units: field(5), files: field(6), values: field(7), listed: field(8)}
	table.count = min(int(all.word(2)), len(table.listed)/8)
	if !table.locate(e) {
		return nil
	}
	return table
}

// locate derives base from the known end address of gogo. It reports whether the table then agrees with a second known
// address.
func (fs *functions) locate(e *entrance) bool {
	const aligned, jump = 32, 2 // function alignment, and size of gogo's last instruction
	gogo, found := fs.named("gogo")
	fs.base = (e.at[0]+jump+aligned-1)&^(aligned-1) - gogo.end
	other, _ := fs.named("runtime.systemstack")
	return found && other.entry <= e.at[1] && e.at[1] < other.end
}

// all yields the functions in address order.
func (fs *functions) all(yield func(function) bool) {
	for i := range fs.count {
		entry, record, end := fs.listed.word(2*i), fs.listed.word(2*i+1), fs.listed.word(2*i+2)
		if !yield(function{fs, fs.base + uint64(entry), fs.base + uint64(end), fs.listed.from(record)}) {
			return
		}
	}
}

func (fs *functions) named(name string) (function, bool) {
	for f := range fs.all {
		if f.name() == name {
			return f, true
		}
	}
	return function{}, false
}

// nameAt returns the name of the function that contains an address, or "".
func (fs *functions) nameAt(at uint64) string {
	for f := range fs.all {
		if f.entry <= at && at < f.end {
			return f.name()
		}
	}
	return ""
}

func (f function) name() string { return f.of.names.from(f.record.word(nameWord)).text() }

// file is the path of the source file in which the function begins.
func (f function) file() string {
	for s := range f.stretches(filesWord) {
		return f.of.files.from(f.of.units.word(int(f.record.word(unitWord)) + s.value)).text()
	}
	return ""
}

// stretch is a range of code that has one value, such as a line number. It starts at an instruction boundary.
type stretch struct {
	from, to uint64
	value    int
}

// stretches decodes the table that a word of the record points to: pairs of a value delta and a length.
func (f function) stretches(word int) iter.Seq[stretch] {
	return func(yield func(stretch) bool) {
		at := f.record.word(word)
		data, s := f.of.values.from(at), stretch{to: f.entry, value: -1}
		for at != 0 {
			change, n := binary.Varint(data)
			if n <= 0 || change == 0 && s.to != f.entry {
				return
			}
			length, m := binary.Uvarint(data[n:])
			if m <= 0 || length > f.end-s.to {
				return
			}
			data, s = data[n+m:], stretch{s.to, s.to + length, s.value + int(change)}
			if length > 0 && !yield(s) {
				return
			}
		}
	}
}
