package crashfs

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// CorruptNewest corrupts a random file of the newest checkpoint. It returns the checkpoint's log index, the file's name
// and a description. The index is 0 if nothing was corrupted.
func (f *FS) CorruptNewest(mode plan.Mode, r *rand.Rand) (index uint64, name, what string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	newest, highest := "", layout.Checkpoint{}
	for name := range f.dirs["."].now {
		if c, ok := layout.ParseCheckpoint(name); ok && c.Compare(highest) >= 0 {
			newest, highest, index = name, c, c.Index
		}
	}
	d := f.dirs[newest]
	if d == nil {
		return 0, "", ""
	}
	var names []string
	for name := range d.now {
		names = append(names, name)
	}
	slices.Sort(names)
	name = names[r.IntN(len(names))]
	node := d.now[name]
	data, err := os.ReadFile(node.path)
	if err != nil || len(data) == 0 {
		return 0, "", ""
	}
	corrupted, what := corruptBytes(slices.Clone(data), mode, r)
	if what != "" && isSuperseded(filepath.Join(f.Tree(), newest), name, data, corrupted) {
		what += history.InSupersededPages
	}
	if what == "" || f.replaceLocked(node, corrupted) != nil {
		return 0, "", ""
	}
	return index, name, fmt.Sprintf("%s of %s: %s", name, newest, what)
}

// MarkCorrupted records that a fault changes the file in place.
func (f *FS) MarkCorrupted(file os.FileInfo) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.damaged = true
	for _, d := range f.dirs {
		node := d.now[file.Name()]
		if node == nil {
			continue
		}
		if info, err := os.Stat(node.path); err == nil && os.SameFile(info, file) {
			node.corrupted = true
		}
	}
}

// NewestCheckpoints returns the indexes of the newest valid and the newest corrupted checkpoint, or 0 for none.
func (f *FS) NewestCheckpoints() (valid, corrupted uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, node := range f.dirs["."].now {
		c, ok := layout.ParseCheckpoint(name)
		if !ok || node.folder == nil {
			continue
		}
		if slices.ContainsFunc(slices.Collect(maps.Values(node.folder.now)),
			func(n *inode) bool { return n.corrupted }) {
			corrupted = max(corrupted, c.Index)
		} else {
			valid = max(valid, c.Index)
		}
	}
	return valid, corrupted
}

// replaceLocked replaces a file's contents under all its names. Existing mappings keep the old contents.
func (f *FS) replaceLocked(node *inode, data []byte) error {
	f.next++
	home := filepath.Join(f.Home, "inodes", fmt.Sprint(f.next))
	if err := os.WriteFile(home, data, 0o644); err != nil {
		return err
	}
	node.path, node.size, node.synced, node.corrupted = home, int64(len(data)), int64(len(data)), true
	f.damaged = true
	for dir, d := range f.dirs {
		for name, n := range d.now {
			if n != node {
				continue
			}
			path := filepath.Join(f.Tree(), dir, name)
			if err := errors.Join(os.Remove(path), os.Link(home, path)); err != nil {
				return err
			}
		}
	}
	return nil
}

// corruptBytes corrupts data, and returns the result and a description.
func corruptBytes(data []byte, mode plan.Mode, r *rand.Rand) ([]byte, string) {
	at := r.IntN(len(data))
	switch mode {
	case plan.Truncate:
		return data[:at], fmt.Sprintf("cut at %d", at)
	case plan.Extend:
		return append(data, 1, 2, 3), "three bytes longer"
	case plan.Zero:
		end := min(at+512, len(data))
		if len(strings.Trim(string(data[at:end]), "\x00")) == 0 {
			data[at] ^= 1
			return data, fmt.Sprintf("bit flipped at %d", at)
		}
		clear(data[at:end])
		return data, fmt.Sprintf("zeros from %d to %d", at, end)
	case plan.Swap, plan.Stale:
		if len(data) < 1024 || string(data[:512]) == string(data[512:1024]) {
			break
		}
		first := append([]byte(nil), data[:512]...)
		copy(data, data[512:1024])
		copy(data[512:], first)
		return data, "two sectors swapped"
	}
	data[at] ^= 1 << r.IntN(8)
	return data, fmt.Sprintf("bit flipped at %d", at)
}
