package gobuild

import (
	"context"
	"errors"
	"fmt"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/internal/goclient"
)

// Client says where to generate a typed client.
type Client struct {
	// Dir is the directory of its package.
	Dir string
	// Program is the name of the installation that it calls by default.
	Program string
}

// WrittenClient describes the files of a client.
type WrittenClient = goclient.Written

// Write writes the client of the package in dir. The warnings name the types that it lacks.
func (c Client) Write(ctx context.Context, dir string) (_ WrittenClient, warnings []string, err error) {
	return c.writeIf(ctx, dir, func() bool { return true })
}

// Refresh is like Write, but only if the client exists. It calls isCurrent after it has read the source, and writes
// nothing if isCurrent reports false.
func (c Client) Refresh(ctx context.Context, dir string,
	isCurrent func() bool) (_ WrittenClient, warnings []string, err error) {
	exists := func() bool {
		_, err := os.Stat(filepath.Join(c.Dir, "client.go"))
		return !errors.Is(err, fs.ErrNotExist) // goclient.Write reports other errors
	}
	if !exists() {
		return WrittenClient{}, nil, nil
	}

	// The load takes long enough for the user to remove the file.
	return c.writeIf(ctx, dir, func() bool { return isCurrent() && exists() })
}

// writeIf loads the package in dir, and then writes its client if isWanted reports true.
func (c Client) writeIf(ctx context.Context, dir string,
	isWanted func() bool) (written WrittenClient, warnings []string, err error) {
	_, err = withGoCache(ctx, func(ctx context.Context) error {
		return withSettings(ctx, dir, Flags{}, func(ctx context.Context) error {
			s, err := loadProgram(ctx, dir, false)
			if err != nil {
				return explainFailure(ctx, dir, err)
			}
			p, err := c.programOf(s)
			if err == nil && isWanted() {
				written, err = goclient.Write(p, c.Dir)
			}
			warnings = s.warnings
			return err
		})
	})
	if err != nil {
		return WrittenClient{}, nil, fmt.Errorf("generate the client of %s: %w", dir, err)
	}
	return written, warnings, nil
}

// programOf returns the program as its client sees it. Properties are for tests, so it leaves them out.
func (c Client) programOf(s *source) (goclient.Program, error) {
	if s.fsm != nil {
		return goclient.Program{}, errors.New("it is a raft.FSM, whose clients are those of its own server")
	}

	clientDir := realPath(c.Dir)
	for _, p := range s.UserPackages {
		if realPath(p.Dir) == clientDir {
			return goclient.Program{}, fmt.Errorf("%s is a part of the program, which cannot use the network: "+
				"give the client a directory of its own, such as ./client", c.Dir)
		}
	}

	p, _, err := s.analyze()
	if err != nil {
		return goclient.Program{}, err
	}

	rules := clientImports{Code: s.Code, dir: clientDir, updatesGoMod: s.settings.updatesGoMod}
	client := goclient.Program{Name: c.Program, Path: s.Root.ImportPath, Sentinels: sentinels(s.Code), Warn: s.warn,
		CanImport: rules.allows}
	client.Lossy = p.lossy
	client.Locate = func(pos token.Pos, text string) string { return withPosition(s.Fset, pos, text) }
	warnOfErrorTypes(s.Code, &s.diagnostics)

	for _, m := range p.methods {
		if m.kind == property {
			continue
		}
		method := goclient.Method{Func: m.fn, IsQuery: m.kind == query}
		if decl := s.FuncDecl(m.fn); decl != nil {
			method.Doc = decl.Doc.Text()
		}
		client.Methods = append(client.Methods, method)
	}
	return client, nil
}

// clientImports decides which of the program's packages a generated client may import.
type clientImports struct {
	*gosource.Code
	// dir is the client's directory, without symbolic links.
	dir string
	// updatesGoMod is set under -mod=mod.
	updatesGoMod bool
}

func (c clientImports) allows(path string) bool {
	return c.isVisible(path) && !c.importChangesGoMod(path)
}

// isVisible reports whether Go's rule for internal packages lets the client import path. An internal package is visible
// below the parent of its directory "internal".
func (c clientImports) isVisible(path string) bool {
	parent, isInternal := gosource.InternalParent(path)
	if !isInternal {
		return true
	}
	i := slices.IndexFunc(c.UserPackages, func(p *gosource.Checked) bool { return p.ImportPath == path })
	if i < 0 {
		return false
	}

	// The client may be in another module, so the rule is applied to directories and not to import paths.
	up := strings.Repeat("/..", 1+strings.Count(path[len(parent):], "/"))
	return isWithin(c.dir, filepath.Join(realPath(c.UserPackages[i].Dir), up))
}

// importChangesGoMod reports whether the user's go.mod would have to change, or the user's next go command would change
// it, if the client imported path. It reports false for a client outside the program's module, whose go.mod is not
// known.
func (c clientImports) importChangesGoMod(path string) bool {
	m := c.ModuleOf(path)
	if m == nil || !isWithin(c.dir, realPath(c.Root.Module.Dir)) {
		return false
	}
	return c.IsUnlisted(path) || (m.Indirect && c.updatesGoMod)
}

func isWithin(dir, parent string) bool {
	relative, err := filepath.Rel(parent, dir)
	return err == nil && filepath.IsLocal(relative)
}

// realPath returns an absolute path without symbolic links. Its last elements need not exist.
func realPath(path string) string {
	path, _ = filepath.Abs(path) // without a working directory, go list fails too
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	return filepath.Join(realPath(filepath.Dir(path)), filepath.Base(path))
}
