package gobuild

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
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/library"
	"github.com/lockstep-raft/lockstep/goprogram/module/goversion"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// This file loads a package. `go list -export` compiles it and its dependencies. The user's packages are then parsed
// and type-checked from source, and all others are imported from the compiler's export data.

// listFlags make go list compile packages, and describe each as a gosource.Listed.
var listFlags = []string{"-export", "-json=ImportPath,Name,Dir,Export,BuildID,GoFiles,CgoFiles,SFiles," +
	"EmbedFiles,Imports,Standard,Module,Error"}

// isDiskStore reports whether a package that does not compile for the target belongs to a database. It only selects
// advice, so an unknown database gets the compiler's errors alone. Badger fails in its cache, ristretto or a fork of
// it, and a program that uses only that cache gets the advice wrongly.
func isDiskStore(path string) bool {
	return library.Of(path).Is(library.Database, library.Mapper) || strings.Contains(path, "ristretto")
}

// failedPackage matches the go command's mention of a package that has failed, or that imports such a package.
var failedPackage = regexp.MustCompile(`(?m)^(?:# |package |\s+imports )([^\s:]+)`)

// blamesDiskStore reports whether the errors of a go command name a database.
func blamesDiskStore(text string) bool {
	return slices.ContainsFunc(failedPackage.FindAllStringSubmatch(text, -1), func(match []string) bool {
		return isDiskStore(match[1])
	})
}

const diskAdvice = "\nA replica has no files, so it cannot run a database on disk. " +
	"To test a raft.FSM that has one, declare func lockstepFSM(t testing.TB) raft.FSM in a test file"

// missingModule matches the go command's errors for a module that it cannot find, fetch or verify. If their wording
// changes, only the advice is lost.
var missingModule = regexp.MustCompile(`no required module provides|cannot find module providing|` +
	`missing go\.sum entry|module lookup disabled|: (Get "|reading )https?://`)

const moduleAdvice = "\nA module is missing, which may cause the other errors: make `go build` work in the package first"

// These flags override GOFLAGS, which may be meant for tests on the host. hostFlags leave -trimpath to the user, and so
// share Go's build cache with the user's own tests.
var (
	hostFlags  = []string{"-buildvcs=false", "-race=false", "-cover=false"}
	buildFlags = append([]string{"-trimpath"}, hostFlags...)
)

