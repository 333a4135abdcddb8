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
	// maxVersion is an upper bound on plausible version numbers: each release adds at most one.
	maxVersion = 1000
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	be         = binary.BigEndian
)

// DamageError reports corruption in a log file.
type DamageError struct {
	// Offset is the file offset at which the corruption was found.
	Offset int64
	// Reason describes the corruption, as the rest of a sentence whose subject is that offset.
	Reason string
}

func (e *DamageError) Error() string { return fmt.Sprintf("byte %d %s", e.Offset, e.Reason) }

func damaged(offset int64, format string, args ...any) error {
	return &DamageError{offset, fmt.Sprintf(format, args...)}
}

// VersionError reports a file with an unsupported format version.
type VersionError struct{ Version uint32 }

func (e *VersionError) Error() string {
	return fmt.Sprintf("the log has version %d, this program reads version %d", e.Version, Version)
}

// position is a byte offset in the stream.
type position uint64

// head is the file header. It records which part of the stream is live.
type head struct {
	salt uint64
	// start is the position of the oldest record that is still needed. All records before the position durable have
	// been synced.
	start, durable position
	// slots is a lower bound on the number of slots in the file.
	slots uint64
}

// Is reports whether a file starts with this package's magic number.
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

// readHead reads and verifies the head. An unknown version is a *VersionError even if the checksum is wrong, because
// another version may store its checksum elsewhere. It counts as corruption instead if setting the version field to
// Version makes the checksum match, or if the version is 0 or above maxVersion.
func readHead(file io.ReaderAt) (head, error) {
	var b [headBytes]byte
	_, err := file.ReadAt(b[:], 0)
	h := head{be.Uint64(b[12:]), position(be.Uint64(b[20:])), position(be.Uint64(b[28:])), be.Uint64(b[36:])}
	version := be.Uint32(b[8:])
	be.PutUint32(b[8:], Version)
	ours := be.Uint32(b[44:]) == crc32.Checksum(b[:44], castagnoli)
	switch {
	case errors.Is(err, io.EOF):
		return h, damaged(0, "is cut off")
	case err != nil:
		return h, err
	case string(b[:len(magic)]) == magic && !ours && version != Version && version != 0 && version <= maxVersion:
		return h, &VersionError{version}
	case version != Version || !ours || h.start > h.durable:
		return h, damaged(0, "has a head with a wrong checksum")
	}
	return h, nil
}

// salted returns the CRC of a file's salt and a place, which is a stream position or an extent number. Checksums start
// from it, so that bytes from another file or another place do not pass as valid.
func salted(salt, place uint64) uint32 {
	var b [16]byte
	be.PutUint64(b[:], salt)
	be.PutUint64(b[8:], place)
	return crc32.Checksum(b[:], castagnoli)
}
