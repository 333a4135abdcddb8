package gobuild

import (
	"context"
	"errors"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/internal/stub"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// A dependency that compiles for the host, but lacks something on wasip1, is built from a patched copy (see package
// stub). The copy exists only in the overlay of the commands for the target.

// patches are the changes to the dependencies of one build.
type patches struct {
	// files has the patched files, and the go.mod or go.work with the replace directives for copied modules.
	files overlay
	// copied maps the path of a file in the copy of a module to the path of its original.
	copied map[string]string
	// dirs maps the import path of a package to the directory of its copy.
	dirs map[string]string
	// warnings has one text for each patched package, which lists the declarations that were replaced.
	warnings []string
	// cgo has the import paths of the patched packages that use cgo on the host.
	cgo []string
}

// listPatched is like list, but first patches the dependencies that need it.
func listPatched(ctx context.Context, dir string) ([]*gosource.Listed, error) {
	s := settingsOf(ctx)
	s.patches = patches{files: overlay{}, copied: map[string]string{}, dirs: map[string]string{}}
	all, failure := list(ctx, dir)
	if !errors.As(failure, new(goFailure)) {
		return all, failure
	}

	// A package's errors show only once its imports compile, so each pass patches one more layer of packages.
	p := &patcher{settings: s, dir: dir, patched: map[string]bool{}}
	for {
		var err error
		if p.all, err = list(ctx, dir, "-e"); err != nil {
			return nil, failure
		}
		broken := p.broken()
		if len(broken) == 0 || slices.ContainsFunc(broken, p.isBeyondPatching) {
			break
		}
		for _, l := range broken {
			if err := p.patch(ctx, l); err != nil {
				return nil, p.explain(ctx, l, err)
			}
		}
	}

	if len(p.patched) == 0 {
		return nil, failure
	}

	// This last go list runs without -e, so it reports the errors that no patch has fixed.
	all, err := list(ctx, dir)
	if errors.As(err, new(goFailure)) {
		err = fmt.Errorf("%w\n%s", err, strings.Join(s.patches.warnings, "\n"))
	}
	return all, err
}

// isBeyondPatching reports whether a package that does not compile is the user's to fix, or could not be found.
func (p *patcher) isBeyondPatching(l *gosource.Listed) bool {
	return l.Dir == "" || (!l.Standard && (l.Module == nil || (l.Module.Main && !p.patchesMainModule)))
}

// patcher patches the dependencies of the package in dir.
type patcher struct {
	*settings
	dir string
	// all has the packages of the build for wasip1, with their errors, as of the latest pass.
	all []*gosource.Listed
	// patched has the import paths of the packages that have been patched.
	patched map[string]bool
}

func (p *patcher) find(path string) *gosource.Listed {
	return ordered.Find(p.all, func(l *gosource.Listed) bool { return l.ImportPath == path })
}

// broken returns the packages that do not compile although their imports do.
func (p *patcher) broken() (broken []*gosource.Listed) {
	failed := map[string]bool{}
	for _, l := range p.all { // imports come first
		importFailed := slices.ContainsFunc(l.Imports, func(path string) bool { return failed[path] })
		failed[l.ImportPath] = importFailed || l.Error != nil
		if l.Error != nil && !importFailed {
			broken = append(broken, l)
		}
	}
	return broken
}

// patch adds a patched copy of the package l to the overlay.
func (p *patcher) patch(ctx context.Context, l *gosource.Listed) error {
	switch {
	case l.Standard:
		return errors.New("it is part of the standard library")
	case p.patched[l.ImportPath]:
		return errors.New("a patched copy does not compile either")
	}
	p.patched[l.ImportPath] = true

	// The declarations that wasip1 lacks come from the files that only the host compiles.
	hostBuild, err := p.listForHost(ctx, l.ImportPath)
	if err != nil {
		return err
	}
	host := hostBuild[len(hostBuild)-1]
	if len(host.CgoFiles) > 0 {
		p.patches.cgo = append(p.patches.cgo, l.ImportPath)
	}

	imported := p.importerFor(l)
	broken := stub.Package{Path: l.ImportPath, Name: host.Name, HasAssembly: len(l.SFiles) > 0, Importer: imported,
		IsStandard: func(path string) bool { return p.find(path) != nil && p.find(path).Standard }}
	hostOnly := slices.DeleteFunc(slices.Concat(host.GoFiles, host.CgoFiles), func(name string) bool {
		return slices.Contains(l.GoFiles, name)
	})
	if broken.Files, err = p.readFiles(host.Dir, l.GoFiles); err != nil {
		return err
	}
	if broken.HostFiles, err = p.readFiles(host.Dir, hostOnly); err != nil {
		return err
	}

	patch, err := stub.Complete(broken)
	if imported.failure != nil || err != nil {
		return errors.Join(imported.failure, err)
	}
	if err := p.checkHostImports(l, hostBuild, broken.HostFiles); err != nil {
		return err
	}

	dir, err := p.writableDir(ctx, host)
	if err != nil {
		return err
	}
	for name, text := range patch.Files {
		p.patches.files[filepath.Join(dir, name)] = text
	}
	p.patches.warnings = append(p.patches.warnings, patchWarning(l.ImportPath, patch.Missing))
	return nil
}

// maxMissing limits the names that the warning of one package lists.
const maxMissing = 20

func patchWarning(path string, missing []string) string {
	replaced := "its functions"
	if len(missing) > 0 {
		replaced = strings.Join(display.Abridged(missing, maxMissing), ", ")
	}
	return fmt.Sprintf("%s does not compile for wasip1, so the build has replaced %s: a test that reaches one is "+
		"undecided", path, replaced)
}

var errBrokenOnHost = errors.New("it does not compile for this machine either")

// listForHost compiles a package for the host, without patches. It lists the package after its dependencies.
func (p *patcher) listForHost(ctx context.Context, path string) ([]*gosource.Listed, error) {
	args := slices.Concat([]string{"list", "-deps"}, buildFlags, p.args, listFlags, []string{path})
	out, err := newHostCommand(ctx, p.dir, args...).Output()
	if err != nil {
		return nil, errBrokenOnHost
	}
	return decodeListed(out)
}

func (p *patcher) readFiles(dir string, names []string) (files map[string][]byte, err error) {
	files = map[string][]byte{}
	for _, name := range names {
		if files[name], err = p.readFile(filepath.Join(dir, name)); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// importerFor returns an importer of the packages that l imports and of the standard packages in the build. So a patch
// adds no package to the program, and no cycle.
func (p *patcher) importerFor(l *gosource.Listed) *packageImporter {
	return &packageImporter{checked: map[string]*types.Package{"unsafe": types.Unsafe},
		compiled: importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
			other := p.find(path)
			if other == nil || (!other.Standard && !slices.Contains(l.Imports, path)) {
				return nil, os.ErrNotExist
			}
			return os.Open(other.Export)
		})}
}

// unpatchable is the failure of a build with a package that compiles for the host, and cannot be patched.
type unpatchable struct {
	error
	// path is the package's import path.
	path string
	// usesCgo is set if the package uses cgo on the host.
	usesCgo bool
	// onDisk is set if the package belongs to a database on disk.
	onDisk bool
}

// explain returns the error of a build in which l could not be patched for the given reason.
func (p *patcher) explain(ctx context.Context, l *gosource.Listed, reason error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	// A mistake in the user's own code needs no more than the compiler's text.
	isOwn := l.Module != nil && l.Module.Main
	if isOwn && reason == errBrokenOnHost {
		return fmt.Errorf("go list for GOOS=wasip1 GOARCH=wasm failed:\n%s", strings.TrimSpace(l.Error.Err))
	}

	// The error shows a chain of imports from the user's package to l. Importers come later in p.all, so the last
	// importer of a package is the closest to the user's.
	chain := []string{l.ImportPath}
	for len(chain) < len(p.all) && chain[0] != p.all[len(p.all)-1].ImportPath {
		for _, other := range slices.Backward(p.all) {
			if slices.Contains(other.Imports, chain[0]) {
				chain = slices.Insert(chain, 0, other.ImportPath)
				break
			}
		}
	}

	advice := "Move the code that needs this import into a file with //go:build !wasip1, or use a version or a " +
		"`replace` of the module that compiles."
	switch {
	case isOwn:
		advice = "Give the code that only the server needs //go:build !wasip1, or add a file with //go:build wasip1 " +
			"that declares what is missing."
	case isDiskStore(l.ImportPath):
		advice += diskAdvice
	}
	err := fmt.Errorf("go list for GOOS=wasip1 GOARCH=wasm failed:\n%s\nThe build cannot patch %s: %w\n%s\n%s",
		strings.TrimSpace(l.Error.Err), l.ImportPath, reason, strings.Join(chain, "\n\timports "), advice)
	usesCgo := slices.Contains(p.patches.cgo, l.ImportPath)
	if reason == errBrokenOnHost {
		return err
	}

	// isDiskStore goes by the import path, which says nothing about the user's own package.
	return unpatchable{error: err, path: l.ImportPath, usesCgo: usesCgo, onDisk: !isOwn && isDiskStore(l.ImportPath)}
}

// writeOverlay writes the file for the flag -overlay of a command for the target: the user's replacements, the patches,
// and then files.
func (s *settings) writeOverlay(path string, files overlay) error {
	contents, replaced := overlay{}, map[string]string{}
	maps.Copy(contents, s.patches.files)
	maps.Copy(contents, files)
	maps.Copy(replaced, s.replaced)
	maps.Copy(replaced, s.patches.copied)
	return contents.write(path, replaced)
}
