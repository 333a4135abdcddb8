package initcmd

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

//go:embed files
var embedded embed.FS

// The names of each project's build script and of the module that it builds.
const (
	buildScript = "build.sh"
	Module      = "counter.wasm"
)

// Language is a language for which there is an example project.
type Language struct {
	Name string
	// Needs names the programs that the build runs.
	Needs string
	// Five is the number 5 as an argument for this language's counter, quoted for a shell. `cluster init` prints it in
	// an example call.
	Five string
}

// Languages returns all supported languages.
func Languages() []Language {
	return []Language{
		{"c", "clang and lld", "5"},
		{"go", "Go 1.27 or newer", "5"},
		{"motoko", "Node.js 26 and npm", "'(5)'"},
		{"rust", "rustc with the target wasm32-unknown-unknown", "5"},
		{"assemblyscript", "Node.js 26 and npm", "5"},
	}
}

// Write writes the project into dir, which it creates if needed, and returns the names of the files. It fails if any of
// them exists already. After an error, none of the new files is left.
func (l Language) Write(dir string) ([]string, error) {
	files, err := read(l.Name)
	if err != nil {
		return nil, err
	}
	return write(dir, files)
}

func write(dir string, files map[string][]byte) ([]string, error) {
	names := slices.Sorted(maps.Keys(files))
	taken := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err != nil
	})
	if len(taken) > 0 {
		return nil, fmt.Errorf("%s has %s already, so nothing was written: name another folder", dir,
			strings.Join(taken, ", "))
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, err
	}
	for i, name := range names {
		if err := create(filepath.Join(dir, name), files[name]); err != nil {
			for _, written := range names[:i] {
				err = errors.Join(err, os.Remove(filepath.Join(dir, written)))
			}
			return nil, err
		}
	}
	return names, nil
}

// read returns a project's files by their names.
func read(project string) (map[string][]byte, error) {
	folder := path.Join("files", project)
	entries, err := embedded.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, e := range entries {
		name := strings.TrimSuffix(e.Name(), ".txt")
		if files[name], err = embedded.ReadFile(path.Join(folder, e.Name())); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// create writes a new file, and removes it if the write fails.
func create(name string, text []byte) error {
	mode := fs.FileMode(0o666)
	if filepath.Base(name) == buildScript {
		mode = 0o777
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}
