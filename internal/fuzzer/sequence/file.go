package sequence

import (
	"fmt"
	"os"
	"path/filepath"
)

// Files returns the paths of the .txt files in a folder, sorted.
func Files(dir string) (files []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !e.IsDir() && filepath.Ext(e.Name()) == ".txt" && e.Name()[0] != '.' {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	return files, err
}

// ReadFile reads and parses a file.
func (c *Codec) ReadFile(path string) (*Sequence, error) {
	if info, err := os.Stat(path); err == nil && info.Size() > MaxFileBytes {
		return nil, fmt.Errorf("%s has %d bytes, and a sequence at most %d", path, info.Size(), MaxFileBytes)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return c.Parse(path, text)
}
