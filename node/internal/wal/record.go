package wal

import (
	"errors"
	"hash/crc32"
	"time"

	"github.com/hashicorp/raft"
)

const (
	frameBytes     = 20
	rowBytes       = 17
	entryHeadBytes = 29
)

// The kinds of rows in a record's table. A row adds a log entry, deletes a range of entries, or sets a key's value.
const (
	rowEntry = 1 + iota
	rowDeletion
	rowValue
)

// errBadRecord means that there is no complete, valid record at a position.
var errBadRecord = errors.New("no whole record")

// record describes one change to the log as it is stored: its position, its table of rows, and the length and checksum
// of its body, which holds the entries.
type record struct {
	at        position
	table     []byte
	bodyBytes uint64
	bodySum   uint32
}

func (r record) body() position { return r.at + frameBytes + position(len(r.table)) }

func (r record) end() position { return r.body() + position(r.bodyBytes) }

func appendRow(table []byte, kind byte, a, b uint64) []byte {
	return be.AppendUint64(be.AppendUint64(append(table, kind), a), b)
}

func appendValue(table []byte, key string, value []byte) []byte {
	return append(append(appendRow(table, rowValue, uint64(len(key)), uint64(len(value))), key...), value...)
}

// encode returns the stored form of the record, with entries as its body, reusing the memory of buffer. It sets the
// body's length and checksum in r.
func (r *record) encode(buffer []byte, salt uint64, entries []*raft.Log) []byte {
	b := append(append(buffer[:0], make([]byte, frameBytes)...), r.table...)
	for _, e := range entries {
		b = appendEntry(b, e)
	}
	body := b[frameBytes+len(r.table):]
	r.bodyBytes, r.bodySum = uint64(len(body)), crc32.Checksum(body, castagnoli)
	be.PutUint32(b, uint32(len(r.table)))
	be.PutUint64(b[4:], r.bodyBytes)
	be.PutUint32(b[12:], r.bodySum)
	be.PutUint32(b[16:], r.checksum(salt, b))
	return b
}

func (r record) checksum(salt uint64, frame []byte) uint32 {
	return crc32.Update(crc32.Update(salted(salt, uint64(r.at)), castagnoli, frame[:16]), castagnoli, r.table)
}

// readRecord reads the record at a position, and verifies the checksum of its header and its table of rows. It does not
// read the body.
func readRecord(s *stream, at position) (record, error) {
	r := record{at: at}
	frame, err := s.read(at, frameBytes)
	if err == nil {
		r.bodyBytes, r.bodySum = be.Uint64(frame[4:]), be.Uint32(frame[12:])
		r.table, err = s.read(at+frameBytes, uint64(be.Uint32(frame)))
	}
	if err != nil && !errors.Is(err, errNoExtent) {
		return r, err
	}
	if len(r.table) == 0 || be.Uint32(frame[16:]) != r.checksum(s.salt, frame) || !s.holds(r.body(), r.bodyBytes) {
		return r, errBadRecord
	}
	return r, nil
}

// checkBody reads the record's body and verifies its checksum.
func (r record) checkBody(s *stream) error {
	body, err := s.read(r.body(), r.bodyBytes)
	if err == nil && crc32.Checksum(body, castagnoli) != r.bodySum {
		return errBadRecord
	}
	return err
}

func entryBytes(e *raft.Log) uint64 { return uint64(entryHeadBytes + len(e.Extensions) + len(e.Data)) }

func appendEntry(b []byte, e *raft.Log) []byte {
	var appended int64
	if !e.AppendedAt.IsZero() {
		appended = e.AppendedAt.UnixNano()
	}
	b = append(be.AppendUint64(be.AppendUint64(b, e.Index), e.Term), byte(e.Type))
	b = be.AppendUint32(be.AppendUint64(b, uint64(appended)), uint32(len(e.Extensions)))
	return append(append(b, e.Extensions...), e.Data...)
}

// decodeEntry returns an entry that aliases b, or false if b is malformed.
func decodeEntry(b []byte) (raft.Log, bool) {
	if len(b) < entryHeadBytes || uint64(be.Uint32(b[25:])) > uint64(len(b)-entryHeadBytes) {
		return raft.Log{}, false
	}
	e := raft.Log{Index: be.Uint64(b), Term: be.Uint64(b[8:]), Type: raft.LogType(b[16])}
	if appended := int64(be.Uint64(b[17:])); appended != 0 {
		e.AppendedAt = time.Unix(0, appended)
	}
	data := entryHeadBytes + int(be.Uint32(b[25:]))
	if data > entryHeadBytes {
		e.Extensions = b[entryHeadBytes:data:data]
	}
	if data < len(b) {
		e.Data = b[data:]
	}
	return e, true
}
