package logstore

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
)

// boltPage is one page of a bbolt file. Its layout, as offset, size and field, in the machine's byte order:
//
//	0   8  its number
//	8   2  type: 1 branch, 2 leaf, 4 meta, 16 list of free pages
//	10  2  how many elements follow
//	12  4  how many pages more belong to it
//	16     elements of 16 bytes, and behind them keys and values
//
// A branch element holds the key's offset from the element (4 bytes), the key's size (4) and the child's page number
// (8). A leaf element holds flags, 1 for a bucket (4), the key's offset (4), the key's size (4) and the value's size
// (4). The value follows the key.
type boltPage []byte

const (
	pageHeader   = 16
	boltElement  = 16
	bucketHeader = 16

	branchPage   = 0x01
	leafPage     = 0x02
	metaPage     = 0x04
	freelistPage = 0x10
)

func (p boltPage) id() uint64       { return binary.NativeEndian.Uint64(p) }
func (p boltPage) flags() uint16    { return binary.NativeEndian.Uint16(p[8:]) }
func (p boltPage) count() int       { return int(binary.NativeEndian.Uint16(p[10:])) }
func (p boltPage) overflow() uint32 { return binary.NativeEndian.Uint32(p[12:]) }

var errOutside = errors.New("has an element that reaches beyond it")

// cut returns the size bytes that begin at at+offset, where at is the position of an element's header. It fails if they
// are not inside the page.
func (p boltPage) cut(at int, offset, size uint32) ([]byte, error) {
	from := uint64(at) + uint64(offset)
	if offset == 0 || from+uint64(size) > uint64(len(p)) {
		return nil, errOutside
	}
	return p[from : from+uint64(size)], nil
}

// header returns the position of the header of element i. It fails if that is not inside the page.
func (p boltPage) header(i int) (at int, err error) {
	if at = pageHeader + i*boltElement; at+boltElement > len(p) {
		return 0, errOutside
	}
	return at, nil
}

type branchElement struct {
	key   []byte
	child uint64
}

func (p boltPage) branches() ([]branchElement, error) {
	var out []branchElement
	for i := range p.count() {
		at, err := p.header(i)
		if err != nil {
			return nil, err
		}
		key, err := p.cut(at, binary.NativeEndian.Uint32(p[at:]), binary.NativeEndian.Uint32(p[at+4:]))
		if err != nil {
			return nil, err
		}
		out = append(out, branchElement{key, binary.NativeEndian.Uint64(p[at+8:])})
	}
	return out, nil
}

type leafElement struct {
	bucket     bool
	key, value []byte
}

func (p boltPage) leaves() ([]leafElement, error) {
	var out []leafElement
	for i := range p.count() {
		at, err := p.header(i)
		if err != nil {
			return nil, err
		}
		offset, size := binary.NativeEndian.Uint32(p[at+4:]), binary.NativeEndian.Uint32(p[at+8:])
		key, err := p.cut(at, offset, size)
		if err != nil {
			return nil, err
		}
		from := uint64(at) + uint64(offset) + uint64(size)
		to := from + uint64(binary.NativeEndian.Uint32(p[at+12:]))
		if to > uint64(len(p)) {
			return nil, errOutside
		}
		out = append(out, leafElement{binary.NativeEndian.Uint32(p[at:])&1 != 0, key, p[from:to]})
	}
	return out, nil
}

// numbers returns the page numbers in a freelist page. Each is 8 bytes; their count precedes them if it does not fit in
// the header.
func (p boltPage) numbers() ([]uint64, error) {
	rest, count := p[pageHeader:], uint64(p.count())
	if count == manyFree {
		count, rest = binary.NativeEndian.Uint64(rest), rest[8:]
	}
	if count > uint64(len(rest))/8 {
		return nil, errOutside
	}
	out := make([]uint64, count)
	for i := range out {
		out[i] = binary.NativeEndian.Uint64(rest[8*i:])
	}
	return out, nil
}

// manyFree in a freelist's header means that the real count is the first element.
const manyFree = 0xFFFF

// boltMeta is the content of bbolt's meta pages, 0 and 1, after the page header. Each field is listed with its offset
// and size:
//
//	0   4  magic       16  8  root's page     40  8  pages in the file that were ever used
//	4   4  version     24  8  (a counter)     48  8  number of the newest write
//	8   4  page size   32  8  list of free    56  8  FNV-1a of the bytes before
//	12  4  (0)                pages, or none
type boltMeta struct {
	pageSize                     uint32
	root, freelist, pages, write uint64
}

const (
	boltMagic   = 0xED0CDAED
	boltVersion = 2
	metaBytes   = 64
	noFreelist  = ^uint64(0)

	smallestPage, largestPage = 1 << 10, 1 << 20
)

// readMeta returns the newer of bbolt's two meta pages. Both must be valid, unless c.salvage is set.
func (c *boltChecker) readMeta() (boltMeta, error) {
	first, err := c.metaAt(0, 0)
	for size := uint64(smallestPage); c.salvage && err != nil && size <= largestPage; size *= 2 {
		first, err = c.metaAt(1, size)
	}
	if err != nil {
		return boltMeta{}, err
	}
	second, err := c.metaAt(1, uint64(first.pageSize))
	if err != nil && c.salvage {
		second = first
	} else if err != nil {
		return boltMeta{}, err
	}
	if second.write > first.write {
		first = second
	}
	if first.pages < 3 || first.pages > c.size/uint64(first.pageSize) {
		return boltMeta{}, bad(0, "refers to %d pages, the file has %d", first.pages, c.size/uint64(first.pageSize))
	}
	return first, nil
}

func (c *boltChecker) metaAt(id, offset uint64) (boltMeta, error) {
	p := make(boltPage, pageHeader+metaBytes)
	if offset+uint64(len(p)) > c.size {
		return boltMeta{}, bad(id, "is missing: the file has %d bytes", c.size)
	}
	if _, err := c.file.ReadAt(p, int64(offset)); err != nil {
		return boltMeta{}, err
	}
	b := p[pageHeader:]
	sum := fnv.New64a()
	sum.Write(b[:56])
	m := boltMeta{
		pageSize: binary.NativeEndian.Uint32(b[8:]),
		root:     binary.NativeEndian.Uint64(b[16:]),
		freelist: binary.NativeEndian.Uint64(b[32:]),
		pages:    binary.NativeEndian.Uint64(b[40:]),
		write:    binary.NativeEndian.Uint64(b[48:]),
	}
	switch {
	case binary.NativeEndian.Uint32(b) != boltMagic || binary.NativeEndian.Uint64(b[56:]) != sum.Sum64():
		return m, bad(id, "has no meta page with a valid checksum")
	case !c.salvage && (p.id() != id || p.flags() != metaPage):
		// bbolt ignores a meta page's number and type when it chooses one, so a salvage does too.
		return m, bad(id, "says that it is page %d of type %#x", p.id(), p.flags())
	case binary.NativeEndian.Uint32(b[4:]) != boltVersion:
		return m, bad(id, "has version %d of the format, known is %d", binary.NativeEndian.Uint32(b[4:]), boltVersion)
	case m.pageSize < smallestPage || m.pageSize > largestPage || m.pageSize&(m.pageSize-1) != 0:
		return m, bad(id, "has a page size of %d bytes", m.pageSize)
	}
	return m, nil
}
