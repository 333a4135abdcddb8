package native

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// These limit a copy of a package's directory, since each process gets its own.
const maxCopiedBytes, maxCopiedEntries = 16 << 20, 2000

// copyPackage copies the directory dir, whose path has no links, to the same path below parent, and returns that.
// Files beyond the limits, and the rest of the checkout, become symbolic links. The sandbox denies writes through them.
func copyPackage(dir, parent string) (string, error) {
	c := &copier{parent: parent, bytes: maxCopiedBytes, entries: maxCopiedEntries}
	entries, err := os.ReadDir(dir)
	if err == nil {
		err = c.copyDir(dir, entries)
	}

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

// copier copies files to their paths below parent. bytes and entries are the rest of its limits.
type copier struct {
	parent  string
	bytes   int64
	entries int
}

func (c *copier) copyDir(dir string, entries []fs.DirEntry) error {
	c.entries -= len(entries)

	// Other packages must not use up the limits before the files that tests need.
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
		if entries, err := os.ReadDir(from); err == nil && len(entries) <= c.entries {
			return c.copyDir(from, entries)
		}
	case info.Mode().IsRegular() && info.Size() <= c.bytes:
		if contents, err := os.ReadFile(from); err == nil {
			c.bytes -= info.Size()
			return os.WriteFile(to, contents, info.Mode().Perm())
		}
	}

	target, _ := os.Readlink(from) // it is "" for any other file
	return os.Symlink(cmp.Or(target, from), to)
}
