package wal

import (
	"errors"
	"hash/crc32"
	"maps"
	"math/bits"
	"os"
	"slices"
)

// maxSalvagedTable is the largest table that Salvage accepts when it searches for the start of a record. It limits the
// cost of bytes that only look like one.
const maxSalvagedTable = 64 << 10

// Salvage opens a log whose head is corrupt, read-only. It keeps only the newest unbroken sequence of records, because
// a record before a gap may have been superseded by a lost one. Without the head, lost records at the end cannot be
// detected, so a replica must not run on the result.
func Salvage(path string) (*Log, error) { return openFile(path, os.O_RDONLY, salvage) }

func salvage(d disk, size int64) (*Log, error) {
	if _, err := readHead(d); !errors.As(err, new(*DamageError)) {
		return nil, errors.Join(errors.New("the head of the log is not corrupt"), err)
	}
	salt, err := recoverSalt(d, size)
	if err != nil {
		return nil, err
	}
	s, err := openStream(d, size, head{salt: salt})
	if err != nil {
		return nil, err
	}
	l := &Log{stream: s}
	for _, number := range slices.Sorted(maps.Keys(s.extents)) {
		if err := l.scan(number); err != nil {
			return nil, err
		}
	}
	if l.end == 0 {
		return nil, damaged(0, "has a corrupt head, and no record follows")
	}
	return l, nil
}

// scan searches an extent, from l.end on, for positions at which a valid record starts, and calls loadRun for each.
func (l *Log) scan(extent uint64) error {
	start := position((extent - 1) * extentBytes)
	if start+extentBytes <= l.end || start.extent() != extent {
		return nil
	}
	data, err := l.stream.read(start, extentBytes)
	for i := 0; i < len(data) && err == nil; i++ {
		if at := start + position(i); at >= l.end && mayStartRecord(data[i:]) {
			err = l.loadRun(at)
		}
	}
	return err
}

// mayStartRecord is a cheap test of whether b could be the start of a record. It rules out most positions without
// reading the file.
func mayStartRecord(b []byte) bool {
	if len(b) <= frameBytes {
		return true // the frame continues in the next extent
	}
	table, kind := be.Uint32(b), b[frameBytes]
	return table >= rowBytes && table <= maxSalvagedTable && kind >= rowEntry && kind <= rowValue
}

// loadRun reads consecutive valid records, starting at the given position. If there are any, they replace the log's
// contents.
func (l *Log) loadRun(at position) error {
	run := contents{values: map[string][]byte{}}
	for {
		r, err := readRecord(l.stream, at)
		if errors.Is(err, errBadRecord) {
			return nil
		}
		if err != nil {
			return err
		}
		if !run.apply(r) {
			return l.damagedAt(at, "a record")
		}
		at = r.end()
		l.contents, l.end = run, at
	}
}

// recoverSalt reconstructs the file's salt, which is stored in the corrupt head, from the checksums in the slot labels.
// It returns the salt that fits the most labels.
func recoverSalt(d disk, size int64) (best uint64, err error) {
	votes := map[uint64]int{}
	var label [labelBytes]byte
	for at := int64(firstSlot); at+slotBytes <= size; at += slotBytes {
		if _, err := d.ReadAt(label[:], at); err != nil {
			return 0, err
		}
		// Ignore impossible extent numbers: with 64-bit positions and extents of about 2^16 bytes, they stay below
		// 2^48.
		if number := be.Uint64(label[:]); number > 0 && number < 1<<48 {
			salt := saltFor(number, be.Uint32(label[8:]))
			if votes[salt]++; votes[salt] > votes[best] {
				best = salt
			}
		}
	}
	return best, nil
}

// saltFor returns a salt for which salted(salt, place) equals sum. It need not be the file's original salt. But a CRC
// is linear and has only 32 bits of state, so both salts yield the same checksum for every place.
func saltFor(place uint64, sum uint32) uint64 {
	state := sum ^ salted(0, place)
	for range 32 + 64 { // run the CRC backwards over the place and the low half of the salt
		carry := state >> 31
		state = (state^carry*crc32.Castagnoli)<<1 | carry
	}
	return uint64(bits.ReverseBytes32(state))
}
