package fsutil

import (
	"errors"
	"io/fs"
	"os"
)

// replace fails: Windows cannot replace a file atomically, so renameio does not support it.
func replace(path string, _ fs.FileMode, _ func(*os.File) error) error {
	return &fs.PathError{Op: "replace", Path: path, Err: errors.ErrUnsupported}
}

// sameDevice reports false, so that SyncParents does nothing: Windows cannot sync a directory.
func sameDevice(_, _ fs.FileInfo) bool { return false }
