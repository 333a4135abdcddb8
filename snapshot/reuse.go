package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
)

// reuseLayers adds files of the checkpoint in dir to this one. add is FS.Link or Sink.linkOrCopy.
func (k *Sink) reuseLayers(dir string, layers []*PageFile, add func(from, to string) error) ([]FileEntry, error) {
	var entries []FileEntry
	for _, l := range layers {
		names := []string{l.Entry.Name()}
		if l.Entry.Tree.Count > 0 {
			names = append(names, l.Entry.Tree.File.Name())
		}
		for _, name := range names {
			if k.linked[name] {
				continue
			}
			err := add(join(dir, name), join(k.temp, name))
			if err != nil && !errors.Is(err, fs.ErrExist) { // it exists if several memories share the file
				return nil, fmt.Errorf("share checkpoint file: %w", err)
			}
			k.linked[name] = true
		}

		k.surveyed[fileOf(l.Entry)] = l
		entries = append(entries, l.Entry)
	}
	return entries, nil
}

// linkOrCopy hard-links a file into the sink's folder. It copies the file if the file system has no hard links, or too
// many to this file. File systems report that with various errors, so it tries the copy after any of them. Like a link,
// a copy keeps any corruption detectable. It is durable only after writeManifest.
func (k *Sink) linkOrCopy(from, to string) error {
	if k.store.fs.Link(from, to) == nil {
		return nil
	}

	src, err := k.store.fs.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()

	dst, err := k.store.fs.Create(to)
	if err != nil {
		return err
	}
	if err := k.copyContents(dst, src); err != nil {
		return errors.Join(err, dst.Close())
	}
	return k.unsynced.add(dst, k.store.config.BatchFiles)
}

// copyContents copies all of src to dst. It fails once the store is closed.
func (k *Sink) copyContents(dst, src File) error {
	size, err := fileSize(src)
	if err != nil {
		return err
	}
	buf := takeBatch()
	defer buf.release()

	for off := int64(0); off < size; off += int64(len(buf)) {
		if err := k.store.halted(); err != nil {
			return err
		}
		part := buf[:min(size-off, int64(len(buf)))]
		if n, err := src.ReadAt(part, off); n < len(part) {
			return err
		}
		if _, err := dst.WriteAt(part, off); err != nil {
			return err
		}
	}
	return nil
}
