//go:build linux && amd64

package powerloss

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// losePower simulates a power loss in the directory. If r is nil, it undoes all unsynced changes. Otherwise it undoes a
// random subset, chosen with r.
func (d *disk) losePower(r *rand.Rand) (loss Loss, err error) {
	if d.verify(d.top); d.err != nil {
		return loss, d.err
	}
	operations := d.undoOperations(r)
	loss.Lost = operations
	d.walk(d.top, func(n *node) {
		undone, err := n.undo(r)
		loss.Lost, loss.Torn = loss.Lost+undone.Lost, loss.Torn+undone.Torn
		d.fail(err)
	})
	if operations > 0 && d.err == nil {
		d.fail(d.rebuild())
	}
	if d.err != nil {
		return loss, d.err
	}
	return loss, d.reset()
}

// walk visits the nodes below a directory in the order of their names, so that a seed always has the same effect.
func (d *disk) walk(dir *node, visit func(*node)) {
	for _, name := range slices.Sorted(maps.Keys(dir.entries)) {
		visit(dir.entries[name])
		d.walk(dir.entries[name], visit)
	}
}

// verify records an error (see disk.fail) if the real entries in or below dir differ from the model's.
func (d *disk) verify(dir *node) {
	names := slices.Collect(maps.Keys(dir.entries))
	if dir == d.top {
		names = append(names, filepath.Base(d.path))
	} else {
		entries, err := os.ReadDir(dir.handle())
		d.fail(err)
		for _, e := range entries {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		switch n, err := d.find(slot{dir, name}); {
		case err != nil || n != dir.entries[name]:
			d.fail(fmt.Errorf("%s was changed by a call that the model did not see", filepath.Join(dir.name(), name)))
		case n != nil && n.entries != nil:
			d.verify(n)
		}
	}
}

// undo applies a power loss to a node's contents and permissions. Calling it again, as for a file with several hard
// links, does nothing.
func (n *node) undo(r *rand.Rand) (loss Loss, err error) {
	if len(n.edits) > 0 {
		loss, err = n.undoEdits(r)
	}
	version := 0
	if r != nil && len(n.modes) > 0 {
		version = r.IntN(len(n.modes) + 1)
	}
	if version < len(n.modes) {
		loss.Lost++
		err = errors.Join(err, unix.Chmod(n.handle(), n.modes[version]))
	}
	n.edits, n.modes = nil, nil
	return loss, err
}

// rebuild replaces the real directory with one that has the model's entries.
func (d *disk) rebuild() error {
	temp, err := os.MkdirTemp(filepath.Dir(d.path), ".powerloss-")
	if err != nil {
		return err
	}
	name := filepath.Base(d.path)
	root := d.top.entries[name]
	if root != nil {
		err = build(root, filepath.Join(temp, name), map[*node]string{})
	}
	if err == nil {
		err = os.RemoveAll(d.path)
	}
	if err == nil && root != nil {
		err = os.Rename(filepath.Join(temp, name), d.path)
	}
	return errors.Join(err, os.RemoveAll(temp))
}

// build recreates the node n, and everything below it, at path. built maps each file that it has already created to its
// path, so that further names become hard links.
func build(n *node, path string, built map[*node]string) error {
	info := n.stat()
	switch {
	case built[n] != "":
		return os.Link(built[n], path)
	case n.kind == unix.S_IFLNK:
		target := make([]byte, unix.PathMax)
		length, err := unix.Readlinkat(n.fd, "", target)
		if built[n] = path; err != nil {
			return err
		}
		return os.Symlink(string(target[:length]), path)
	case n.kind == unix.S_IFREG && info.Nlink > 0:
		return unix.Linkat(unix.AT_FDCWD, n.handle(), unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW)
	case n.kind == unix.S_IFREG: // a file whose last name was removed cannot be linked again, so copy it
		built[n] = path
		return errors.Join(fsutil.CopyFile(n.handle(), path), unix.Chmod(path, info.Mode&permissions))
	}
	if err := os.Mkdir(path, 0o700); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(n.entries)) { // some file systems list entries by age
		if err := build(n.entries[name], filepath.Join(path, name), built); err != nil {
			return err
		}
	}
	return unix.Chmod(path, info.Mode&permissions)
}
