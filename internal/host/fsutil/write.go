package fsutil

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// WriteFile is like os.WriteFile, but atomic and durable; see Replace.
func WriteFile(path string, data []byte, perm fs.FileMode) error {
	return Replace(path, perm, func(f *os.File) error {
		_, err := f.Write(data)
		return err
	})
}

// Replace creates or replaces a file with the content that write produces. Readers see the old or the new content in
// full, and the new content is durable when Replace returns nil. The new file has perm, before the umask.
//
// write gets a temporary file in the same directory and must not close it. If write fails, path is left as it was.
// A crash can leave the temporary file behind; see IsTemp.
func Replace(path string, perm fs.FileMode, write func(*os.File) error) error {
	if err := replace(path, perm, write); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// IsTemp reports whether name is a temporary file of Replace for the file named target. Both are base names.
func IsTemp(name, target string) bool {
	number, ok := strings.CutPrefix(name, "."+target)
	return ok && number != "" && strings.Trim(number, "0123456789") == ""
}

// SyncDir makes the creations, renames and removals in a directory durable.
func SyncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// SyncParents makes a directory's own name durable, and the names of its ancestors on the same file system. Call it
// after os.MkdirAll, which syncs nothing. An ancestor that the process may not read is skipped, since it cannot be
// synced.
func SyncParents(path string) error {
	for {
		parent := path + "/.." // not filepath.Dir: path may contain symbolic links
		inner, err := os.Stat(path)
		if err != nil {
			return err
		}
		outer, err := os.Stat(parent)
		if errors.Is(err, fs.ErrPermission) || err == nil && (os.SameFile(inner, outer) || !sameDevice(inner, outer)) {
			return nil
		}
		if err := SyncDir(parent); err != nil && !errors.Is(err, fs.ErrPermission) {
			return err
		}
		path = parent
	}
}
