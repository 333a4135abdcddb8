package gobuild

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// The go command refuses an overlay for the module cache. So a module from there is replaced by a copy, which the
// overlay puts beside go.mod or go.work, together with a changed version of that file. The path in the replace
// directive is relative, since the linker records it: a temporary directory would change the bytes of every build.

// writableDir returns the directory in which an overlay can change a package. host is the package without patches.
func (p *patcher) writableDir(ctx context.Context, host *gosource.Listed) (string, error) {
	if isVendored := host.Module.Dir == ""; isVendored || host.IsUsers() {
		return host.Dir, nil
	}
	if p.patches.dirs[host.ImportPath] == "" {
		if err := p.copyModule(ctx, host.Module); err != nil {
			return "", fmt.Errorf("copy its module: %w", err)
		}
	}
	return p.patches.dirs[host.ImportPath], nil
}

// copyModule replaces m with a copy that exists only in the overlay. The copy has the packages of m that the build
// uses.
func (p *patcher) copyModule(ctx context.Context, m *gosource.ListedModule) error {
	env, err := readGoEnv(ctx, p.dir)
	if err != nil {
		return err
	}

	// The ending keeps the copies of nested modules apart.
	relative := "./" + gosource.CopiesDir + "/" + m.Path + "-copy"
	root := filepath.Join(filepath.Dir(env.root()), relative)
	p.patches.copied[filepath.Join(root, "go.mod")] = m.GoMod

	for _, l := range p.all {
		if l.Module == nil || l.Module.Path != m.Path {
			continue
		}
		dir := filepath.Join(root, strings.TrimPrefix(l.ImportPath, m.Path))
		p.patches.dirs[l.ImportPath] = dir
		for _, name := range slices.Concat(l.GoFiles, l.EmbedFiles) {
			p.patches.copied[filepath.Join(dir, name)] = filepath.Join(l.Dir, name)
		}

		// The assembler runs in the package's directory, which the copy lacks. Most packages that have assembly for
		// wasip1 have only an empty file, which compilers before Go 1.12 needed for go:linkname.
		for _, name := range l.SFiles {
			text, err := os.ReadFile(filepath.Join(l.Dir, name))
			if err != nil || bytes.Contains(text, []byte("TEXT")) {
				return cmp.Or(err, fmt.Errorf("%s has assembly, so it needs `go mod vendor`", l.ImportPath))
			}
		}
	}
	return p.addReplace(ctx, env, m.Path+"@"+m.Version+"="+relative)
}

// addReplace adds a replace directive to the overlay's go.work, or else to its go.mod. A directive that names a version
// takes precedence over the user's own.
func (p *patcher) addReplace(ctx context.Context, env goEnv, directive string) error {
	kind, path := "work", env.GOWORK
	if path == "" {
		kind, path = "mod", p.activeGoMod()
	}
	text, err := p.readFile(path)
	if err != nil {
		return err
	}

	// The go command edits a copy of the file as the overlay has it, which may hold earlier directives of this build.
	return withScratch("lockstep-patch-", func(scratch string) error {
		file := filepath.Join(scratch, "go."+kind)
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return err
		}
		edit := newGoCommand(ctx, p.dir, kind, "edit", "-print", "-replace="+directive, file)
		p.patches.files[path], err = edit.Output()
		return err
	})
}
