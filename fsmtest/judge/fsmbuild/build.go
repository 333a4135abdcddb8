package fsmbuild

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/fuzz/native/record"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild/stdlib"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Options are the settings of a build.
type Options struct {
	// Scratch is the absolute path of a private folder, which must last as long as the result is used.
	Scratch string
	// Phase, which may be nil, is called when a slow step begins, with a name such as "compiling the tests".
	Phase func(name string)
	// Module, unless it is nil, selects the machine that a WebAssembly module was built from. The binary then has none
	// of the user's tests.
	Module *gobuild.ModuleFSM
	// Discover finds and creates the machine as the build of a module would, with default arguments, unless Module is
	// set or a test declares lockstepFSM(t). That binary has none of the user's tests either.
	Discover bool
	// KeepTests lets Built.RecordTests record the tests that the binary lacks. They get a binary of their own, so that
	// their setup cannot change the machine. If they do not compile, Recording.Problems says so.
	KeepTests bool
	// Race also builds Program.Race.
	Race bool

	// newer is the directory of the new version if this is a build of BuildOld, and otherwise "".
	newer string
	// borrow says whether BuildOld creates the machine with the new version's lockstepFSM.
	borrow gobuild.Borrowing
}

// reportsCoverage reports whether the build is for a search that reports coverage: that of a machine from lockstepFSM.
func (o Options) reportsCoverage() bool { return o.Module == nil && !o.Discover }

// Built is a test binary that serves the user's machine.
type Built struct {
	Program fsmprogram.Program
	// Sources has the files that contain Program.Blocks, for a report of coverage. A block's ID is its index in
	// Program.Blocks.
	Sources []gobuild.File
	// NoGenerator says why Program.NewGenerator is nil, or is "".
	NoGenerator string
	// Warnings say what the build has guessed or left out. With Options.Module, they omit the warnings of the module's
	// build.
	Warnings []string
	// Caveats are clauses for the verdict. With Options.Module, they omit the caveats of the module's build.
	Caveats []string
	// ID is a hash of the source. It is the same in each checkout, unlike the binary, which has paths.
	ID string
	// Accepted has the directives //lockstep:accept, for fsmcheck.Options.
	Accepted *accept.Set
	// Creation is the expression that creates the machine, such as `NewStore("node1")` or "lockstepFSM(t)". After
	// BuildOld, it is a phrase that can follow "created by".
	Creation string
	// CreationAdvice is set if BuildOld could not give the machine the settings of the new one. It is a sentence
	// without a full stop.
	CreationAdvice string

	options  Options
	compiler *gobuild.Compiler
	// taps has the methods that log their entries during a recording.
	taps *record.Taps
	// binary describes the compiled tests. It is nil if Program.IsAdapted is set.
	binary *record.Binary
	// files is the overlay that is compiled: the text of each added or edited file, by its path.
	files map[string][]byte
	// filesWithoutBlocks is the overlay without the probes of blocks, or nil if files has no such probes.
	filesWithoutBlocks map[string][]byte
	// filesWithoutProbes is the overlay without any probes, or nil if files has no probes of kinds or commits.
	filesWithoutProbes map[string][]byte
	// applyDir is the directory of the machine's Apply if that is not Program.Dir, and otherwise "".
	applyDir string
	// suites has the tests that were prepared for recording, by their directory.
	suites map[string]suite
	// guess is set if the source does not show which type lockstepFSM returns.
	guess *typeGuess
	// olderHelpers names the old tests' declarations that a borrowed lockstepFSM uses. Only BuildOld sets it.
	olderHelpers []string
	// guessedSettings is not nil if the adapter makes up a setting of the machine. Only BuildOld sets it.
	guessedSettings error
}

// typeGuess is the likeliest type of a machine. Its names have the form of fmt's %T, such as "store.FSM".
type typeGuess struct {
	// name is the guessed type, or "" if the user's code declares no machine.
	name string
	// known has all the machines that the user's code declares.
	known []string
}

