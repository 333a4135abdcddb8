package usercache

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"
)

const (
	treeSuffix = ".tree"
	// treeNameBytes is the length of the hash in the name of a tree.
	treeNameBytes = 12
	// treeLifetime is the time after which an unused tree is removed. Trees are small, and do not count towards Limit.
	treeLifetime = 30 * 24 * time.Hour
)

// Tree is a folder with the contents of files and the targets of symbolic links, by their slash paths.
type Tree struct {
	Files map[string][]byte
	Links map[string]string
}

// Place creates or repairs a tree in the cache, and returns its absolute path, or "" if it cannot. Equal trees have the
// same path.
func (c *Cache) Place(t Tree) (dir string) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %q", t.Files, t.Links)) // fmt sorts the keys
	name := fmt.Sprintf("%x%s", sum[:treeNameBytes], treeSuffix)

	c.use(func(f folder) {
		_ = f.Chtimes(name, time.Time{}, time.Now()) // as in touch
		f.evictTrees()
		if f.writeTree(name, t) != nil {
			return
		}

		// The caller uses the path, not the open folder. Another user's link at that path could be redirected later.
		if info, err := os.Lstat(c.dir); err == nil && isOwn(info) {
			dir, _ = filepath.Abs(filepath.Join(c.dir, name))
		}
	})
	return dir
}

// writeTree writes what a tree lacks. Another command may be writing the same tree, or may have been killed doing so.
func (f folder) writeTree(root string, t Tree) error {
	for name, want := range t.Files {
		name = path.Join(root, name)
		if got, err := f.ReadFile(name); err == nil && bytes.Equal(got, want) {
			continue
		}
		err := cmp.Or(f.MkdirAll(path.Dir(name), 0o700), writeFile(f.Root, name, bytes.NewReader(want)))
		if err != nil {
			return err
		}
	}

	for name, target := range t.Links {
		name = path.Join(root, name)
		if _, err := f.Lstat(name); err == nil {
			continue
		}
		err := cmp.Or(f.MkdirAll(path.Dir(name), 0o700), f.Symlink(target, name))
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

func (f folder) evictTrees() {
	// The user chooses the folder, and may keep other files with this suffix in it.
	names, _ := fs.Glob(f.FS(), strings.Repeat("[0-9a-f]", 2*treeNameBytes)+treeSuffix)
	for _, name := range names {
		if info, err := f.Lstat(name); err == nil && time.Since(info.ModTime()) > treeLifetime {
			_ = f.RemoveAll(name) // another command may have been faster
		}
	}
}
