package fsutil

import (
	"os"
	"path/filepath"
)

// Resolve returns path, relative to dir unless it is absolute. "" stays "".
func Resolve(dir, path string) string {
	switch {
	case path == "":
		return ""
	case filepath.IsAbs(path):
		return filepath.Clean(path)
	}
	return filepath.Join(dir, path)
}

// IsSameFile reports whether both paths exist, and name one file or directory.
func IsSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// FindAbove returns the nearest directory that has an entry with the given name, or "". It begins with dir, which must
// be absolute.
func FindAbove(dir, name string) string {
	if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
		return dir
	}
	if dir == filepath.Dir(dir) {
		return ""
	}
	return FindAbove(filepath.Dir(dir), name)
}
