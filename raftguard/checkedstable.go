package raftguard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

// Each value that Raft keeps beside its log lies on the disk behind a checksum:
//
//	bytes  value
//	1      stableFormat
//	4      CRC-32C, big endian, of: stableFormat, length of the key (1 byte), key, value
//	       value; a number is 8 bytes, big endian
//
// All of them are there before the log has its first entry, so that one that is lost is noticed too.
const (
	stableFormat   = 1
	stableSealSize = 5
)

// installedKey is where the index of the newest checkpoint is that a leader was told is here.
var installedKey = []byte("LockstepInstalled")

// What Raft keeps, by its names.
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
	return fmt.Sprintf("value %s beside the log is damaged: %v", e.Key, e.Err)
}

// Unwrap returns the cause.
func (e *StableError) Unwrap() error { return e.Err }

// checkedStable is what CheckedStable gives.
type checkedStable struct{ under raft.StableStore }

// CheckedStable wraps a stable store with a checksum for each value. Get and GetUint64 return a *StableError for a
// corrupt value. Only under's Set and Get are called.
func CheckedStable(under raft.StableStore) raft.StableStore { return checkedStable{under} }

// Set implements raft.StableStore.
func (c checkedStable) Set(key, value []byte) error {
	sealed := binary.BigEndian.AppendUint32([]byte{stableFormat}, stableChecksum(key, value))
	return c.under.Set(key, append(sealed, value...))
}

// Get implements raft.StableStore.
func (c checkedStable) Get(key []byte) ([]byte, error) {
	sealed, err := c.under.Get(key)
	if err != nil {
		return nil, err
	}
	if len(sealed) < stableSealSize || sealed[0] != stableFormat {
		return nil, &StableError{string(key), errors.New("it has no checksum")}
	}
	value := sealed[stableSealSize:]
	if binary.BigEndian.Uint32(sealed[1:]) != stableChecksum(key, value) {
		return nil, &StableError{string(key), errors.New("its checksum is another one")}
	}
	return value, nil
}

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
		return 0, &StableError{string(key), fmt.Errorf("%d bytes are no number", len(value))}
	}
	return binary.BigEndian.Uint64(value), nil
}

func stableChecksum(key, value []byte) uint32 {
	head := append([]byte{stableFormat, byte(len(key))}, key...)
	return crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, value)
}

// isMissing reports whether a stable store has no such value. Raft too knows it by the text.
func isMissing(err error) bool { return err != nil && err.Error() == "not found" }

// initStable initialises the stable store of a replica that never had a term: no vote, and zero terms. If it had a
// term, according to lived or the store, a missing value is a *StableError. The term is written last.
func initStable(stable raft.StableStore, lived bool) error {
	term, err := stable.GetUint64(termKey)
	if err != nil && !isMissing(err) {
		return err
	}
	began := term > 0 // a store in memory gives 0 for a number that is missing
	if lived && !began {
		return &StableError{string(termKey), errors.New("it is gone")}
	}
	found := func(key []byte, err error, set func() error) error {
		switch {
		case isMissing(err) && began:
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
