package fsutil

import (
	"errors"
	"io"
	"os"
)

// CopyFile copies a file's content as cp does: an existing target is truncated and written in place, not replaced.
// The copy is neither atomic nor synced.
func CopyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()

	target, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}
