//go:build linux && amd64

package exact

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"iter"
	"os"
	"sort"
	"strings"
	"syscall"
)

// functions is a Go program's function table, pclntab, which stripped programs have too. Package debug/gosym reads it,
// but does not list where lines begin. The layout is that of pcHeader and _func in Go's runtime, since Go 1.20.
type functions struct {
	// count is the number of functions.
	count int
	// names holds the functions' names as C strings (funcnametab).
	names tableBytes
	// units holds the offsets into files for the source files of each compilation unit (cutab).
	units tableBytes
	// files holds the paths of source files as C strings (filetab).
	files tableBytes
	// values holds the PC-value tables (pctab); see function.pcValues.
	values tableBytes
	// index holds two offsets for each function, of its code and of its record, and then the records (functab).
	index tableBytes
	// base is the address to which the table's code offsets are relative.
	base uint64
	// text is the program's code, as it is in the file.
	text []byte
	// textAt is the address of text in the process.
	textAt uint64
	// goroot is the folder of the standard library's sources.
	goroot string
	// effects caches the results of effectOfCall, by the function's entry address.
	effects map[uint64]effect
}

// tableBytes is a section of the function table. Reads beyond its end yield zeros instead of panicking.
type tableBytes []byte

func (p tableBytes) from(at uint32) tableBytes { return p[min(int(at), len(p)):] }

// word returns the i-th 32-bit word.
func (p tableBytes) word(i int) uint32 {
	if i < 0 || 4*i+4 > len(p) {
		return 0
	}
	return binary.LittleEndian.Uint32(p[4*i:])
}

func (p tableBytes) text() string {
	text, _, _ := bytes.Cut(p, []byte{0})
	return string(text)
}

// function is one entry of the table.
type function struct {
	table *functions
	// entry is the address of the function's first instruction.
	entry uint64
	// end is the address after its code.
	end uint64
	// record begins with its runtime._func.
	record tableBytes
}

// The indexes of the 32-bit words in a function's record (runtime._func) that locate its name, file table, line table
// and compilation unit.
const nameWord, filesWord, linesWord, unitWord = 1, 5, 6, 8

// functions returns the program's function table. It returns nil if there is none, or its layout is unknown.
func (p *process) functions() *functions {
	if p.isGo && p.file == nil {
		p.file = mapFile(fmt.Sprintf("/proc/%d/exe", p.id))
		p.table = p.readFunctions()
	}
	return p.table
}

// mapFile maps a file read-only, which is cheaper than reading it when only a small part is used. On failure it returns
// an empty, non-nil slice.
func mapFile(name string) []byte {
	if f, err := os.Open(name); err == nil {
		defer f.Close()
		if info, err := f.Stat(); err == nil {
			data, err := syscall.Mmap(int(f.Fd()), 0, int(info.Size()), syscall.PROT_READ, syscall.MAP_PRIVATE)
			if err == nil {
				return data
			}
		}
	}
	return []byte{}
}

// dropFunctions releases the table when the process exits or runs another program.
func (p *process) dropFunctions() {
	if len(p.file) > 0 {
		_ = syscall.Munmap(p.file)
	}
	p.file = nil
	p.table = nil
}

// readFunctions parses the function table in p.file. It returns nil if the table or the switch points are missing, or
// the layout is unknown.
func (p *process) readFunctions() *functions {
	f, err := elf.NewFile(bytes.NewReader(p.file))
	if err != nil {
		return nil
	}
	section, text, switches := functionTable(f), f.Section(".text"), p.switchPoints()
	if section == nil || text == nil || switches == nil {
		return nil
	}

	contents := func(s *elf.Section) tableBytes {
		rest := p.file[min(s.Offset, uint64(len(p.file))):]
		return rest[:min(s.Size, uint64(len(rest)))]
	}
	const magic = 0xfffffff1
	all := contents(section)
	if all.word(0) != magic {
		return nil
	}

	// The header's fields have 64 bits. Those from index 4 on are the offsets of the table's sections.
	field := func(i int) tableBytes { return all.from(all.word(2 * i)) }
	table := &functions{names: field(4), units: field(5), files: field(6), values: field(7), index: field(8),
		text: contents(text), textAt: text.Addr + p.entryPoint - f.Entry, effects: map[uint64]effect{}}
	table.count = min(int(all.word(2)), len(table.index)/8)

	main, found := table.named("runtime.main")
	if !found || !table.locate(switches) {
		return nil
	}
	table.goroot = strings.TrimSuffix(main.file(), "runtime/proc.go")
	return table
}

