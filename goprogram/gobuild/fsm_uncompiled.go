package gobuild

import (
	"context"
	"go/ast"
	buildcontext "go/build"
	"go/parser"
	"go/types"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
)

// uncompiled is a machine's package that is type-checked from source alone, so that nothing has to be compiled. It has
// no patches, so it may have type errors. The function bodies of libraries are not checked.
type uncompiled struct {
	*source
	// errors has the type errors in the user's packages.
	errors []types.Error
	// listed has all packages of the build, by import path.
	listed map[string]*gosource.Listed
	// checked has the packages that have been type-checked so far, by import path.
	checked map[string]*types.Package
}

// withUncompiled calls use with the package in dir, as it is for the host if forHost is set, and otherwise for wasip1.
// It is only a shortcut, so it does nothing if the package cannot be read: the build explains that.
func withUncompiled(ctx context.Context, dir string, forHost bool, use func(*uncompiled)) {
	// The analyses were written for code that compiles, and may panic where a type is missing.
	defer func() { _ = recover() }()

	// The settings are a copy, since the tag must not reach the real build.
	s := *settingsOf(ctx)
	s.args = slices.Clone(s.args)
	s.patches = patches{}
	s.forHost = forHost
	s.addTag(raftfsm.Tag)
	all, err := list(context.WithValue(ctx, settingsKey{}, &s), dir, "-e", "-export=false")
	if err != nil || len(all) == 0 || !all[len(all)-1].IsUsers() {
		return
	}

	u := &uncompiled{source: newSource(all, &s), listed: map[string]*gosource.Listed{},
		checked: map[string]*types.Package{"unsafe": types.Unsafe}}
	u.Importer = u
	u.OnError = func(err error) { u.errors = append(u.errors, err.(types.Error)) }
	if u.checkUserPackages(ctx) && u.Root != nil && u.Root.Listed == all[len(all)-1] {
		use(u)
	}
}

// checkUserPackages checks the user's packages, and reports whether all were found and parsed.
func (u *uncompiled) checkUserPackages(ctx context.Context) bool {
	for _, l := range u.All {
		if l.Dir == "" {
			return false
		}
		u.listed[l.ImportPath] = l
	}

	for _, l := range u.All { // dependencies come first
		names := slices.Concat(l.GoFiles, l.CgoFiles)
		if !l.IsUsers() || len(names) == 0 {
			continue
		}
		files, ok := u.parse(l.Dir, names, parser.ParseComments)
		if !ok || ctx.Err() != nil || u.AddPackage(l, files...) != nil {
			return false
		}
		u.checked[l.ImportPath] = u.Root.Types
	}
	return true
}

// Import implements types.Importer. It type-checks the declarations of a library at its first import.
func (u *uncompiled) Import(path string) (*types.Package, error) {
	if u.checked[path] != nil {
		return u.checked[path], nil
	}
	l := u.listed[path]
	if l == nil { // "C", or a package that the standard library has vendored, which is not in its API
		return nil, os.ErrNotExist
	}

	// The build would patch a package without files for wasip1 with the declarations for the host, so those are read.
	names := slices.Concat(l.GoFiles, l.CgoFiles)
	if len(names) == 0 {
		host, _ := buildcontext.ImportDir(l.Dir, 0) // it has the files that could be read
		names = slices.Concat(host.GoFiles, host.CgoFiles)
		if len(host.CgoFiles) > 0 {
			u.settings.patches.cgo = append(u.settings.patches.cgo, path)
		}
	}

	// An error leaves an invalid type, which matters only if the machine uses it.
	u.checked[path] = types.NewPackage(path, l.Name) // a placeholder, so that an import cycle ends
	files, _ := u.parse(l.Dir, names, 0)
	config := types.Config{Importer: u, Sizes: gosource.Sizes, IgnoreFuncBodies: true, Error: func(error) {}}
	u.checked[path], _ = config.Check(path, u.Fset, files, nil)
	return u.checked[path], nil
}

// parse returns the named files that can be read and parsed, and reports whether all of them can.
func (u *uncompiled) parse(dir string, names []string, mode parser.Mode) (files []*ast.File, all bool) {
	for _, name := range names {
		path := filepath.Join(dir, name)
		text, err := u.settings.readFile(path)
		if err != nil {
			continue
		}
		if file, err := parser.ParseFile(u.Fset, path, text, mode|parser.SkipObjectResolution); err == nil {
			files = append(files, file)
		}
	}
	return files, len(files) == len(names)
}
