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

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// Write writes the client of p into dir, which it creates if needed, and returns the file's path.
func Write(p Program, dir string) (path string, err error) {
	path = filepath.Join(dir, "client.go")
	old, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return "", err
	case !bytes.Contains(old, []byte(p.header())):
		return "", fmt.Errorf("%s was not generated from %s, so it is not replaced: remove it, or name another "+
			"directory", path, p.Path)
	}

	name := packageName(dir)
	text, err := generate(p, name, userNames(dir, name))
	if err != nil || bytes.Equal(text, old) {
		return path, err
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return "", err
	}
	return path, fsutil.WriteFile(path, text, 0o644)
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
