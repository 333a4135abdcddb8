package ground

import (
	"maps"
	"slices"

	"github.com/hashicorp/raft"
)

// Image is what a log device holds: a contiguous log, and the small values of the stable store. The entries themselves
// are never changed.
type Image struct {
	First uint64 // of entries[0]; 1 if there are none and never were
	Log   []*raft.Log
	small map[string][]byte
}

// NewImage is what a new device holds.
func NewImage() Image { return Image{First: 1, small: map[string][]byte{}} }

// Clone copies an image, so that either can change.
func (m *Image) Clone() Image {
	return Image{First: m.First, Log: slices.Clone(m.Log), small: maps.Clone(m.small)}
}

// Last is the index of the last entry; First-1 if there is none.
func (m *Image) Last() uint64 { return m.First + uint64(len(m.Log)) - 1 }

// At is the entry of an index, nil if it is not there.
func (m *Image) At(index uint64) *raft.Log {
	if len(m.Log) == 0 || index < m.First || index > m.Last() {
		return nil
	}
	return m.Log[index-m.First]
}