// locate computes fs.base, the address to which the table's code offsets are relative. It uses switches.at[0], the
// address of the last instruction of the runtime's gogo function. As a check, it reports whether switches.at[1] then
// lies in runtime.systemstack.
func (fs *functions) locate(switches *switchPoints) bool {
	const aligned, jump = 32, 2 // function alignment, and size of gogo's last instruction
	gogo, found := fs.named("gogo")
	fs.base = (switches.at[0]+jump+aligned-1)&^(aligned-1) - gogo.end
	systemstack, _ := fs.named("runtime.systemstack")
	return found && systemstack.entry <= switches.at[1] && switches.at[1] < systemstack.end
}

// at returns the i-th function in address order.
func (fs *functions) at(i int) function {
	entry, record, end := fs.index.word(2*i), fs.index.word(2*i+1), fs.index.word(2*i+2)
	return function{fs, fs.base + uint64(entry), fs.base + uint64(end), fs.index.from(record)}
}

// all yields the functions in address order.
func (fs *functions) all(yield func(function) bool) {
	for i := 0; i < fs.count && yield(fs.at(i)); i++ {
	}
}

// within yields the functions that overlap a range.
func (fs *functions) within(r addressRange) iter.Seq[function] {
	return func(yield func(function) bool) {
		i := sort.Search(fs.count, func(i int) bool { return fs.at(i).end > r.from })
		for ; i < fs.count && fs.at(i).entry < r.to && yield(fs.at(i)); i++ {
		}
	}
}

func (f function) isNamed(name string) bool {
	text := f.table.names.from(f.record.word(nameWord))
	return len(text) > len(name) && text[len(name)] == 0 && string(text[:len(name)]) == name
}

// named returns the function with the given name. For speed, it searches for functions of package main from the end of
// the table, where they are, and for all others from the start.
func (fs *functions) named(name string) (function, bool) {
	backwards := strings.HasPrefix(name, "main.")
	for i := range fs.count {
		if backwards {
			i = fs.count - 1 - i
		}
		if f := fs.at(i); f.isNamed(name) {
			return f, true
		}
	}
	return function{}, false
}

// nameAt returns the name of the function that contains an address, or "".
func (fs *functions) nameAt(at uint64) string {
	for f := range fs.within(addressRange{at, at + 1}) {
		return f.name()
	}
	return ""
}

// callSite returns the first instruction of caller that calls callee.
func (fs *functions) callSite(caller, callee string) (instruction, bool) {
	if f, found := fs.named(caller); found {
		for in := range f.instructions() {
			if in.opcode == opCall && fs.nameAt(in.target()) == callee {
				return in, true
			}
		}
	}
	return instruction{}, false
}

// code returns the function's code as it is in the file, or nil.
func (f function) code() []byte {
	fs := f.table
	if f.entry < fs.textAt || f.end < f.entry || f.end-fs.textAt > uint64(len(fs.text)) {
		return nil
	}
	return fs.text[f.entry-fs.textAt : f.end-fs.textAt]
}

func (f function) instructions() iter.Seq[instruction] { return instructions(f.code(), f.entry) }

func (f function) name() string { return f.table.names.from(f.record.word(nameWord)).text() }

// file is the path of the source file in which the function begins.
func (f function) file() string {
	for s := range f.pcValues(filesWord) {
		return f.table.files.from(f.table.units.word(int(f.record.word(unitWord)) + s.value)).text()
	}
	return ""
}

// pcRange is a range of code that has one value, such as a line number. It starts at an instruction boundary.
type pcRange struct {
	from, to uint64
	value    int
}

// pcValues decodes one of the function's PC-value tables, such as its line numbers. Such a table consists of pairs of
// a value delta and a length. The argument selects the table: filesWord or linesWord.
func (f function) pcValues(word int) iter.Seq[pcRange] {
	return func(yield func(pcRange) bool) {
		at := f.record.word(word)
		data, s := f.table.values.from(at), pcRange{to: f.entry, value: -1}
		for at != 0 {
			change, n := binary.Varint(data)
			if n <= 0 || change == 0 && s.to != f.entry {
				return
			}
			length, m := binary.Uvarint(data[n:])
			if m <= 0 || length > f.end-s.to {
				return
			}
			data, s = data[n+m:], pcRange{s.to, s.to + length, s.value + int(change)}
			if length > 0 && !yield(s) {
				return
			}
		}
	}
}
