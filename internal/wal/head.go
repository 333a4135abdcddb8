package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

const (
	magic = "LSWALLOG"
	// Version is the version of the format that this package reads and writes.
	Version   = 1
	headBytes = 48
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	be         = binary.BigEndian
)

// DamageError says that a file is not what was written.
type DamageError struct {
	// Offset is the place in the file that shows it.
	Offset int64
	// Reason continues a sentence whose subject is that place.
	Reason string
}

func (e *DamageError) Error() string { return fmt.Sprintf("byte %d %s", e.Offset, e.Reason) }

func damaged(offset int64, format string, args ...any) error {
	return &DamageError{offset, fmt.Sprintf(format, args...)}
}

// VersionError says that a file has another version of the format.
type VersionError struct{ Version uint32 }

func (e *VersionError) Error() string {
	return fmt.Sprintf("the log has version %d, this program reads version %d", e.Version, Version)
}

// position is a place in the stream.
type position uint64

// head says which part of the stream counts.
type head struct {
	salt uint64
	// start is the oldest record that is needed. All records before durable were synced.
	start, durable position
	// slots is the number of slots that the file has at least.
	slots uint64
}

// Is reports whether a file begins like a log of this package.
func Is(file io.ReaderAt) bool {
	var b [len(magic)]byte
	_, err := file.ReadAt(b[:], 0)
	return err == nil && string(b[:]) == magic
}

func (h head) write(file io.WriterAt) error {
	b := be.AppendUint32(append(make([]byte, 0, headBytes), magic...), Version)
	for _, n := range [...]uint64{h.salt, uint64(h.start), uint64(h.durable), h.slots} {
		b = be.AppendUint64(b, n)
	}
	_, err := file.WriteAt(be.AppendUint32(b, crc32.Checksum(b, castagnoli)), 0)
	return err
}

// readHead takes an unknown version for a version, whatever the checksum says: another version may have its checksum
// elsewhere.
func readHead(file io.ReaderAt) (head, error) {
	var b [headBytes]byte
	_, err := file.ReadAt(b[:], 0)
	h := head{be.Uint64(b[12:]), position(be.Uint64(b[20:])), position(be.Uint64(b[28:])), be.Uint64(b[36:])}
	switch {
	case errors.Is(err, io.EOF):
		return h, damaged(0, "is cut off")
	case err != nil:
		return h, err
	case string(b[:len(magic)]) == magic && be.Uint32(b[8:]) != Version:
		return h, &VersionError{be.Uint32(b[8:])}
	case be.Uint32(b[44:]) != crc32.Checksum(b[:44], castagnoli) || h.start > h.durable:
		return h, damaged(0, "has a head with a wrong checksum")
	}
	return h, nil
}

// salted begins a checksum that belongs to one file and one place in it.
func salted(salt, place uint64) uint32 {
	var b [16]byte
	be.PutUint64(b[:], salt)
	be.PutUint64(b[8:], place)
	return crc32.Checksum(b[:], castagnoli)
}