// Build builds the tests of the package in dir, which must declare lockstepFSM unless o.Module or o.Discover is set.
func Build(ctx context.Context, dir string, o Options) (*Built, error) {
	if o.Race {
		if err := gobuild.CheckRace(ctx, dir); err != nil {
			return nil, err
		}
	}

	b, err := buildConfirmed(ctx, dir, o)
	if err == nil && o.Race {
		err = b.compileRace(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("build %s: %w", dir, err)
	}
	return b, nil
}

// buildConfirmed builds the binary, and verifies the machine's type if that was a guess. Unlike Build, it builds no
// binary with the race detector, and its errors do not name the directory.
func buildConfirmed(ctx context.Context, dir string, o Options) (*Built, error) {
	if o.Phase == nil {
		o.Phase = func(string) {}
	}
	b, err := build(ctx, dir, o, "")
	if err == nil && b.guess != nil {
		return b.confirmGuess(ctx, o)
	}
	return b, err
}

// requiredDeclaration matches lockstepFSM and the properties. A build may leave out test code that does not compile,
// but not these declarations: without a property, a faulty machine could pass.
var requiredDeclaration = regexp.MustCompile(`(?m)^func (` + raftfsm.Function + `\b|\(.*?\) *(Invariant|AtRest))`)

// packageHeading matches the line before the compiler's errors.
var packageHeading = regexp.MustCompile(`(?m)^# .*\n`)

// build analyzes and compiles the package once. dynamicName is the machine's type as fmt's %T prints it, or "" if that
// is not known yet.
func build(ctx context.Context, dir string, o Options, dynamicName string) (*Built, error) {
	b := &Built{options: o, suites: map[string]suite{}}
	b.Program.Binary = filepath.Join(o.Scratch, "machine.test")

	o.Phase("compiling the dependencies")
	if err := b.analyze(ctx, dir, dynamicName); err != nil {
		return nil, err
	}
	debug.FreeOSMemory() // the analysis is done, and the compiler needs as much memory again

	o.Phase("compiling the tests")
	err := b.compile(ctx)
	if b.Program.IsAdapted {
		return b, err
	}
	if output, failed := errors.AsType[gobuild.CompileError](err); failed {
		if o.borrow != gobuild.NoBorrowing { // the errors are in borrowed code, and not in the package's tests
			return nil, errors.New(firstLines(packageHeading.ReplaceAllString(string(output), "")))
		}
		return nil, fmt.Errorf("its tests do not compile:\n%s", firstLines(string(output)))
	}
	if err != nil {
		return nil, err
	}

	// The test that serves the machine must not run in a recording.
	b.binary.Tests = slices.DeleteFunc(b.binary.Tests, func(name string) bool { return name == protocol.Test })
	for _, problem := range b.binary.Problems {
		if o.borrow != gobuild.NoBorrowing {
			problem = "the old machine lacks a part of the new tests' setup: " + problem
		}
		b.Warnings = append(b.Warnings, problem)
	}
	return b, nil
}

// compile builds the binary, and sets b.binary. After an error outside the test files, it tries again with fewer
// probes. A probe may be the cause: a line directive in a file with cgo can misplace it, or its package may be unable
// to import package probe.
func (b *Built) compile(ctx context.Context) (err error) {
	if b.Program.IsAdapted {
		err = b.compiler.Compile(ctx, b.tests())
	} else {
		b.binary, err = b.taps.Compile(ctx, b.compiler, b.tests(), requiredDeclaration)
	}

	output, failed := errors.AsType[gobuild.CompileError](err)
	switch {
	case !failed || strings.Contains(output.Error(), "_test.go:"):
		return err
	case b.filesWithoutBlocks != nil:
		b.dropBlocks(output)
	case b.filesWithoutProbes != nil:
		b.dropProbes(output)
	default:
		return err
	}
	return b.compile(ctx)
}

// dropBlocks makes the build do without the probes of blocks.
func (b *Built) dropBlocks(cause error) {
	b.files = b.filesWithoutBlocks
	b.filesWithoutBlocks = nil
	b.Sources = nil
	b.Program.Blocks = nil
	b.Warnings = append(b.Warnings, fmt.Sprintf("the code below Apply cannot be instrumented, so coverage is missing, "+
		"and cannot guide the search (%s)", firstLines(packageHeading.ReplaceAllString(cause.Error(), ""))))
}

// dropProbes makes the build do without any probes.
func (b *Built) dropProbes(cause error) {
	b.files = b.filesWithoutProbes
	b.filesWithoutProbes = nil
	if b.Program.KindOf == nil {
		b.Program.Kinds = nil
	}
	b.Warnings = append(b.Warnings, fmt.Sprintf("the branches of Apply cannot be instrumented, so kinds of command "+
		"and rejected entries may not be counted (%v)", cause))
}

func (b *Built) tests() gobuild.TestBuild {
	return gobuild.TestBuild{Dir: b.Program.Dir, Files: b.files, Binary: b.Program.Binary}
}

// analyze inspects the source. It sets the facts in b.Program, and the overlay in b.files.
func (b *Built) analyze(ctx context.Context, dir, dynamicName string) error {
	prepare := func(goroot, version string) (gobuild.Toolchain, error) {
		t, err := stdlib.Prepare(goroot, version)
		if err != nil {
			return gobuild.Toolchain{}, err
		}
		b.Program.Uncontrolled = t.Uncontrolled
		return gobuild.Toolchain{Go: t.Go, Env: t.Env}, nil
	}
	in, err := gobuild.Inspect(ctx, dir, gobuild.InspectOptions{Scratch: b.options.Scratch, Toolchain: prepare,
		DynamicName: dynamicName, Module: b.options.Module, Discover: b.options.Discover, Newer: b.options.newer,
		Borrow: b.options.borrow})
	if err != nil {
		return err
	}
	b.Program.Dir = in.Package.Dir
	b.Program.Dropped = in.Dropped
	b.compiler = in.Compiler
	b.Program.IsAdapted = in.Adapter != nil
	b.Creation = raftfsm.Function + "(t)"
	if b.Program.IsAdapted {
		b.Creation = in.Result.Creation()
	}
	if b.options.newer != "" {
		b.olderHelpers = in.OlderHelpers
		b.guessedSettings = in.GuessedSettings()
	}
	b.ID = in.Digest()
	b.Accepted = accept.NewSet(in.Accepted)

	// The module's build has already printed the warnings so far, which are about the toolchain and the directives.
	repeated := 0
	if b.options.Module != nil {
		repeated = len(in.Warnings())
	}

	// An analysis that panics inside Try only costs a warning.
	o := newOverlay(in)
	b.findMachine(in)
	b.findKinds(o)
	if b.Program.NewGenerator == nil {
		b.NoGenerator = whyNoGenerator(in)
	}
	if b.options.Race {
		b.findRaceFacts(in)
	}
	b.findVariables(o)
	b.findSnapshotFacts(in)
	b.findServerFields(o)
	in.Try("the commits to Badger", o.addCommitProbes)
	in.Try("the replicated fields", func() { b.Caveats = append(b.Caveats, in.Risks()...) })
	in.Try("folders and locks", func() { b.findHazards(in) })

	var blocks insertions
	if b.options.reportsCoverage() || b.options.KeepTests { // the search of an upgrade keeps the tests
		in.Try("the coverage", func() { blocks = b.findBlocks(o) })
	}
	if b.files, err = o.finish(); err != nil {
		return err
	}
	b.Warnings = in.Warnings()[repeated:]

	// The overlays with fewer probes are kept, since compile may fall back on them.
	if len(o.probes) > 0 {
		b.filesWithoutProbes = b.files
		if b.files, err = o.withProbes(nil); err != nil {
			b.dropProbes(err)
		}
	}
	if len(blocks) > 0 {
		b.filesWithoutBlocks = b.files
		if b.files, err = o.withProbes(blocks); err != nil {
			b.dropBlocks(err)
		}
	}
	return ctx.Err()
}

// whyNoGenerator returns Built.NoGenerator.
func whyNoGenerator(in *gobuild.Inspection) string {
	const advice = ". Apply each kind of command in a test, or name their type with //lockstep:command"
	switch {
	case len(in.Appliers) == 0:
		return "Apply is in none of your modules"
	case in.Commands != nil && in.Commands.Unknown != "":
		return "the type of Apply's commands was not found: " + in.Commands.Unknown + advice
	}
	return "no known decoder of commands was found in Apply" + advice
}

// creationTime limits the call of lockstepFSM that shows the machine's type.
const creationTime = time.Minute

// typeLine matches the line with the machine's type that the binary prints if typeVariable is set.
var typeLine = regexp.MustCompile(`(?m)^` + typeVariable + `=\*?([^\s\[]+)`)

// create runs the binary to create one machine. It returns the name of the machine's type, or else "" and the output of
// the process.
func (b *Built) create(ctx context.Context) (name, output string, err error) {
	var tail native.TailBuffer
	_, err = native.Process{Binary: b.Program.Binary, Args: []string{"-test.run=^" + protocol.Test + "$"},
		Env: []string{typeVariable + "=1"}, ServerDir: b.Program.Dir, Timeout: creationTime, Output: &tail}.Run(ctx)

	if match := typeLine.FindSubmatch(tail.Bytes); match != nil {
		return string(match[1]), "", err
	}
	return "", string(tail.Bytes), err
}

// confirmGuess asks the binary for the type of its machine. If that is one of the user's types, but not the guessed
// one, it builds again.
func (b *Built) confirmGuess(ctx context.Context, o Options) (*Built, error) {
	if b.binary.Unavailable != nil {
		return b, nil
	}
	name, _, err := b.create(ctx)
	if err != nil {
		return nil, err
	}

	switch {
	case name == "": // the judge explains why lockstepFSM fails
	case name == b.guess.name:
	case slices.Contains(b.guess.known, name):
		return build(ctx, b.Program.Dir, o, name)
	case b.guess.name != "":
		b.Program.PersistMayLock = true
		b.Warnings = append(b.Warnings, fmt.Sprintf("%s returns a %s, which your packages do not declare. "+
			"The entries and the kinds of command are taken from %s", raftfsm.Function, name, b.guess.name))
	}
	return b, nil
}

// firstLines returns the beginning of the compiler's output, which lists all errors.
func firstLines(output string) string {
	const shown = 10
	lines := slices.Collect(strings.Lines(output))
	return strings.TrimSpace(strings.Join(lines[:min(shown, len(lines))], ""))
}
