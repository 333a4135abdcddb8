package gobuild

import (
	"cmp"
	"context"
	"errors"
	"go/version"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// A build must not change the user's go.mod. This file keeps -mod=mod away from it, and finds the modules that
// generated code cannot import without a change to it.

// sumFile returns the path of the checksums that belong to a go.mod or go.work.
func sumFile(path string) string { return strings.TrimSuffix(path, ".mod") + ".sum" }

// copyGoMod makes the go commands use copies of go.mod and go.sum, in a new folder below scratch. Under -mod=mod, a
// module may rely on the go command to complete both, so -mod=readonly would fail.
func (s *settings) copyGoMod(scratch string) error {
	dir, err := os.MkdirTemp(scratch, "gomod-")
	if err != nil {
		return err
	}
	s.goModCopy = filepath.Join(dir, "go.mod")
	s.args = append(s.args, "-modfile="+s.goModCopy)

	for from, to := range map[string]string{s.goMod: s.goModCopy, sumFile(s.goMod): sumFile(s.goModCopy)} {
		text, err := s.readFile(from)
		if err == nil {
			err = os.WriteFile(to, text, 0o600)
		}
		if isOptional := from != s.goMod && errors.Is(err, fs.ErrNotExist); err != nil && !isOptional {
			return err
		}
	}
	return nil
}

// activeGoMod returns the go.mod that the go commands read, or "" in a workspace.
func (s *settings) activeGoMod() string { return cmp.Or(s.goModCopy, s.goMod) }

// unlistedModules returns the paths of the modules that provide packages in all, but that go.mod does not require: see
// gosource.Code.Unlisted. Only a go.mod from before go 1.17 can have such gaps. In a workspace they do not matter,
// since the go command lets a package import all modules of the build.
func (s *settings) unlistedModules(ctx context.Context, dir string,
	all []*gosource.Listed) (paths []string, err error) {
	path := s.activeGoMod()
	listsAll := func(l *gosource.Listed) bool {
		return l.Module != nil && l.Module.Main && version.Compare("go"+l.Module.GoVersion, "go1.17") >= 0
	}
	if path == "" || slices.ContainsFunc(all, listsAll) {
		return nil, nil
	}

	type requirement struct{ Path string }
	var file struct{ Require []requirement }
	if err := readGoJSON(ctx, dir, &file, "mod", "edit", "-json", cmp.Or(s.replaced[path], path)); err != nil {
		return nil, err
	}
	for _, l := range all {
		if m := l.Module; m != nil && !m.Main && !slices.Contains(file.Require, requirement{m.Path}) {
			paths = ordered.Add(paths, m.Path)
		}
	}
	return paths, nil
}
