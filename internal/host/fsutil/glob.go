package fsutil

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// Glob returns the paths below dir that match pattern, whose elements are joined with slashes. Unlike filepath.Glob, it
// takes dir literally, so a folder may have a name such as "run[1]". Unreadable directories and invalid patterns
// match nothing.
func Glob(dir string, pattern ...string) []string {
	names, _ := fs.Glob(os.DirFS(filepath.Clean(dir)), path.Join(pattern...)) // the only error is an invalid pattern
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names
}
