package ground

import (
	"maps"
	"slices"

	"github.com/hashicorp/raft"
)

// Image is the contents of a simulated disk: a contiguous log and the values of the stable store. Its entries are
// immutable.
type Image struct {
	First uint64 // index of Log[0]; 1 for a new log
	Log   []*raft.Log
	small map[string][]byte
}

// NewImage returns the contents of a new disk.
func NewImage() Image { return Image{First: 1, small: map[string][]byte{}} }

// Clone returns an independent copy of the image.
func (m *Image) Clone() Image {
	return Image{First: m.First, Log: slices.Clone(m.Log), small: maps.Clone(m.small)}
}

// Last returns the index of the last entry; First-1 if there is none.
func (m *Image) Last() uint64 { return m.First + uint64(len(m.Log)) - 1 }

// At returns the entry at an index, or nil.
func (m *Image) At(index uint64) *raft.Log {
	if len(m.Log) == 0 || index < m.First || index > m.Last() {
		return nil
	}
	return m.Log[index-m.First]
}
