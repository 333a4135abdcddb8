package goclient

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// Written describes the files of a client.
type Written struct {
	// File is the path of the generated file.
	File string
	// IsChanged is false if that file was up to date.
	IsChanged bool
	// Copy is the path of the module's copy of the library, or "" if that has not changed.
	Copy string
}

// Write writes the client of p into dir, which it creates if needed, and the copy of the library that it imports.
func Write(p Program, dir string) (Written, error) {
	w := Written{File: filepath.Join(dir, "client.go")}
	old, err := os.ReadFile(w.File)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return Written{}, err
	case !bytes.Contains(old, []byte(p.header())):
		return Written{}, fmt.Errorf("%s was not generated from %s, so it is not replaced: remove it, or name another "+
			"directory", w.File, p.Path)
	}

	l, err := libraryFor(dir)
	if err != nil {
		return Written{}, err
	}
	name := packageName(dir)
	text, err := generate(p, l, name, userNames(dir, name))
	if err != nil {
		return Written{}, err
	}

	// The copy comes first: an earlier client does not need it, and the new one does not compile without it.
	isCopied, err := l.write()
	if err != nil {
		return Written{}, err
	}
	if isCopied {
		w.Copy = relative(l.dir)
	}

	w.IsChanged = !bytes.Equal(text, old)
	if !w.IsChanged {
		return w, nil
	}
	return w, writeFile(w.File, text)
}

// relative returns the way from the working directory to an absolute path.
func relative(path string) string {
	here, _ := os.Getwd() // without one, the path stays absolute
	if way, err := filepath.Rel(here, path); err == nil {
		return way
	}
	return path
}

// writeFile replaces a file, and creates its directory if needed.
func writeFile(path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	return fsutil.WriteFile(path, text, 0o644)
}

// userNames returns the names that the user's files of a package declare, in tests and for any platform too.
func userNames(dir, packageName string) declaredNames {
	user := newDeclaredNames()
	for _, path := range fsutil.Glob(dir, "*.go") {
		if filepath.Base(path) == "client.go" {
			continue
		}

		// A file with a syntax error still has most of its declarations.
		file, _ := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if file != nil && file.Name.Name == packageName {
			user.addFile(file)
		}
	}
	return user
}

// packageName returns the name of the package that the user's files in dir declare, or else one like dir's.
func packageName(dir string) string {
	for _, path := range fsutil.Glob(dir, "*.go") {
		base := filepath.Base(path)
		if base == "client.go" || strings.HasSuffix(base, "_test.go") {
			continue
		}
		if matches, _ := build.Default.MatchFile(dir, base); !matches { // such as a generator with //go:build ignore
			continue
		}
		if file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly); err == nil {
			return file.Name.Name
		}
	}

	dir, _ = filepath.Abs(dir) // without a working directory, the build has failed
	return cmp.Or(gotypes.PackageName(filepath.Base(dir)), "client")
}
