package raftguard

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// ErrNotAdopted reports stores that were written by hashicorp/raft without these guards, and so have no checksums yet.
// Call Adopt on them. No data is lost, and IsLoss is false for this error.
var ErrNotAdopted = errors.New("the stores hold data of raft without checksums: call raftguard.Adopt on them")

// Adopt and Release rewrite the log in batches. A batch is written once it reaches this many entries or bytes.
const (
	convertEntries = 1024 // plainEntries in internal/bolttest must be more than twice this
	convertBytes   = 8 << 20
)

// Adopt adds checksums to stores that plain raft (hashicorp/raft without these guards) has written. It does nothing to
// empty stores. Nor does it touch stores that already have checksums, in which an entry without one counts as corrupt.
// Call it while raft is stopped, and call it again if a crash interrupts it. It recognises plain raft's stores by the
// way the term is stored: as 8 bytes, as decimal digits, or where only GetUint64 finds it.
//
// Adopt rewrites each log entry in place, as raft-boltdb allows. A raft.MonotonicLogStore does not allow that, so Adopt
// returns an error for one and leaves it unchanged.
func Adopt(logs raft.LogStore, stable raft.StableStore) error {
	logs, stable = unwrapChecked(logs, stable)
	plain, err := isPlain(stable)
	if err != nil || !plain {
		return err
	}
	if err := convertLog(logs, CheckedLog(logs), true); err != nil {
		return fmt.Errorf("adopt the log: %w", err)
	}
	checked := CheckedStable(stable)
	vote, err := plainValue(stable, voteKey)
	if err == nil {
		err = checked.Set(voteKey, vote)
	}
	for _, key := range [][]byte{installedKey, termLostKey, joiningKey, conflictKey} {
		if err == nil {
			err = checked.SetUint64(key, 0)
		}
	}
	if err == nil {
		// Convert the term last: its checksum marks the stores as adopted.
		err = convertNumbers(stable, checked, voteTermKey, termKey)
	}
	if err != nil {
		return fmt.Errorf("adopt the term and the vote: %w", err)
	}
	return nil
}

// Release undoes Adopt: it removes the checksums, so that plain raft can use the stores again. It fails and changes
// nothing if an entry or value is corrupt, or if the replica started with empty stores and has not caught up yet. Like
// Adopt, it must be called while raft is stopped, and needs a log store that can rewrite entries in place.
func Release(logs raft.LogStore, stable raft.StableStore) error {
	logs, stable = unwrapChecked(logs, stable)
	plain, err := isPlain(stable)
	if err == nil && !plain {
		err = verifyStores(logs, stable)
	}
	if err != nil {
		return err
	}
	// Convert the term first, which marks the stores as plain raft's. After a crash, either Adopt or Release can then
	// finish the conversion.
	if err := convertNumbers(stable, bareStable{stable}, termKey, voteTermKey); err != nil {
		return fmt.Errorf("release the term: %w", err)
	}
	vote, err := plainValue(stable, voteKey)
	if err == nil {
		err = stable.Set(voteKey, vote)
	}
	if err != nil {
		return fmt.Errorf("release the vote: %w", err)
	}
	if err := convertLog(logs, logs, false); err != nil {
		return fmt.Errorf("release the log: %w", err)
	}
	return nil
}

// unwrapChecked unwraps stores that CheckedLog, CheckedStable or StrictStable returned. Other stores are returned as
// they are.
func unwrapChecked(logs raft.LogStore, stable raft.StableStore) (raft.LogStore, raft.StableStore) {
	if l, ok := logs.(checkedLog); ok {
		logs = l.LogStore
	}
	if s, ok := stable.(checkedStable); ok {
		stable = s.under
	}
	return logs, stable
}

// adoptChecked calls Adopt if logs came from CheckedLog and stable from CheckedStable. Otherwise it does nothing.
func adoptChecked(logs raft.LogStore, stable raft.StableStore) error {
	_, checked := logs.(checkedLog)
	if s, ok := stable.(checkedStable); checked && ok && s.format == suffixFormat {
		return Adopt(logs, stable)
	}
	return nil
}

// isPlain reports whether the stable store was last used by raft without these guards. Raft rewrites the term whenever
// it starts, so that is the case if the term has no checksum.
func isPlain(stable raft.StableStore) (bool, error) {
	stored, err := stable.Get(termKey)
	if err != nil && !isMissing(err) {
		return false, err
	}
	if len(stored) > 0 {
		return len(stored) == 8 || len(bytes.Trim(stored, "0123456789")) == 0, nil
	}
	term, err := stable.GetUint64(termKey) // raft.InmemStore stores numbers separately
	if isMissing(err) {
		return false, nil
	}
	return term > 0, err
}

