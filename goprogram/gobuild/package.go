package gobuild

import (
	"context"
	"errors"
	"go/ast"
	"go/token"
	"go/types"
	"go/version"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild/stdlib"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Package is a program's analyzed source, for fuzz/native, which compiles it for the host.
type Package struct {
	Fset *token.FileSet
	Info *types.Info
	// Own has the user's packages in the build, dependencies first.
	Own []OwnPackage
	// Root is the last of Own. It declares New.
	Root OwnPackage
	// ModulePath is the path of the Go module of Root.
	ModulePath string
	// ModuleDir is the directory of that module.
	ModuleDir string

	// New is the constructor of the state.
	New *types.Func
	// State is the first result of New, a pointer.
	State types.Type
	// OmitsOptions is set if New is called without its final variadic parameter.
	OmitsOptions bool
	// Methods has the updates, queries and properties, by their names in the module.
	Methods map[string]*types.Func
	// Oneofs are the cases of the protobuf oneofs in messages.
	Oneofs []*types.Named
	// Candid is the text of the module's interface.
	Candid string
	// Snapshot is the state's own method that saves it. It is nil unless both Snapshot and Restore exist, with fitting
	// signatures.
	Snapshot *types.Func
	// Restore is the state's own method that loads it. It is nil if Snapshot is.
	Restore *types.Func
	// Local has the fields that may differ between replicas.
	Local []metadata.Field
	// FSM is the machine that is the program, or nil. If it is set, New and the updates exist only in the module.
	FSM *raftfsm.Machine

	source *source
}

// OwnPackage is one of the user's packages, as it is compiled for a replica.
type OwnPackage struct {
	Dir   string
	Types *types.Package
	Files []*ast.File
	// InModule is set if the package belongs to the Go module of Package.Root.
	InModule bool
}

// Open analyzes the package in dir, and calls use with it. The package is valid only until use returns, and its
// methods need the context that use gets.
func Open(ctx context.Context, dir string, flags Flags, use func(context.Context, *Package) error) error {
	_, err := withGoCache(ctx, func(ctx context.Context) error {
		return withSettings(ctx, dir, flags, func(ctx context.Context) error {
			s, err := loadProgram(ctx, dir, flags.PreferFSM)
			if err != nil {
				return err
			}

			var did string
			p := s.findProgram()
			if p != nil {
				did = newDescriber(s).describe(p) // it also finds the options of New, and the cases of oneofs
			}

			// Open is meant for a package that has been built, so a refusal is reported as a change of its source.
			if len(s.refusals) > 0 {
				return errors.New("the package has changed: " + s.refusals[0])
			}
			return use(ctx, newPackage(s, p, did))
		})
	})
	return err
}

func newPackage(s *source, p *program, did string) *Package {
	pkg := &Package{Fset: s.Fset, Info: s.Info, ModulePath: s.Root.Module.Path, ModuleDir: s.Root.Module.Dir,
		New: p.constructor, State: p.state, OmitsOptions: p.omitsOptions, Methods: map[string]*types.Func{},
		Oneofs: s.classifier.oneofs, Candid: did, Snapshot: p.pair.snapshot, Restore: p.pair.restore, Local: p.local,
		FSM: s.fsm, source: s}
	for _, m := range p.methods {
		pkg.Methods[m.name] = m.fn
	}
	for _, c := range s.UserPackages {
		pkg.Root = OwnPackage{Dir: c.Dir, Types: c.Types, Files: c.ListedFiles(),
			InModule: c.Module.Path == pkg.ModulePath}
		pkg.Own = append(pkg.Own, pkg.Root)
	}
	return pkg
}

// ReadFile returns the contents of a source file, after the user's own overlay.
func (p *Package) ReadFile(path string) ([]byte, error) { return p.source.settings.readFile(path) }

// IsStandard reports whether the build has the package with this path from the standard library.
func (p *Package) IsStandard(path string) bool { return p.source.IsStandard(path) }

// CanImport reports whether Root may import the package with this path.
func (p *Package) CanImport(path string) bool { return p.source.CanImport(path) }

// OneofCases returns the structs for the cases of the protobuf oneof t. It returns nil for any other type, and if Root
// cannot name them.
func (p *Package) OneofCases(t types.Type) []*types.Named { return p.source.classifier.oneofCases(t) }

// HasLibraries reports whether the build has a package that is neither the user's nor in the standard library.
func (p *Package) HasLibraries() bool {
	return slices.ContainsFunc(p.source.All, func(l *gosource.Listed) bool { return !l.Standard && !l.IsUsers() })
}

// HasOlderLanguage reports whether go.mod names an earlier version of Go than LanguageVersion does.
func (p *Package) HasOlderLanguage() bool {
	return version.Compare("go"+p.source.Root.Module.GoVersion, addedLanguage) < 0
}

// CompileTest builds a test binary, as Compiler.Compile does.
func (p *Package) CompileTest(ctx context.Context, b TestBuild) error {
	return p.Compiler().Compile(ctx, b)
}

// Compiler returns the compiler for the tests of the package.
func (p *Package) Compiler() *Compiler { return &Compiler{settings: p.source.settings} }

// PatchedCompiler is like Compiler, but builds with the edits of package stdlib. If the edits do not fit the user's Go,
// or cannot be stored, it returns the usual compiler and false.
func (p *Package) PatchedCompiler(ctx context.Context) (_ *Compiler, isPatched bool) {
	env, err := readToolchain(ctx, p.Root.Dir)
	if err != nil {
		return p.Compiler(), false
	}
	t, err := stdlib.Prepare(env.GOROOT, env.GOVERSION)
	if err != nil || t.Uncontrolled != "" {
		return p.Compiler(), false
	}

	s := *p.source.settings
	s.goPath = t.Go
	s.env = slices.Concat(s.env, t.Env)
	return &Compiler{settings: &s}, true
}
