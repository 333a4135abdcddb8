package gobuild

import (
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// PairSignatures lists the forms of a program's own Snapshot and Restore, for messages.
const PairSignatures = `    func (s *State) Snapshot() ([]byte, error)   or   Snapshot(w io.Writer) error
    func (s *State) Restore(data []byte) error   or   Restore(r io.Reader) error`

// snapshotPair has the methods Snapshot and Restore of an ordinary program's state, by which the user's own Raft would
// save and load it. Lockstep does not need them to run the program, but twins can test them.
type snapshotPair struct {
	// snapshot is nil unless both methods exist, with fitting signatures.
	snapshot *types.Func
	// restore is nil if snapshot is.
	restore *types.Func
	// mismatch is a method that has one of the two names but an unsupported signature, or nil.
	mismatch *types.Func
}

// findPair returns the pair of a state. An ignored method counts: that directive only hides it from clients.
func findPair(state types.Type) snapshotPair {
	switch snapshot, restore := gotypes.Method(state, "Snapshot"), gotypes.Method(state, "Restore"); {
	case snapshot != nil && !isSnapshot(snapshot):
		return snapshotPair{mismatch: snapshot}
	case restore != nil && !isRestore(restore):
		return snapshotPair{mismatch: restore}
	case snapshot != nil && restore != nil:
		return snapshotPair{snapshot: snapshot, restore: restore}
	}
	return snapshotPair{}
}

// isSnapshot reports whether fn returns bytes or a reader, or writes to a writer.
func isSnapshot(fn *types.Func) bool {
	params := gotypes.Params(fn)
	results, _ := gotypes.Results(fn)
	if len(params) == 0 {
		return len(results) == 1 &&
			(gotypes.IsByteSlice(results[0]) || gotypes.IsIOType(results[0], "Reader", "ReadCloser"))
	}
	return len(params) == 1 && gotypes.IsIOType(params[0].Type(), "Writer", "WriteCloser") && isAtMostCount(results)
}

// isRestore reports whether fn takes bytes or a reader.
func isRestore(fn *types.Func) bool {
	params := gotypes.Params(fn)
	results, _ := gotypes.Results(fn)
	if len(params) != 1 || fn.Signature().Variadic() {
		return false
	}
	t := params[0].Type()
	return (gotypes.IsByteSlice(t) && len(results) == 0) ||
		(gotypes.IsIOType(t, "Reader", "ReadCloser") && isAtMostCount(results))
}

// isAtMostCount reports whether results is empty, or is a number of bytes.
func isAtMostCount(results []types.Type) bool {
	return len(results) == 0 ||
		(len(results) == 1 && (results[0] == types.Typ[types.Int] || results[0] == types.Typ[types.Int64]))
}

// usesStream reports whether fn belongs to the pair and uses package io, so that no message can call it.
func (p snapshotPair) usesStream(fn *types.Func) bool {
	if p.snapshot == nil || (fn != p.snapshot && fn != p.restore) {
		return false
	}
	if params := gotypes.Params(fn); len(params) > 0 {
		return !gotypes.IsByteSlice(params[0].Type())
	}
	results, _ := gotypes.Results(fn)
	return !gotypes.IsByteSlice(results[0])
}

// contains reports whether m belongs to the pair.
func (p snapshotPair) contains(m method) bool { return m.fn == p.snapshot || m.fn == p.restore }
