package gostate

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
)

// PageSize is the unit in which a Memory is read.
const PageSize = 4096

// Memory is the linear memory of a program. It must not change while a State reads it.
type Memory struct {
	// Pages is the memory's size.
	Pages uint64
	// ReadPage fills buf, which has PageSize bytes, with a page below Pages.
	ReadPage func(page uint64, buf []byte) error
}

// The reader's functions return plain values, and panic with one of these types. catchUnreadable and catchFailure
// recover them.
type (
	// unreadable says why one value cannot be read. Other values may still be readable.
	unreadable string
	// failure ends the whole operation.
	failure struct{ err error }
)

func (u unreadable) Error() string { return string(u) }

func fail(format string, args ...any) { panic(unreadable(fmt.Sprintf(format, args...))) }

// catchUnreadable calls read, and returns why it met an unreadable value, or "".
func catchUnreadable(read func()) (reason unreadable) {
	defer func() {
		if p := recover(); p != nil {
			var ok bool
			if reason, ok = p.(unreadable); !ok {
				panic(p)
			}
		}
	}()
	read()
	return ""
}

// catchFailure calls read, and returns the failure or the unreadable value that stopped it, or nil.
func catchFailure(read func()) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case failure:
			err = p.err
		case unreadable:
			err = p
		default:
			panic(p)
		}
	}()
	read()
	return nil
}

// maxPages is the size of a Go program's address space, in pages.
const maxPages = 1 << 32 / PageSize

// cachedPages is the size of a reader's cache, in pages: 32 MiB, if all are used.
const cachedPages = 8192

// reader reads a Memory through a direct-mapped cache, and counts its work.
type reader struct {
	memory Memory
	// cache has the recently read pages, by page number modulo cachedPages.
	cache map[uint64]*cachedPage
	// kept has all pages that were read, by page number. It replaces cache with Options.KeepPages, and is otherwise
	// nil. Its pages never change.
	kept [][]byte
	// peerKept is the other state's kept in a comparison, or nil.
	peerKept [][]byte
	// spare is a buffer for the next kept page, or nil.
	spare []byte
	// last is the page of the previous read, or nil.
	last []byte
	// lastNumber is the number of that page.
	lastNumber uint64
	// steps is the work that the running operation may still do, in the unit of Options.Steps.
	steps int64
}

type cachedPage struct {
	number uint64
	bytes  [PageSize]byte
}

// pageSteps is the work of fetching a page, compared with reading a word from the cache.
const pageSteps = 32

// begin starts an operation that may take the given steps. keepPages is as in Options.
func (r *reader) begin(steps int64, keepPages bool) {
	r.steps = steps
	r.kept, r.peerKept = nil, nil
	if keepPages {
		r.kept = make([][]byte, min(r.memory.Pages, maxPages))
	}
}

func (r *reader) size() uint64 { return r.memory.Pages * PageSize }

// spend counts n steps of work. It ends the operation with ErrTooLarge if the steps are used up.
func (r *reader) spend(n uint64) {
	if r.steps -= int64(min(n, 1<<40)); r.steps < 0 {
		panic(failure{ErrTooLarge})
	}
}

// check fails unless count items of the given size at an address lie within the memory.
func (r *reader) check(at, count, size uint64) {
	if at > r.size() || size > 0 && count > (r.size()-at)/size {
		fail("address %#x is outside the memory", at)
	}
}

// restOfPage returns the bytes from an address to the end of its page. They are valid until the next read.
func (r *reader) restOfPage(at uint64) []byte {
	r.spend(1)
	number := at / PageSize
	if r.last != nil && r.lastNumber == number {
		return r.last[at%PageSize:]
	}

	r.check(at, 1, 1)
	if number < uint64(len(r.kept)) {
		r.last = r.keptPage(number)
	} else {
		r.last = r.cachedPage(number)
	}
	r.lastNumber = number
	return r.last[at%PageSize:]
}

// cachedPage returns a page from the cache, where it may replace another.
func (r *reader) cachedPage(number uint64) []byte {
	page := r.cache[number%cachedPages]
	if page == nil || page.number != number {
		r.spend(pageSteps)
		if page == nil {
			page = new(cachedPage)
			r.cache[number%cachedPages] = page
		}
		if err := r.memory.ReadPage(number, page.bytes[:]); err != nil {
			delete(r.cache, number%cachedPages)
			r.last = nil
			panic(failure{err})
		}
		page.number = number
	}
	return page.bytes[:]
}

// keptPage returns a page, which it fetches only once. If the peer has kept an equal page, the two share it.
func (r *reader) keptPage(number uint64) []byte {
	if page := r.kept[number]; page != nil {
		return page
	}

	r.spend(pageSteps)
	if r.spare == nil {
		r.spare = make([]byte, PageSize)
	}
	if err := r.memory.ReadPage(number, r.spare); err != nil {
		panic(failure{err})
	}

	if number < uint64(len(r.peerKept)) && bytes.Equal(r.peerKept[number], r.spare) {
		r.kept[number] = r.peerKept[number]
	} else {
		r.kept[number] = r.spare
		r.spare = nil
	}
	return r.kept[number]
}

// chunks passes n bytes at an address to visit, a page at a time.
func (r *reader) chunks(at, n uint64, visit func([]byte)) {
	r.check(at, n, 1)
	for n > 0 {
		chunk := r.restOfPage(at)
		chunk = chunk[:min(n, uint64(len(chunk)))]
		r.spend(uint64(len(chunk)) / 64)
		visit(chunk)
		at += uint64(len(chunk))
		n -= uint64(len(chunk))
	}
}

// bytes returns a copy of n bytes. The caller must have bounded n.
func (r *reader) bytes(at, n uint64) (b []byte) {
	r.chunks(at, n, func(chunk []byte) { b = append(b, chunk...) })
	return b
}

// uint reads an unsigned integer of up to 8 bytes.
func (r *reader) uint(at, size uint64) uint64 {
	var word [8]byte
	if n := copy(word[:size], r.restOfPage(at)); uint64(n) < size {
		copy(word[n:size], r.restOfPage(at+uint64(n)))
	}
	return binary.LittleEndian.Uint64(word[:])
}

// word reads a pointer or an int. Both have 8 bytes in Go's WebAssembly, although addresses fit into 4.
func (r *reader) word(at uint64) uint64 { return r.uint(at, wordSize) }

const wordSize = 8

func (r *reader) float(at, size uint64) float64 {
	if size == 4 {
		return float64(math.Float32frombits(uint32(r.uint(at, 4))))
	}
	return math.Float64frombits(r.word(at))
}

// integer returns the value of an integer or a bool. For a float it returns the bits, which only make a formula of
// derived.go fail.
func (r *reader) integer(v value) int64 {
	size := min(v.t.size, wordSize)
	n := r.uint(v.at, size)
	if reflect.Int <= v.t.kind && v.t.kind <= reflect.Int64 {
		unused := 64 - 8*size
		return int64(n<<unused) >> unused
	}
	return int64(n)
}

func (r *reader) isZero(v value) bool {
	zero := true
	r.chunks(v.at, v.t.size, func(chunk []byte) { zero = zero && len(bytes.TrimLeft(chunk, "\x00")) == 0 })
	return zero
}

// digest returns the SHA-256 of n bytes.
func (r *reader) digest(at, n uint64) (sum [sha256.Size]byte) {
	h := sha256.New()
	r.chunks(at, n, func(chunk []byte) { h.Write(chunk) })
	h.Sum(sum[:0])
	return sum
}
