package gobuild

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// InspectOptions are the settings of Inspect.
type InspectOptions struct {
	// Scratch is the absolute path of a folder, which must last as long as Inspection.Compiler is used.
	Scratch string
	// Toolchain, which may be nil, returns the toolchain to use in place of the user's, given the user's GOROOT and
	// GOVERSION.
	Toolchain func(goroot, version string) (Toolchain, error)
	// DynamicName is the type that lockstepFSM has returned in an earlier run, such as "store.fsm", or "". It selects
	// the machine if the source does not show the type.
	DynamicName string
	// Module, unless it is nil, selects the machine of a module in place of a test's. Test files are then not read.
	Module *ModuleFSM
	// Discover selects the machine that a module would have, unless Module is set or a test declares lockstepFSM(t).
	Discover bool
	// Newer, unless it is "", is the directory of a newer version of the package. Its //lockstep:local directives, and
	// its ignored variables, also apply to the declarations of this version that have the same names.
	Newer string
	// Borrow says whether to use the lockstepFSM of Newer. It needs Newer, and excludes Module.
	Borrow Borrowing
}

// Inspection is the raft.FSM of a test's lockstepFSM or of a module, as the source for the host shows it.
type Inspection struct {
	*raftfsm.Creation
	// Source has the package and its tests, without the bodies of the test functions. It may have type errors.
	Source *raftfsm.Source
	// Package is the inspected package.
	Package *gosource.Checked
	// Commands has the forms of the commands in a log entry's data, or is nil if they are unknown.
	Commands *command.Method
	// Local has the fields and types that may differ between replicas, as "import/path.Type.field" or
	// "import/path.Type".
	Local []string
	// Ignored has the package variables and methods that directives leave out.
	Ignored map[types.Object]bool
	// Accepted has the directives //lockstep:accept.
	Accepted []accept.Directive
	// Dropped has the names in the directives //lockstep:drop, as they are written.
	Dropped []string
	// Compiler builds tests against the libraries that the inspection has compiled.
	Compiler *Compiler
	// Adapter is the generated file that declares Creation.Function, for a module's or a discovered machine. It is nil
	// if a test's lockstepFSM creates the machine.
	Adapter []byte
	// OlderHelpers names the declarations of the older tests that WithOlderHelpers has preferred to the newer ones.
	OlderHelpers []string

	source *source
}

// Inspect analyzes the package in dir as go test compiles it with the tag lockstep. It compiles only the libraries, and
// compiles them for the host, so the machine may use cgo or a disk.
func Inspect(ctx context.Context, dir string, o InspectOptions) (found *Inspection, err error) {
	var newer *listing
	if o.Newer != "" {
		if newer, err = listNewer(ctx, o); err != nil {
			return nil, err
		}
	}

	err = withSettings(ctx, dir, Flags{}, func(ctx context.Context) error {
		ctx, err := withHostSettings(ctx, dir, o)
		if err != nil {
			return err
		}
		settingsOf(ctx).addTag(raftfsm.Tag)
		if o.Borrow != NoBorrowing {
			if ctx, err = withBorrowed(ctx, dir, newer, o); err != nil {
				return err
			}
		}

		s, err := load(ctx, dir)
		if err == nil {
			found, err = newInspection(s, o, newer)
		}
		return err
	})
	return found, err
}

// newInspection finds the machine in s, and reads its directives and commands. newer is the listing of o.Newer, or nil.
func newInspection(s *source, o InspectOptions, newer *listing) (*Inspection, error) {
	// The root is the package that was checked last, which may be an external test. The package that it tests is the
	// first one in the same directory.
	s.Root = ordered.Find(s.UserPackages, func(p *gosource.Checked) bool { return p.Dir == s.Root.Dir })
	in := &Inspection{Source: s.fsmSource(), Package: s.Root, source: s,
		Compiler: &Compiler{settings: s.settings, dir: s.Root.Dir}}

	find := in.findTestsMachine
	if o.Module != nil {
		find = in.findModulesMachine
	} else if s.settings.withoutTests {
		find = in.discoverMachine
	}
	if err := find(o); err != nil {
		return nil, err
	}

	// An old version that creates the newer version's machine would be compared with itself.
	if o.Borrow != NoBorrowing {
		if err := in.checkBorrowed(newer); err != nil {
			return nil, err
		}
	}
	if err := in.checkIsOlder(newer); err != nil {
		return nil, err
	}

	p := &program{directives: newDirectiveReader(s).readDirectives()}
	if newer != nil {
		localMarker{Code: s.Code, directives: &p.directives}.addNewerLocals(newer, in.Package)
	}
	in.Ignored = p.ignored
	in.Accepted = p.accepted
	in.Dropped = p.dropped
	in.Local = in.localNames(p.directives)

	in.checkProperties(p)
	if len(in.Appliers) > 0 {
		in.Try("the format of the commands", in.findCommands)
	}
	if len(s.refusals) > 0 {
		return nil, s.inspectionError(s.refusals...)
	}
	return in, nil
}

// findTestsMachine sets in.Creation from the lockstepFSM in the package's tests.
func (in *Inspection) findTestsMachine(o InspectOptions) error {
	s := in.source
	own := in.Source.TestFunction()
	if own == nil {
		return s.inspectionError("no test file declares func " + raftfsm.Function + "(t testing.TB) raft.FSM")
	}
	if failure := catchPanic(func() { in.Creation = in.Source.CreationOf(own, o.DynamicName) }); failure != nil {
		return s.inspectionError(fmt.Sprintf("%s cannot be analyzed (%v)", raftfsm.Function, failure))
	}
	if in.Creation == nil {
		s.refuse(own.Pos(), "want func %s(t testing.TB) raft.FSM. It may take a *testing.T, return the machine's "+
			"own type or another interface, and return an error too", raftfsm.Function)
		return s.inspectionError(s.refusals...)
	}
	return nil
}

