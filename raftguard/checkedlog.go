package raftguard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

// A stored entry has its checksum in raft.Log.Extensions. Raft and other replicas never see it.
//
//	bytes  value
//	1      entryFormat, or extendedFormat if the entry has extensions of its own
//	4      CRC-32C, big endian, of: the format, index (8 bytes, big endian), term (8), type (1), data, and in
//	       extendedFormat the extensions and their length (8)
//	       the extensions
//
// AppendedAt is not covered: only a metric reads it.
const (
	entryFormat    = 1
	extendedFormat = 2
	entrySealSize  = 5
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// EntryError reports a corrupt log entry.
type EntryError struct {
	Index uint64
	// Err describes the corruption.
	Err error
}

func (e *EntryError) Error() string {
	return fmt.Sprintf("log entry %d is corrupt: %v", e.Index, e.Err)
}

// Unwrap returns the cause.
func (e *EntryError) Unwrap() error { return e.Err }

// checkedLog is the store that CheckedLog returns.
type checkedLog struct{ raft.LogStore }

// CheckedLog wraps a log store with a checksum over each entry's contents. GetLog returns an
// *EntryError if the checksum is wrong or missing. Without this check, raft would panic on a corrupt configuration,
// truncate committed entries because of a wrong term, or replicate a corrupt command.
func CheckedLog(under raft.LogStore) raft.LogStore { return checkedLog{under} }

// GetLog implements raft.LogStore.
func (c checkedLog) GetLog(index uint64, entry *raft.Log) error {
	if err := c.LogStore.GetLog(index, entry); err != nil {
		return err
	}
	if err := checkEntry(index, entry); err != nil {
		return &EntryError{index, err}
	}
	entry.Extensions = ownExtensions(entry)
	return nil
}

// StoreLog implements raft.LogStore.
func (c checkedLog) StoreLog(entry *raft.Log) error { return c.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. It does not modify the entries, which raft and its cache still use.
func (c checkedLog) StoreLogs(entries []*raft.Log) error {
	sealed, seals := make([]raft.Log, len(entries)), make([]byte, 0, len(entries)*entrySealSize)
	stored := make([]*raft.Log, len(entries))
	for i, e := range entries {
		start := len(seals)
		seals = binary.BigEndian.AppendUint32(append(seals, formatFor(e.Extensions)), entryChecksum(e, e.Extensions))
		seals = append(seals, e.Extensions...)
		sealed[i], stored[i] = *e, &sealed[i]
		sealed[i].Extensions = seals[start:len(seals):len(seals)]
	}
	return c.LogStore.StoreLogs(stored)
}

func formatFor(extensions []byte) byte {
	if len(extensions) > 0 {
		return extendedFormat
	}
	return entryFormat
}

// ownExtensions returns a stored entry's original extensions, without the checksum.
func ownExtensions(stored *raft.Log) []byte {
	if len(stored.Extensions) <= entrySealSize {
		return nil
	}
	return stored.Extensions[entrySealSize:]
}

func entryChecksum(e *raft.Log, extensions []byte) uint32 {
	var head [18]byte
	head[0] = formatFor(extensions)
	binary.BigEndian.PutUint64(head[1:], e.Index)
	binary.BigEndian.PutUint64(head[9:], e.Term)
	head[17] = byte(e.Type)
	sum := crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, e.Data)
	if len(extensions) == 0 {
		return sum
	}
	sum = crc32.Update(sum, castagnoli, extensions)
	return crc32.Update(sum, castagnoli, binary.BigEndian.AppendUint64(head[:0], uint64(len(extensions))))
}

// checkEntry verifies an entry in its stored form.
func checkEntry(index uint64, e *raft.Log) error {
	switch {
	case e.Index != index:
		return fmt.Errorf("it says that it is entry %d", e.Index)
	case len(e.Extensions) < entrySealSize || e.Extensions[0] != formatFor(ownExtensions(e)):
		return errors.New("it has no checksum")
	case binary.BigEndian.Uint32(e.Extensions[1:]) != entryChecksum(e, ownExtensions(e)):
		return errors.New("its checksum does not match its term, type and data")
	}
	return nil
}
