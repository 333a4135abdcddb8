package runner

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// LogIndex tracks the log indexes that the module of a raft.FSM gives its entries, so that the host knows them without
// asking. The zero value stands for a new machine.
type LogIndex struct {
	// last is the index of the latest entry, or the index before next after a gap.
	last uint64
	// next is the index of the next entry, or 0 for metadata.FirstIndex.
	next uint64
}

// Next returns the index of the next entry.
func (x LogIndex) Next() uint64 { return cmp.Or(x.next, metadata.FirstIndex) }

// Advanced returns x after an entry.
func (x LogIndex) Advanced() LogIndex { return LogIndex{last: x.Next(), next: x.Next() + 1} }

// SkippedTo returns x after a call of metadata.SkipExport.
func (x LogIndex) SkippedTo(index uint64) LogIndex {
	const most = 1 << 62 // the module refuses more
	if index > x.last && index <= most {
		return LogIndex{last: index - 1, next: index}
	}
	return x
}

// followIndex updates Position.indexes after s, a call of the update m. It makes a copy, since saved states share the
// slice.
func (r *Runner) followIndex(s *sequence.Step, m *Method) {
	i := r.fsmOf(m)
	if i < 0 || s.Inert {
		return
	}

	indexes := make([]LogIndex, len(r.Apps))
	copy(indexes, r.indexes)
	switch arg := bytes.TrimPrefix(s.Arg, m.Header); {
	case m.Export == metadata.ApplyExport:
		indexes[i] = indexes[i].Advanced()
	case m.Export == metadata.SkipExport && len(arg) == 8:
		indexes[i] = indexes[i].SkippedTo(binary.LittleEndian.Uint64(arg))
	}
	r.indexes = indexes
}

// indexMessage returns a Candid message with the index of the entry that a call of m has just applied, or nil for any
// other call. Later calls can use the value: machines use indexes as IDs, often without returning them.
func (r *Runner) indexMessage(m *Method) []byte {
	i := r.fsmOf(m)
	if i < 0 || r.indexes == nil || m.Export != metadata.ApplyExport {
		return nil
	}
	const oneNat64 = "DIDL\x00\x01\x78"
	return binary.LittleEndian.AppendUint64([]byte(oneNat64), r.indexes[i].last)
}

// fsmOf returns the position in Apps of the raft.FSM that has the method m, or -1. It also returns -1 for a restored
// machine, whose indexes are not known.
func (r *Runner) fsmOf(m *Method) int {
	return slices.IndexFunc(r.Apps, func(a *App) bool { return a.FSM != nil && !a.Restored && a.Name == m.Canister })
}
