package gopackage

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gopackage/raftfsm"
	"github.com/lockstep-raft/lockstep/internal/goversion"
)

// listed is a package as `go list` describes it.
type listed struct {
	ImportPath, Name, Dir string
	Export, BuildID       string
	GoFiles, CgoFiles     []string
	SFiles                []string
	EmbedFiles, Imports   []string
	Standard              bool
	Module                *listedModule
	// Error is set only with the flag -e.
	Error *struct{ Err string }
}

type listedModule struct {
	Path, Version, GoVersion string
	Dir, GoMod               string
	Main                     bool
	Replace                  *struct{ Path, Version string }
}

// listFlags make go list compile packages, and describe them as listed.
var listFlags = []string{"-export", "-json=ImportPath,Name,Dir,Export,BuildID,GoFiles,CgoFiles,SFiles," +
	"EmbedFiles,Imports,Standard,Module,Error"}

// isUsers reports whether the package is in a main module, or in a directory of the user's that replaces a module.
func (l *listed) isUsers() bool {
	isLocal := l.Module != nil && l.Module.Replace != nil && l.Module.Replace.Version == ""
	return isLocal && !l.isCopy() || l.Module != nil && l.Module.Main
}

// checked is one of the user's packages, parsed and type-checked.
type checked struct {
	*listed
	files []*ast.File
	types *types.Package
}

// listedFiles returns the syntax of GoFiles, and so leaves out the adapter of a raft.FSM.
func (c *checked) listedFiles() []*ast.File { return c.files[:len(c.GoFiles)] }

// source is the package to build, with its dependencies.
type source struct {
	fset *token.FileSet
	info *types.Info
	// all has every package of the build, dependencies first. users has the user's own, and root is the last of them.
	all   []*listed
	users []*checked
	root  *checked

	// fsm is the machine that is the program, or nil. The root then has one more file, whose text is adapter.
	fsm     *raftfsm.Machine
	adapter []byte

	importer types.Importer
	oneofs   []*types.Named // the cases of the protobuf oneofs in the state and in messages

	settings           *settings
	refusals, warnings []string
	leftOut            []string // the warnings about methods that no message can call
}

// diskStore matches the paths of common databases that do not compile for the target.
var diskStore = regexp.MustCompile(`(?m)^(# |package |\s+imports )\S*` +
	`(bolt|badger|ristretto|pebble|leveldb|sqlite|lmdb|mdb-go)`)

const diskAdvice = "\nA replica has no files, so it cannot run a database on disk. " +
	"To test a raft.FSM that has one, use the package fsmtest"

// buildFlags override GOFLAGS, which may be meant for tests on the host.
var buildFlags = []string{"-trimpath", "-buildvcs=false", "-race=false", "-cover=false"}

// goCommand runs the go command for the target in dir, and returns its output.
func goCommand(ctx context.Context, dir, verb string, args ...string) ([]byte, error) {
	cmd := newTargetCommand(ctx, dir, slices.Concat([]string{verb}, buildFlags, settingsOf(ctx).args, args)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()

	switch text := strings.TrimSpace(stderr.String()); {
	case err == nil:
		return out, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case errors.Is(err, exec.ErrNotFound):
		return nil, errors.New("a directory is built as a Go package, which needs " + goversion.Range() + " in PATH")
	case strings.Contains(text, "go.mod file not found"):
		return nil, errors.New("it is in no Go module: run `go mod init NAME` there")
	case strings.Contains(text, "could not create module cache") || strings.Contains(text, "module cache not found"):
		text += "\nset GOMODCACHE to a writable directory, or use a vendor directory"
		fallthrough
	case text != "":
		if diskStore.MatchString(text) {
			text += diskAdvice
		}
		return nil, goFailure{fmt.Errorf("go %s for GOOS=wasip1 GOARCH=wasm failed:\n%s", verb, text)}
	}
	return nil, fmt.Errorf("go %s: %w", verb, err)
}

// load compiles the package in dir, and reads the user's part of it.
func load(ctx context.Context, dir string) (*source, error) {
	if files, _ := filepath.Glob(filepath.Join(globEscaper.Replace(dir), "*.go")); len(files) == 0 {
		return nil, errors.New("it is a directory without Go files: want a Go package, or a .wasm or .wat file")
	}
	all, err := listPatched(ctx, dir)
	if err != nil {
		return nil, err
	}

	s := &source{all: all, fset: token.NewFileSet(), info: &types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{},
		Uses: map[*ast.Ident]types.Object{}, Selections: map[*ast.SelectorExpr]*types.Selection{},
		Instances: map[*ast.Ident]types.Instance{}}}
	s.settings = settingsOf(ctx)
	s.warnings = slices.Concat(s.settings.warnings, s.settings.patches.warnings)
	s.warnOfToolchain()
	if len(s.all) == 0 || !s.all[len(s.all)-1].isUsers() {
		return nil, errors.New("it is in no Go module of yours: run `go mod init NAME` there")
	}
	if len(s.all[len(s.all)-1].GoFiles) == 0 {
		return nil, errors.New("it has only test files: want the directory of the package with New")
	}
	return s, s.check()
}

