package crashfs

import (
	"bytes"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/snapshot"
)

// isSuperseded reports whether two contents of a file of the checkpoint in dir differ only in pages that later layers
// have replaced. A stream leaves those pages out, so it stays valid. The file itself must not have changed yet.
func isSuperseded(dir, name string, before, after []byte) bool {
	if filepath.Ext(name) != ".pages" || len(before) != len(after) {
		return false
	}
	c, err := snapshot.OpenDirLazily(dir)
	if err != nil { // it is corrupt already
		return false
	}
	defer c.Close()

	// Memories with equal pages share a file, so a page is in use if any of them uses it.
	var file *snapshot.PageFile
	used := map[uint64]bool{}
	for _, m := range c.Memories {
		isFile := func(l *snapshot.PageFile) bool { return l.Entry.Name() == name }
		i := slices.IndexFunc(m.Layers, isFile)
		if i < 0 {
			continue
		}
		file = m.Layers[i]
		for _, at := range m.Pages() {
			used[at.Position] = used[at.Position] || isFile(m.Layers[at.Layer])
		}
	}
	if file == nil {
		return false
	}

	// With the superseded pages put back, nothing may differ.
	repaired := bytes.Clone(after)
	for position := range file.Len() {
		if start := uint64(file.DataOffset) + position*snapshot.PageSize; !used[position] {
			copy(repaired[start:start+snapshot.PageSize], before[start:])
		}
	}
	return bytes.Equal(repaired, before)
}
