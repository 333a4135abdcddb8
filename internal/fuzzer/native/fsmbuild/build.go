package fsmbuild

import (
	"context"
	"errors"
	"io"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/record"
	"github.com/lockstep-raft/lockstep/internal/gobuild"
)

// Declares reports whether a test file of dir declares lockstepFSM with one parameter. It reads only syntax.
func Declares(dir string) (bool, error) { return gobuild.DeclaresNativeFSM(dir) }

// Options are the settings of a build.
type Options struct {
	// Scratch is the absolute path of a private folder, which must last as long as the result is used.
	Scratch string
	// Phase, which may be nil, is called when a slow step begins, with a name such as "compiling the tests".
	Phase func(name string)
}

// Built is a test binary that serves the user's machine.
type Built struct {
	Program fsmcheck.Program
	// Warnings say what the build has guessed or left out. Caveats are clauses for the verdict.
	Warnings, Caveats []string
	// ID is a hash of the binary.
	ID string
}

// Build builds the tests of the package in dir, which must declare lockstepFSM.
func Build(ctx context.Context, dir string, o Options) (*Built, error) {
	return nil, errors.ErrUnsupported
}

// RecordOptions control a run of the tests.
type RecordOptions struct {
	// Jobs is the number of tests that run at a time.
	Jobs int
	// Output receives what they print, and Progress is called after each. Both may be nil, and one runs at a time.
	Output   io.Writer
	Progress func(done, all int)
}

// Recording has the entries that the user's code has applied.
type Recording struct {
	Logs []fsmcheck.Log
	// Tests counts the tests that have applied entries.
	Tests int
	// Problems are clauses about entries that may be missing.
	Problems []string
	// Cached is set if no test has run, since an earlier recording was of the same binary.
	Cached bool
	// Failure says how a command has failed, or is nil.
	Failure error
}

// RecordTests runs the package's tests in the sandbox. Without one, the error wraps sandbox.ErrUnavailable.
func (b *Built) RecordTests(ctx context.Context, o RecordOptions) (*Recording, error) {
	return nil, errors.ErrUnsupported
}

// RecordCommand runs a command of the user's outside the sandbox. If ctx ends, it returns the entries so far.
func (b *Built) RecordCommand(ctx context.Context, c record.Command) (*Recording, error) {
	return nil, errors.ErrUnsupported
}
