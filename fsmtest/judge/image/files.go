package image

import (
	"encoding/binary"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// PlainFiles returns the sizes of the files in dirs, by path. It leaves out database files, and files that it cannot
// read. Callers compare two results to learn whether a machine keeps state in files, which no image covers.
func PlainFiles(dirs []string) map[string]int64 {
	sizes := map[string]int64{}
	for _, dir := range dirs {
		_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() && !isDatabaseFile(path) {
				if info, err := entry.Info(); err == nil {
					sizes[path] = info.Size()
				}
			}
			return nil
		})
	}
	return sizes
}

// isDatabaseFile recognises a database of bbolt or SQLite by its header, and SQLite's other files by their names.
func isDatabaseFile(path string) bool {
	for _, suffix := range []string{"-wal", "-shm", "-journal"} {
		path = strings.TrimSuffix(path, suffix)
	}

	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()

	var head [20]byte
	_, _ = io.ReadFull(f, head[:]) // a short file fails both comparisons below
	const boltMagic = 0xED0CDAED
	return string(head[:16]) == "SQLite format 3\x00" || binary.NativeEndian.Uint32(head[16:]) == boltMagic
}
