package raftguard

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/hashicorp/raft"
)

// A stored value has one of two formats. A number is 8 bytes, big endian.
//
//	strictFormat    the format (1 byte), checksum (4), value
//	suffixFormat    value, checksum (4), the format (1)
//
// The checksum is the CRC-32C, big endian, of: the format, the length of the key (1 byte), key, value. In suffixFormat,
// plain raft on raft-boltdb reads the right term.
//
// A new replica writes every key before its first log entry, so a key that is missing later counts as corruption.
const (
	strictFormat   = 1
	suffixFormat   = 2
	stableSealSize = 5
)

// installedKey stores the index of the newest checkpoint that this replica has acknowledged to a leader.
var installedKey = []byte("LockstepInstalled")

// The keys that raft uses in the stable store.
var (
	termKey     = []byte("CurrentTerm")
	voteTermKey = []byte("LastVoteTerm")
	voteKey     = []byte("LastVoteCand")
)

// StableError reports a corrupt value in the stable store, such as the term or the vote. A replica that used it could
// vote twice in one term.
type StableError struct {
	Key string
	// Err describes the corruption.
	Err error
}

func (e *StableError) Error() string {
	return fmt.Sprintf("value %s of the stable store is corrupt: %v", e.Key, e.Err)
}

// Unwrap returns the cause.
func (e *StableError) Unwrap() error { return e.Err }

// checkedStable is the store that CheckedStable and StrictStable return. It reads values in both strictFormat and
// suffixFormat, and writes them in the one that its format field names.
type checkedStable struct {
	under  raft.StableStore
	format byte
}

// CheckedStable wraps a stable store with a checksum for each value. Get and GetUint64 return a *StableError for a
// corrupt value, and ErrNotAdopted for a term that plain raft has written.
func CheckedStable(under raft.StableStore) raft.StableStore {
	return checkedStable{under, suffixFormat}
}

// StrictStable is like CheckedStable, but for a store that is never used by raft without these guards. A term without a
// checksum is therefore reported as corrupt, and Open does not call Adopt. It writes the format of the data folders of
// package node. It calls only Set and Get on under.
func StrictStable(under raft.StableStore) raft.StableStore { return checkedStable{under, strictFormat} }

// Set implements raft.StableStore.
func (c checkedStable) Set(key, value []byte) error {
	sum := binary.BigEndian.AppendUint32(nil, stableChecksum(c.format, key, value))
	if c.format == strictFormat {
		return c.under.Set(key, slices.Concat([]byte{strictFormat}, sum, value))
	}
	return c.under.Set(key, slices.Concat(value, sum, []byte{suffixFormat}))
}

// Get implements raft.StableStore.
func (c checkedStable) Get(key []byte) ([]byte, error) {
	value, err := c.under.Get(key)
	// raft.StableStore allows a store to report a missing key as an empty value.
	if err == nil && len(value) == 0 && c.format == suffixFormat {
		err = errors.New("not found")
	}
	if err == nil {
		value, err = unseal(key, value)
	}
	if err != nil && c.format == suffixFormat && bytes.Equal(key, termKey) {
		// An error from isPlain is ignored: err already reports it.
		if plain, _ := isPlain(c.under); plain {
			return nil, ErrNotAdopted
		}
	}
	if isMissing(err) {
		return nil, &missingError{err}
	}
	return value, err
}

// unseal returns a stored value without its checksum, or a *StableError.
func unseal(key, stored []byte) ([]byte, error) {
	n := len(stored) - stableSealSize
	matches := func(format byte, sum, value []byte) bool {
		return binary.BigEndian.Uint32(sum) == stableChecksum(format, key, value)
	}
	switch {
	case n < 0 || stored[0] != strictFormat && stored[len(stored)-1] != suffixFormat:
		return nil, &StableError{string(key), errors.New("it has no checksum")}
	case stored[0] == strictFormat && matches(strictFormat, stored[1:], stored[stableSealSize:]):
		return stored[stableSealSize:], nil
	case stored[len(stored)-1] == suffixFormat && matches(suffixFormat, stored[n:], stored[:n]):
		return stored[:n:n], nil
	}
	return nil, &StableError{string(key), errors.New("its checksum does not match")}
}

// missingError is the error of a checksummed store for a missing key. It has the same text as the underlying store's
// error, because raft recognises a missing key by that text.
type missingError struct{ error }

func (e *missingError) Unwrap() error { return e.error }

// SetUint64 implements raft.StableStore.
func (c checkedStable) SetUint64(key []byte, value uint64) error {
	return c.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 implements raft.StableStore.
func (c checkedStable) GetUint64(key []byte) (uint64, error) {
	value, err := c.Get(key)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, &StableError{string(key), fmt.Errorf("a number cannot have %d bytes", len(value))}
	}
	return binary.BigEndian.Uint64(value), nil
}

func stableChecksum(format byte, key, value []byte) uint32 {
	head := append([]byte{format, byte(len(key))}, key...)
	return crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, value)
}

// isMissing reports whether err means that a key is not in the stable store. Like raft, it matches the error text.
func isMissing(err error) bool { return err != nil && err.Error() == "not found" }

// initStable writes the keys that a new replica's stable store lacks: an empty vote, and zero for the vote's term and
// for installedKey. The second argument says whether the replica has run before. A lost key is not written but reported
// as a *StableError. A key counts as lost if it is the term of a replica that has run before, or if a checksummed store
// has a term but lacks that key.
func initStable(stable raft.StableStore, hasRun bool) error {
	term, err := stable.GetUint64(termKey)
	if err != nil && !isMissing(err) {
		return err
	}
	// Test the value, not the error: an in-memory store returns 0 without an error for a missing number.
	began := term > 0
	if hasRun && !began {
		return &StableError{string(termKey), errors.New("it is gone")}
	}
	found := func(key []byte, err error, set func() error) error {
		var checked *missingError
		switch {
		case errors.As(err, &checked) && began:
			return &StableError{string(key), errors.New("it is gone")}
		case isMissing(err):
			return set()
		}
		return err
	}
	_, err = stable.Get(voteKey)
	if err := found(voteKey, err, func() error { return stable.Set(voteKey, []byte{}) }); err != nil {
		return err
	}
	for _, key := range [][]byte{voteTermKey, installedKey} {
		_, err := stable.GetUint64(key)
		if err := found(key, err, func() error { return stable.SetUint64(key, 0) }); err != nil {
			return err
		}
	}
	return nil
}
