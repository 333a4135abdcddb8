package usercache

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// Variable is the environment variable that names another folder for the cache, or is Off.
	Variable = "LOCKSTEP_CACHE"
	// Off is the value of Variable that disables the cache.
	Off = "off"

	entrySuffix     = ".cached"
	temporarySuffix = ".caching"
	// abandoned is the age from which a temporary file is taken to be left by a killed command.
	abandoned = time.Hour
)

// Limit is the size of a cache, in bytes. A program may change it only before its first use of this package.
var Limit int64 = 1 << 30

// Cache is a folder of cached files. It is safe for concurrent use. A nil Cache has no files and stores none.
type Cache struct {
	dir   string
	limit int64
}

// Default returns the cache in the folder that Variable names, or else in "lockstep" below os.UserCacheDir. It returns
// nil if the cache is disabled or the user has no cache folder.
func Default() *Cache {
	dir := os.Getenv(Variable)
	switch parent, err := os.UserCacheDir(); {
	case dir == Off, dir == "" && err != nil:
		return nil
	case dir == "":
		dir = filepath.Join(parent, "lockstep")
	}
	return At(dir)
}

// At returns the cache in dir. The folder and its parent are created on first use.
func At(dir string) *Cache { return &Cache{dir: filepath.Clean(dir), limit: Limit} }

// use calls do with the cache's folder if it is private. The folder is checked after it is opened, so that it cannot be
// exchanged in between.
func (c *Cache) use(do func(folder)) {
	if c == nil {
		return
	}
	// Not MkdirAll: root would create a home directory that is missing on purpose, such as /nonexistent.
	_, _ = os.Mkdir(filepath.Dir(c.dir), 0o700), os.Mkdir(c.dir, 0o700)
	root, err := os.OpenRoot(c.dir)
	if err != nil {
		return
	}
	defer root.Close()
	if info, err := root.Stat("."); err == nil && info.Mode().Perm()&0o077 == 0 && isOwn(info) {
		do(folder{root, c.limit})
	}
}

// Get returns the data that Put has stored under name, or nil if it is missing or corrupt.
func (c *Cache) Get(name string) (data []byte) {
	c.use(func(f folder) {
		stored, err := f.ReadFile(name + entrySuffix)
		if err != nil || len(stored) < sha256.Size {
			return
		}
		if sum := sha256.Sum256(stored[sha256.Size:]); bytes.HasPrefix(stored, sum[:]) {
			data = stored[sha256.Size:]
			f.touch(name)
		}
	})
	return data
}

// Put stores data under name, which must be a valid file name.
func (c *Cache) Put(name string, data []byte) {
	c.use(func(f folder) {
		sum := sha256.Sum256(data)
		f.store(name, io.MultiReader(bytes.NewReader(sum[:]), bytes.NewReader(data)), int64(len(sum)+len(data)))
	})
}

// folder is the open folder of a cache.
type folder struct {
	*os.Root
	limit int64
}

// touch marks an entry as used. In a read-only cache that fails, but there nothing is evicted either.
func (f folder) touch(name string) { _ = f.Chtimes(name+entrySuffix, time.Time{}, time.Now()) }

// store writes an entry of the given size.
func (f folder) store(name string, contents io.Reader, size int64) {
	if size <= f.limit && writeFile(f.Root, name+entrySuffix, contents) == nil {
		f.touch(name) // the kernel's timestamps are coarser, and would sort it before entries that were just read
	}
	f.evict()
}

// list returns the entries and temporary files.
func (f folder) list() (files []fs.FileInfo) {
	entries, _ := fs.ReadDir(f.FS(), ".")
	for _, e := range entries {
		if ext := filepath.Ext(e.Name()); ext == entrySuffix || ext == temporarySuffix {
			if info, err := f.Lstat(e.Name()); err == nil && info.Mode().IsRegular() {
				files = append(files, info)
			}
		}
	}
	return files
}

// evict removes abandoned temporary files, and the least recently used files beyond the limit.
func (f folder) evict() {
	files, total := f.list(), int64(0)
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, file := range files {
		stray := strings.HasSuffix(file.Name(), temporarySuffix) && time.Since(file.ModTime()) > abandoned
		if !stray {
			total += file.Size()
		}
		if stray || total > f.limit {
			_ = f.Remove(file.Name()) // another command may have been faster
		}
	}
}

// writeFile creates or replaces a file atomically.
func writeFile(root *os.Root, name string, contents io.Reader) error {
	temporary := rand.Text() + temporarySuffix
	file, err := root.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, contents)
	if err = errors.Join(err, file.Close()); err == nil {
		err = root.Rename(temporary, name)
	}
	if err != nil {
		err = errors.Join(err, root.Remove(temporary))
	}
	return err
}