// isMonotonic reports whether a log store, or the one below CheckedLog, only appends entries without gaps.
func isMonotonic(logs raft.LogStore) bool {
	logs, _ = unwrapChecked(logs, nil)
	m, ok := logs.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

func checkRewritable(logs raft.LogStore) error {
	if isMonotonic(logs) {
		return errors.New("the log store cannot rewrite entries: " +
			"keep it, and pass the stores to Open without CheckedLog and CheckedStable")
	}
	return nil
}

func verifyStores(logs raft.LogStore, stable raft.StableStore) error {
	if err := checkRewritable(logs); err != nil {
		return err
	}
	for _, key := range [][]byte{joiningKey, termLostKey} {
		if n, _ := StrictStable(stable).GetUint64(key); n != 0 {
			return errors.New("the replica has not caught up yet: start it, and wait until it has joined")
		}
	}
	last, err := logs.LastIndex()
	for _, key := range [][]byte{termKey, voteTermKey, voteKey} {
		if err == nil {
			if _, err = CheckedStable(stable).Get(key); isMissing(err) && last == 0 {
				err = nil
			} else if isMissing(err) {
				err = &StableError{string(key), errors.New("it is gone")}
			}
		}
	}
	if err != nil {
		return err
	}
	return eachEntry(CheckedLog(logs), func(*raft.Log) error { return nil })
}

// eachEntry calls do for each entry of a log. It skips gaps, which plain raft leaves after it installs a snapshot.
func eachEntry(logs raft.LogStore, do func(*raft.Log) error) error {
	first, err := logs.FirstIndex()
	if err != nil {
		return err
	}
	last, err := logs.LastIndex()
	for index := max(first, 1); index <= last && err == nil; index++ {
		e := new(raft.Log)
		if err = logs.GetLog(index, e); err == nil {
			err = do(e)
		} else if errors.Is(err, raft.ErrLogNotFound) {
			err = nil
		}
	}
	return err
}

// convertLog adds checksums to the entries of logs if seal is true, and removes them otherwise. Entries that are
// already in the wanted form are skipped. It reads from the first store and writes to the second, which must be the
// same one: wrapped in CheckedLog to add checksums, or unwrapped to remove them.
func convertLog(logs, to raft.LogStore, seal bool) error {
	if err := checkRewritable(logs); err != nil {
		return err
	}
	var batch []*raft.Log
	size := 0
	err := eachEntry(logs, func(e *raft.Log) (err error) {
		if sealed := checkEntry(e.Index, e) == nil; sealed == seal {
			return nil
		} else if sealed {
			e.Extensions = ownExtensions(e)
		}
		batch, size = append(batch, e), size+len(e.Data)+len(e.Extensions)
		if len(batch) == convertEntries || size >= convertBytes {
			err, batch, size = to.StoreLogs(batch), nil, 0
		}
		return err
	})
	if err != nil || len(batch) == 0 {
		return err
	}
	return to.StoreLogs(batch)
}

// plainValue returns a value without its checksum, if it has one. A missing value is empty.
func plainValue(stable raft.StableStore, key []byte) ([]byte, error) {
	stored, err := stable.Get(key)
	if isMissing(err) {
		return []byte{}, nil
	}
	if value, corrupt := unseal(key, stored); corrupt == nil {
		return value, nil
	}
	return stored, err
}

// convertNumbers reads the numbers under keys from stable, with or without checksums, and rewrites them with
// to.SetUint64. Both arguments must refer to the same store; the second is a wrapper that determines the new format. A
// missing number is written as 0.
func convertNumbers(stable, to raft.StableStore, keys ...[]byte) error {
	for _, key := range keys {
		n, err := StrictStable(stable).GetUint64(key)
		if err != nil {
			n, err = stable.GetUint64(key)
		}
		if err == nil || isMissing(err) {
			err = to.SetUint64(key, n)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// bareStable is the stable store through which Release writes numbers without checksums. Some stores keep the values of
// SetUint64 apart from those of Set. In those, it also removes the checksum from the copy that Set has stored.
type bareStable struct{ raft.StableStore }

// SetUint64 implements raft.StableStore.
func (b bareStable) SetUint64(key []byte, n uint64) error {
	if err := b.StableStore.SetUint64(key, n); err != nil {
		return err
	}
	if value, err := StrictStable(b.StableStore).Get(key); err == nil {
		return b.Set(key, value)
	}
	return nil
}