// inspectionError returns an error with the given lines. It begins with the first errors in the source, which may be
// the cause.
func (s *source) inspectionError(lines ...string) error {
	const shown = 3
	var causes []string
	for _, l := range s.All {
		if l.Error != nil {
			causes = ordered.Add(causes, strings.TrimSpace(l.Error.Err))
		}
	}
	for _, e := range s.typeErrors[:min(shown, len(s.typeErrors))] {
		causes = ordered.Add(causes, withPosition(s.Fset, e.Pos, e.Msg))
	}
	return errors.New(strings.Join(append(causes[:min(shown, len(causes))], lines...), "\n"))
}

// localNames returns Inspection.Local. With `type fsm Store`, a field that is local in one of the two types is local in
// the other.
func (in *Inspection) localNames(d directives) (names []string) {
	add := func(pkg, name, member string) {
		names = ordered.Add(names, pkg+"."+name+member)
		if m := in.Result; m != nil && m.Base != nil && pkg == m.Type.Obj().Pkg().Path() {
			if base := m.Base.Obj().Name(); name == base || name == m.Name() {
				names = ordered.Add(names, pkg+"."+base+member, pkg+"."+m.Name()+member)
			}
		}
	}

	for _, f := range d.local {
		add(f.Package, f.Type, "."+f.Name)
	}
	for _, t := range d.localTypes {
		// If the machine's own type were local, no state would be compared, and every check would pass.
		if m := in.Result; m != nil && (t == m.Type.Obj() || (m.Base != nil && t == m.Base.Obj())) {
			in.source.refuse(t.Pos(), "//lockstep:local %s names the machine itself: name its fields, as %[1]s.FIELD",
				t.Name())
		}
		add(t.Pkg().Path(), t.Name(), "")
	}
	return names
}

// checkProperties refuses the machine's properties that have a wrong signature. The judge finds properties by
// reflection, and would silently overlook them.
func (in *Inspection) checkProperties(p *program) {
	if in.Result == nil {
		return
	}
	p.state = types.NewPointer(in.Result.Type)
	finder := newProgramFinder(in.source)
	finder.checkStrayProperties(p)

	for _, t := range []*types.Named{in.Result.Type, in.Result.Base} {
		if t == nil {
			continue
		}
		for selection := range types.NewMethodSet(types.NewPointer(t)).Methods() {
			fn := selection.Obj().(*types.Func)
			if metadata.PropertyName(fn.Name()) != "" && in.Source.Owns(fn.Pkg()) && !p.ignored[fn.Origin()] {
				finder.checkProperty(fn)
			}
		}
	}
}

// findCommands sets in.Commands. It runs under Try, which turns its panic into a warning.
func (in *Inspection) findCommands() {
	s := in.source

	// The inference starts at the adapter's Apply. So a test's machine gets an adapter too, for the analysis only.
	if in.Adapter == nil {
		s.fsm = in.Appliers[0]
		if err := s.addAdapter(); err != nil {
			panic(err)
		}
	}
	p := newProgramFinder(s).newFSMProgram(in.Function)
	newCommandFinder(s).findCommands(p)
	in.Commands = p.commands[metadata.ApplyExport]
}

// Digest returns a hash of the source of the test binary, which does not depend on its directory. It covers the user's
// Go, assembly and embedded files, but of libraries and of Go only the versions.
func (in *Inspection) Digest() string {
	settings, hash := in.source.settings, sha256.New()
	fmt.Fprintln(hash, settings.goVersion, settings.linkerVariables)

	for _, l := range in.source.All {
		if !l.IsUsers() {
			if l.Module != nil {
				fmt.Fprintln(hash, l.ImportPath, l.Module.Version, l.Module.Replace)
			}
			continue
		}
		for _, name := range slices.Concat(l.GoFiles, l.CgoFiles, l.SFiles, l.EmbedFiles) {
			if !filepath.IsAbs(name) { // cgo's translation has paths
				text, _ := settings.readFile(filepath.Join(l.Dir, name)) // the compiler reports an error
				fmt.Fprintf(hash, "%s/%s %d\n%s", l.ImportPath, name, len(text), text)
			}
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// Try runs an analysis that a verdict can do without, and turns its panic into a warning about the subject. The
// analyses expect source without errors, and may meet syntax that is newer than they are.
func (in *Inspection) Try(subject string, analyze func()) {
	if failure := catchPanic(analyze); failure != nil {
		in.Warn(in.Function.Pos(), "the analysis of %s has failed (%v)", subject, failure)
	}
}

// catchPanic calls work, and returns the value with which it has panicked, or nil.
func catchPanic(work func()) (failure any) {
	defer func() { failure = recover() }()
	work()
	return nil
}

// Warn adds a warning about a place in the source.
func (in *Inspection) Warn(pos token.Pos, format string, args ...any) {
	in.source.warn(pos, format, args...)
}

// Warnings returns the warnings so far.
func (in *Inspection) Warnings() []string { return slices.Clone(in.source.warnings) }

// Position returns the place of pos in a file of the user's. It follows the line directives of cgo's translation only.
func (in *Inspection) Position(pos token.Pos) token.Position { return position(in.source.Code, pos) }

// position implements Inspection.Position. cgo's translation of a file lies outside the package's directory.
func position(code *gosource.Code, pos token.Pos) token.Position {
	at := code.Fset.PositionFor(pos, false)
	if filepath.Dir(at.Filename) != code.PackageAt(pos).Dir {
		return code.Fset.Position(pos)
	}
	return at
}