// list compiles the package in dir with the patches so far, and returns it after its dependencies.
func list(ctx context.Context, dir string, flags ...string) (all []*listed, err error) {
	run := func(overlayFlags ...string) error {
		out, err := goCommand(ctx, dir, "list", slices.Concat(listFlags, flags, overlayFlags, []string{"-deps", "."})...)
		if err == nil {
			all, err = decodeListed(out)
		}
		return err
	}

	s := settingsOf(ctx)
	if len(s.patches.files) == 0 { // a cached build then needs no temporary directory
		err = run()
		return all, err
	}
	err = withScratch(func(scratch string) error {
		path := filepath.Join(scratch, "overlay.json")
		if err := s.writeOverlay(path, nil); err != nil {
			return err
		}
		return run("-overlay", path)
	})
	return all, err
}

func decodeListed(out []byte) (all []*listed, err error) {
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		l := new(listed)
		if err := d.Decode(l); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		all = append(all, l)
	}
	return all, nil
}

var globEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

var wasmSizes = types.SizesFor("gc", "wasm")

// check type-checks the user's packages, against the compiler's export data for all others.
func (s *source) check() error {
	exports := map[string]string{}
	for _, l := range s.all {
		exports[l.ImportPath] = l.Export
	}
	imported := &packages{own: map[string]*types.Package{},
		compiled: importer.ForCompiler(s.fset, "gc", func(path string) (io.ReadCloser, error) {
			return os.Open(exports[path])
		})}
	s.importer = imported

	// Dependencies come first in s.all, so each of the user's packages is checked before those that import it.
	config := types.Config{Importer: imported, Sizes: wasmSizes}
	for _, l := range s.all {
		if !l.isUsers() {
			continue
		}

		p := &checked{listed: l}
		for _, name := range l.GoFiles {
			path := filepath.Join(l.Dir, name)
			text, err := s.settings.readFile(path)
			if err != nil {
				return err
			}
			file, err := parser.ParseFile(s.fset, path, text, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			p.files = append(p.files, file)
		}

		var err error
		p.types, err = config.Check(l.ImportPath, s.fset, p.files, s.info)
		if err = cmp.Or(imported.failure, err); err != nil {
			return fmt.Errorf("it compiles, but its types cannot be read: %w", err)
		}
		s.users = append(s.users, p)
		s.root = p
		imported.own[l.ImportPath] = p.types
	}
	return nil
}

// packages is a types.Importer that prefers packages that were checked from source.
type packages struct {
	own      map[string]*types.Package
	compiled types.Importer
	// failure is an errExportData, or nil. The type checker keeps only the text of an importer's error.
	failure error
}

func (p *packages) Import(path string) (_ *types.Package, err error) {
	if own := p.own[path]; own != nil {
		return own, nil
	}

	// The importer panics on a format that it does not know.
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("%w: %v", errExportData, reason)
			p.failure = err
		}
	}()
	return p.compiled.Import(path)
}

// owns reports whether pkg is one of the user's packages.
func (s *source) owns(pkg *types.Package) bool {
	for _, p := range s.users {
		if p.types == pkg {
			return true
		}
	}
	return false
}