// goCommand runs the go command in dir, for wasip1 or for the host as the settings in ctx say, and returns its output.
// It adds advice to the errors that it recognizes.
func goCommand(ctx context.Context, dir, verb string, args ...string) ([]byte, error) {
	s := settingsOf(ctx)
	newCommand, flags, platform := newTargetCommand, buildFlags, "GOOS=wasip1 GOARCH=wasm"
	if s.forHost {
		newCommand, flags, platform = newHostCommand, hostFlags, "this machine"
	}

	cmd := newCommand(ctx, dir, slices.Concat([]string{verb}, flags, s.args, args)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()

	switch text := strings.TrimSpace(stderr.String()); {
	case err == nil:
		return out, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case errors.Is(err, exec.ErrNotFound):
		return nil, errors.New("a directory is built as a Go package, which needs " + goversion.Required() + " in PATH")
	case strings.Contains(text, "go.mod file not found"):
		return nil, errors.New("it is in no Go module: run `go mod init NAME` there")
	case strings.Contains(text, "could not create module cache") || strings.Contains(text, "module cache not found"):
		text += "\nset GOMODCACHE to a writable directory, or use a vendor directory"
		fallthrough
	case text != "":
		// A missing module comes first. It also keeps a database from being patched, so the advice about databases
		// would mislead.
		if missingModule.MatchString(text) {
			text += moduleAdvice
		} else if !s.forHost && blamesDiskStore(text) {
			text += diskAdvice
		}
		return nil, goFailure{fmt.Errorf("go %s for %s failed:\n%s", verb, platform, text)}
	}
	return nil, fmt.Errorf("go %s: %w", verb, err)
}

// load compiles the package in dir with its dependencies, and type-checks the user's packages from source. For the
// host, it compiles only the libraries.
func load(ctx context.Context, dir string) (*source, error) {
	if !hasGoFiles(dir) {
		return nil, errors.New("it is a directory without Go files: want a Go package, or a .wasm or .wat file")
	}

	listAll := listPatched
	if settingsOf(ctx).forHost {
		listAll = listWithTests
	}
	all, err := listAll(ctx, dir)
	if err != nil {
		return nil, err
	}

	s := newSource(all, settingsOf(ctx))
	s.ForHost = s.settings.forHost
	if s.ForHost {
		s.OnError = s.noteTypeError
	}
	s.warnings = slices.Concat(s.settings.warnings, s.settings.patches.warnings)
	s.warnOfToolchain()

	// go list prints the named package last.
	if len(s.All) == 0 || !s.All[len(s.All)-1].IsUsers() {
		return nil, errors.New("it is in no Go module of yours: run `go mod init NAME` there")
	}
	if len(s.All[len(s.All)-1].GoFiles) == 0 && !s.ForHost {
		return nil, errors.New("it has only test files: want the directory of the package with New")
	}
	if s.Unlisted, err = s.settings.unlistedModules(ctx, dir, s.All); err != nil {
		return nil, err
	}
	return s, s.typeCheck()
}

func hasGoFiles(dir string) bool {
	files, _ := filepath.Glob(filepath.Join(globEscaper.Replace(dir), "*.go")) // the pattern is valid
	return len(files) > 0
}

// list compiles the package in dir with the patches so far, and returns all packages of the build, dependencies first.
// flags are further flags for go list.
func list(ctx context.Context, dir string, flags ...string) (all []*gosource.Listed, err error) {
	run := func(overlayFlags ...string) error {
		out, err := goCommand(ctx, dir, "list",
			slices.Concat(listFlags, flags, overlayFlags, []string{"-deps", "."})...)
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
	err = withScratch("lockstep-patch-", func(scratch string) error {
		path := filepath.Join(scratch, "overlay.json")
		if err := s.writeOverlay(path, nil); err != nil {
			return err
		}
		return run("-overlay", path)
	})
	return all, err
}

func decodeListed(out []byte) (all []*gosource.Listed, err error) {
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		l := new(gosource.Listed)
		if err := d.Decode(l); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		all = append(all, l)
	}
	return all, nil
}

// globEscaper escapes a directory's name for filepath.Glob.
var globEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// typeCheck type-checks the user's packages, against the compiler's export data for all others.
func (s *source) typeCheck() error {
	exports := map[string]string{}
	for _, l := range s.All {
		exports[l.ImportPath] = l.Export
	}
	imported := &packageImporter{checked: map[string]*types.Package{},
		compiled: importer.ForCompiler(s.Fset, "gc", func(path string) (io.ReadCloser, error) {
			return os.Open(exports[path])
		})}
	s.Importer = imported

	// Dependencies come first in s.All, so each of the user's packages is checked before those that import it.
	for _, l := range s.All {
		if !l.IsUsers() {
			continue
		}

		var files []*ast.File
		for _, name := range l.GoFiles {
			path := fsutil.Resolve(l.Dir, name)
			text, err := s.settings.readFile(path)
			if err != nil {
				return err
			}
			if filepath.IsAbs(name) { // cgo has written it into Go's build cache
				text = withoutCgoHeader(text, l.Dir)
			}
			file, err := parser.ParseFile(s.Fset, path, text, parser.ParseComments|parser.SkipObjectResolution)
			if s.ForHost && strings.HasSuffix(name, "_test.go") { // the compiler reports its syntax errors
				emptyTests(file)
			} else if err != nil {
				return err
			}
			files = append(files, file)
		}

		err := s.AddPackage(l, files...)
		if err = cmp.Or(imported.failure, err); err != nil {
			return fmt.Errorf("it compiles, but its types cannot be read: %w", err)
		}
		imported.checked[l.ImportPath] = s.Root.Types
	}
	return nil
}

// packageImporter is a types.Importer that prefers packages that were checked from source.
type packageImporter struct {
	// checked has the packages that were checked from source, by import path.
	checked map[string]*types.Package
	// compiled reads the export data of all other packages.
	compiled types.Importer
	// failure wraps errExportData, or is nil. It is recorded here because the type checker keeps only the text of an
	// importer's error.
	failure error
}

func (p *packageImporter) Import(path string) (_ *types.Package, err error) {
	if own := p.checked[path]; own != nil {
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
