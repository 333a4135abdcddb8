package filestamp

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// Set has a stamp for each path. An edit of a file changes its stamp, and so does a new or removed entry in a directory.
type Set map[string]string

// Of returns the current stamps of files and directories, which need not exist.
func Of(paths []string) Set {
	s := Set{}
	for _, path := range paths {
		s[path] = stamp(path)
	}
	return s
}

// Again returns the current stamps of the same paths.
func (s Set) Again() Set { return Of(slices.Collect(maps.Keys(s))) }

func stamp(path string) string {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return err.Error()
	case !info.IsDir():
		return fmt.Sprint(info.Size(), info.Mode(), info.ModTime().UnixNano(), changeOf(info))
	}

	// A directory's own time also changes with each temporary file of an editor.
	entries, err := os.ReadDir(path)
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		name := e.Name()
		return strings.ContainsAny(name[:1], ".#") || strings.HasSuffix(name, "~") || strings.HasSuffix(name, "_test.go")
	})
	return fmt.Sprint(entries, err)
}
