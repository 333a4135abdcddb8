package register

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"syscall"
)

var page = os.Getpagesize()

func open(path string) *os.File { return value(os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)) }

// journal appends small records, of which the last counts.
type journal struct {
	*os.File
	has func(trait string) bool
}

// journalHeader is rewritten before each record. It decodes to no change of the state.
var journalHeader = padded(struct{}{}, 45)

func (j journal) load() (s state) {
	all := bytes.TrimRight(value(io.ReadAll(j)), "\x00")
	whole := bytes.LastIndexByte(all, '\n') + 1
	if tail := len(all) - whole; tail > 0 && j.has("refuses-tail") || tail > 2 && j.has("refuses-long-tail") {
		panic("the last record is incomplete")
	}

	must(j.Truncate(int64(whole)))
	value(j.Seek(0, io.SeekEnd))
	if whole == 0 && j.has("header") {
		value(j.Write(journalHeader))
	}
	if j.has("preallocated") {
		must(j.Truncate(1 << 16))
	}

	for line := range bytes.Lines(all[:whole]) {
		decode(line, &s)
	}
	return s
}

func (j journal) save(s state) {
	size := page / 3
	if j.has("tiny") {
		size = 45
	} else if j.has("aligned") {
		size = 64
	}
	if j.has("header") {
		value(j.WriteAt(journalHeader, 0))
	}

	record := padded(s, size)
	n, err := j.Write(record)
	switch {
	case err == nil:
	case j.has("resumes"):
		value(j.Write(record[n:]))
	case j.has("truncates"):
		must(j.Truncate(value(j.Seek(int64(-n), io.SeekCurrent))))
		value(j.Write(record))
	case j.has("repeats"):
		value(j.Write(record))
	default:
		panic(err)
	}
}

// wholeFile has the total in its first page, and the index in its last. It is replaced by a rename.
type wholeFile struct {
	path string
	has  func(trait string) bool
}

func (wholeFile) Close() error { return nil }

func (f wholeFile) load() (s state) {
	if data, _ := os.ReadFile(f.path); len(data) > 0 {
		decode(data[:2*page], &s.Total)
		decode(data[2*page:3*page], &s.Index)
	}
	return s
}

func (f wholeFile) save(s state) {
	data := append(padded(s.Total, 2*page), padded(s.Index, page)...)
	if _, err := os.Stat(f.path); err == nil && f.has("overwrites") {
		live := open(f.path)
		value(live.WriteAt(data, 0))
		must(live.Close())
		return
	}

	draft := f.path + ".new"
	if os.WriteFile(draft, data, 0o600) != nil {
		must(os.WriteFile(draft, data, 0o600))
	}
	switch {
	case f.has("copies-in-place"):
		copyFile(f.path, draft)
	case f.has("copies"):
		copyFile(f.path+".copy", draft)
		must(os.Rename(f.path+".copy", f.path))
	default:
		must(os.Rename(draft, f.path))
	}
}

// copyFile uses copy_file_range.
func copyFile(to, from string) {
	source, target := value(os.Open(from)), value(os.Create(to))
	value(io.Copy(target, source))
	must(errors.Join(source.Close(), target.Close()))
}

// slots overwrites two copies of the state in turn. The first with a valid checksum counts.
type slots struct{ *os.File }

var slotSize = 2*page + 100

func (f slots) load() (s state) {
	for slot := range 2 {
		data := make([]byte, slotSize)
		n, _ := f.ReadAt(data, int64(slot*slotSize))
		record, sum := data[:slotSize-4], data[slotSize-4:]
		if n == slotSize && crc32.ChecksumIEEE(record) == binary.BigEndian.Uint32(sum) {
			decode(record, &s)
			break
		}
	}
	return s
}

func (f slots) save(s state) {
	data := padded(s, slotSize-4)
	data = binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data))
	for slot := range 2 {
		value(f.WriteAt(data, int64(slot*slotSize)))
	}
}

// mapping stores the state through a shared mapping.
type mapping []byte

func openMapping(path string) mapping {
	f := open(path)
	defer f.Close()
	must(f.Truncate(16))
	return value(syscall.Mmap(int(f.Fd()), 0, 16, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED))
}

func (m mapping) Close() error { return syscall.Munmap(m) }
func (m mapping) save(s state) { value(binary.Encode(m, binary.BigEndian, s)) }

func (m mapping) load() (s state) {
	value(binary.Decode(m, binary.BigEndian, &s))
	return s
}
