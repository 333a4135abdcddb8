package native

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Some tests write in their package's directory, which the sandbox denies. This file makes a private copy of that
// directory for them (see Process.InCopy).

// These limit the bytes and the directory entries of a copy, since each process gets its own.
const maxCopiedBytes, maxCopiedEntries = 16 << 20, 2000

// copyPackage copies the directory dir, whose path has no links, to the same path below parent, and returns the copy.
// Files beyond the limits, and the rest of the checkout, become symbolic links. The sandbox denies writes through them.
func copyPackage(dir, parent string) (string, error) {
	c := &copier{parent: parent, bytesLeft: maxCopiedBytes, entriesLeft: maxCopiedEntries}
	entries, err := os.ReadDir(dir)
	if err == nil {
		err = c.copyDir(dir, entries)
	}

	// Link to the siblings at each level up to the checkout's root, so that relative paths such as ../testdata work.
	for child, root := dir, checkoutRoot(dir); child != root && err == nil; child = filepath.Dir(child) {
		siblings, _ := os.ReadDir(filepath.Dir(child)) // a test could not list them either
		for _, e := range siblings {
			if path := filepath.Join(filepath.Dir(child), e.Name()); path != child {
				err = cmp.Or(err, os.Symlink(path, filepath.Join(parent, path)))
			}
		}
	}
	return filepath.Join(parent, dir), err
}

// checkoutRoot returns the outermost module, workspace or repository that contains dir, or else dir.
func checkoutRoot(dir string) string {
	for root := dir; ; dir = filepath.Dir(dir) {
		for _, marker := range []string{"go.mod", "go.work", ".git"} {
			if _, err := os.Lstat(filepath.Join(dir, marker)); err == nil {
				root = dir
			}
		}
		if dir == filepath.Dir(dir) {
			return root
		}
	}
}

// copier copies files to the same absolute paths below parent.
type copier struct {
	parent string
	// bytesLeft is the number of bytes that may still be copied.
	bytesLeft int64
	// entriesLeft is the number of directory entries that may still be created.
	entriesLeft int
}

// copyDir copies the directory dir, which has the given entries.
func (c *copier) copyDir(dir string, entries []fs.DirEntry) error {
	c.entriesLeft -= len(entries)

	// Copy files first, and then testdata. Subdirectories with other packages must not use up the limits before them.
	rank := func(e fs.DirEntry) int {
		switch {
		case !e.IsDir():
			return 0
		case e.Name() == "testdata":
			return 1
		}
		return 2
	}
	slices.SortStableFunc(entries, func(a, b fs.DirEntry) int { return rank(a) - rank(b) })

	err := os.MkdirAll(filepath.Join(c.parent, dir), 0o700)
	for _, e := range entries {
		err = cmp.Or(err, c.copy(filepath.Join(dir, e.Name())))
	}
	return err
}

// copy copies a file or a directory, or links to it if it is too large or cannot be read.
func (c *copier) copy(from string) error {
	to := filepath.Join(c.parent, from)
	switch info, err := os.Lstat(from); {
	case err != nil, info.Name() == ".git", from == c.parent: // TMPDIR may be in the package
	case info.IsDir():
		if entries, err := os.ReadDir(from); err == nil && len(entries) <= c.entriesLeft {
			return c.copyDir(from, entries)
		}
	case info.Mode().IsRegular() && info.Size() <= c.bytesLeft:
		if contents, err := os.ReadFile(from); err == nil {
			c.bytesLeft -= info.Size()
			return os.WriteFile(to, contents, info.Mode().Perm())
		}
	}

	// A symbolic link keeps its target. Anything else becomes a link to the original.
	target, _ := os.Readlink(from)
	return os.Symlink(cmp.Or(target, from), to)
}
