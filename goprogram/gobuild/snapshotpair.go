package gobuild

import (
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// PairSignatures lists the forms of a program's own Snapshot and Restore, for messages.
const PairSignatures = `    func (s *State) Snapshot() ([]byte, error)   or   Snapshot(w io.Writer) error
    func (s *State) Restore(data []byte) error   or   Restore(r io.Reader) error`

// snapshotPair has the methods by which a Raft of the user's would save and load the state.
type snapshotPair struct {
	// Both are nil unless both exist, with fitting signatures.
	snapshot, restore *types.Func
	// mismatch is a method with one of the names and another signature, or nil.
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

func isSnapshot(fn *types.Func) bool {
	params := gotypes.Params(fn)
	results, _ := gotypes.Results(fn)
	if len(params) == 0 {
		return len(results) == 1 &&
			(gotypes.IsByteSlice(results[0]) || gotypes.IsStream(results[0], "Reader", "ReadCloser"))
	}
	return len(params) == 1 && gotypes.IsStream(params[0].Type(), "Writer", "WriteCloser") && isAtMostCount(results)
}

func isRestore(fn *types.Func) bool {
	params := gotypes.Params(fn)
	results, _ := gotypes.Results(fn)
	if len(params) != 1 || fn.Signature().Variadic() {
		return false
	}
	t := params[0].Type()
	return gotypes.IsByteSlice(t) && len(results) == 0 ||
		gotypes.IsStream(t, "Reader", "ReadCloser") && isAtMostCount(results)
}

// isAtMostCount reports whether results is empty, or is a number of bytes.
func isAtMostCount(results []types.Type) bool {
	return len(results) == 0 || len(results) == 1 && (results[0] == types.Typ[types.Int] ||
		results[0] == types.Typ[types.Int64])
}

// streams reports whether fn belongs to the pair and uses package io, so that no message can call it.
func (p snapshotPair) streams(fn *types.Func) bool {
	if p.snapshot == nil || fn != p.snapshot && fn != p.restore {
		return false
	}
	if params := gotypes.Params(fn); len(params) > 0 {
		return !gotypes.IsByteSlice(params[0].Type())
	}
	results, _ := gotypes.Results(fn)
	return !gotypes.IsByteSlice(results[0])
}

// has reports whether m belongs to the pair.
func (p snapshotPair) has(m method) bool { return m.fn == p.snapshot || m.fn == p.restore }
