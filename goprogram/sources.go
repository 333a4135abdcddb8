package goprogram

import (
	"io/fs"
	"path"
	"strings"
)

// EmbeddedSources returns the texts of the Go files below root by their paths, without tests. It reads those packages
// of Lockstep that are copied into users' builds.
func EmbeddedSources(from fs.FS, root string) (map[string]string, error) {
	sources := map[string]string{}
	return sources, fs.WalkDir(from, root, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(from, name)
		sources[name] = string(text)
		return err
	})
}
