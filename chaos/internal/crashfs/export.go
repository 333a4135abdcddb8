package crashfs

import (
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/layout"
)

// Export links the files of a checkpoint with the given log index into the new directory to, where only a change in
// place reaches them, and returns their total size. It does nothing, and returns 0, if there is no such checkpoint
// or a fault has ever damaged a file: checkpoints share files.
func (f *FS) Export(index uint64, to string) (size int64, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	root := f.dirs["."].now
	for _, name := range slices.Sorted(maps.Keys(root)) {
		if c, ok := layout.ParseCheckpoint(name); ok && c.Index == index && !f.damaged {
			return root[name].folder.export(to)
		}
	}
	return 0, nil
}

func (d *folder) export(to string) (size int64, err error) {
	if err := os.Mkdir(to, 0o755); err != nil {
		return 0, err
	}
	for name, node := range d.now {
		if err := os.Link(node.path, filepath.Join(to, name)); err != nil {
			return 0, err
		}
		size += node.size
	}
	return size, nil
}
