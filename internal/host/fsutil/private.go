package fsutil

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// sharedBits are the permissions of the group and of other users.
const sharedBits fs.FileMode = 0o077

// IsPrivate reports whether path exists, and its own mode grants nothing to the group or to other users.
func IsPrivate(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode()&sharedBits == 0
}

// MakePrivate takes away all access of the group and of other users to a file, or to a directory's contents.
//
// The mode of a directory with another owner, such as a mount point, cannot be changed. Its entries are then made
// private instead, and the caller must create new ones so too. The error names the files that stay readable.
func MakePrivate(path string) error {
	info, err := os.Stat(path)
	if err != nil || info.Mode()&sharedBits == 0 {
		return err
	}
	if err := os.Chmod(path, info.Mode()&^sharedBits); err == nil || !info.IsDir() {
		return err
	}

	entries, err := os.ReadDir(path)
	for _, e := range entries {
		// Others may be able to write here, so a link could lead anywhere.
		if e.Type() != fs.ModeSymlink && !IsClutter(e.Name()) {
			err = errors.Join(err, MakePrivate(filepath.Join(path, e.Name())))
		}
	}
	return err
}
