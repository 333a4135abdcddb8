package usercache

import (
	"crypto/rand"
	"os"
	"path/filepath"
)

// Link makes name a symbolic link to target in the cache's folder, and returns its absolute path, or "" if it cannot.
// Links take no space, and are never evicted.
func (c *Cache) Link(name, target string) (path string) {
	c.use(func(f folder) {
		if old, _ := f.Readlink(name); old != target {
			temporary := rand.Text() + temporarySuffix
			if f.Symlink(target, temporary) != nil || f.Rename(temporary, name) != nil {
				_ = f.Remove(temporary)
				return
			}
		}

		// The caller uses the path, not the open folder. Another user's link on that path could be redirected later.
		if info, err := os.Lstat(c.dir); err == nil && isOwn(info) {
			path, _ = filepath.Abs(filepath.Join(c.dir, name))
		}
	})
	return path
}
