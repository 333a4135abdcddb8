package gopackage

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gopackage/guest/codec"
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
	method := func(name string) *types.Func {
		if selection := types.NewMethodSet(state).Lookup(nil, name); selection != nil {
			return selection.Obj().(*types.Func)
		}
		return nil
	}

	switch snapshot, restore := method("Snapshot"), method("Restore"); {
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
	params := paramsOf(fn)
	results, _ := resultsOf(fn)
	if len(params) == 0 {
		return len(results) == 1 && (isByteSlice(results[0]) || isStream(results[0], "Reader", "ReadCloser"))
	}
	return len(params) == 1 && isStream(params[0].Type(), "Writer", "WriteCloser") && isAtMostCount(results)
}

func isRestore(fn *types.Func) bool {
	params := paramsOf(fn)
	results, _ := resultsOf(fn)
	if len(params) != 1 || fn.Signature().Variadic() {
		return false
	}
	t := params[0].Type()
	return isByteSlice(t) && len(results) == 0 || isStream(t, "Reader", "ReadCloser") && isAtMostCount(results)
}

func isByteSlice(t types.Type) bool {
	return types.Identical(t.Underlying(), types.NewSlice(types.Typ[types.Byte]))
}

// isStream reports whether t is one of the named interfaces of package io.
func isStream(t types.Type, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return isNamed(t, "io", name) })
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
	if params := paramsOf(fn); len(params) > 0 {
		return !isByteSlice(params[0].Type())
	}
	results, _ := resultsOf(fn)
	return !isByteSlice(results[0])
}

// pairExports returns the names of the pair's methods that clients can call. If they are the only updates, it returns
// none: generated calls would otherwise have nothing to call.
func (p *program) pairExports() (names []string) {
	others := false
	for _, m := range p.methods {
		if m.fn == p.pair.snapshot || m.fn == p.pair.restore {
			names = append(names, codec.SnakeCase(m.fn.Name()))
		} else if m.kind == update {
			others = true
		}
	}
	if !others {
		return nil
	}
	return names
}
