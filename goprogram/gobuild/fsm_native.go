package gobuild

import (
	"context"
	"fmt"
	buildcontext "go/build"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/goversion"
)

// A function lockstepFSM creates the user's raft.FSM. In a test file it takes a testing.TB, and the machine is judged
// natively. In any other file it has no parameter, and the machine is built as a module. This file finds those
// declarations, by syntax alone.

// DeclaresNativeFSM reports whether a test file in dir declares lockstepFSM with one parameter, and is compiled for the
// host with the tags of GOFLAGS and the tag lockstep. It reads only syntax, and not the files of an -overlay.
func DeclaresNativeFSM(dir string) (bool, error) {
	found, err := raftfsm.Declarations(dir)
	if !slices.ContainsFunc(found, isNative) { // most packages need no go command
		return false, err
	}

	s, err := resolveSettings(context.Background(), dir, Flags{})
	if err != nil {
		return false, err
	}
	return s.declarations(dir).hasNative(), nil
}

// DeclaresFSM is like DeclaresNativeFSM, for a lockstepFSM in any file and with any parameters.
func DeclaresFSM(ctx context.Context, dir string) (bool, error) {
	if found, err := raftfsm.Declarations(dir); len(found) == 0 {
		return false, err
	}
	s, err := resolveSettings(ctx, dir, Flags{})
	return err == nil && len(s.declarations(dir)) > 0, err
}

// declarations are the functions with the name lockstepFSM in one directory.
type declarations []raftfsm.Declaration

func (all declarations) hasNative() bool { return slices.ContainsFunc(all, isNative) }

func isNative(d raftfsm.Declaration) bool { return d.InTest() && d.Params == 1 }

// declarations returns the lockstepFSM functions in dir whose files the build of a machine's tests includes.
func (s *settings) declarations(dir string) declarations {
	all, _ := raftfsm.Declarations(dir) // go list reports a directory that cannot be read

	host := s.buildContext(runtime.GOOS, runtime.GOARCH)
	return slices.DeleteFunc(all, func(d raftfsm.Declaration) bool {
		matches, err := host.MatchFile(filepath.Split(d.Path))
		return !matches && err == nil // the compiler reports an error in the file's header
	})
}

// buildContext returns the context that selects the files of a machine's build for a platform.
func (s *settings) buildContext(goos, goarch string) *buildcontext.Context {
	c := buildcontext.Default
	c.GOOS, c.GOARCH = goos, goarch
	c.BuildTags = append(s.tags(), raftfsm.Tag, goversion.Minor(s.goVersion)) // the user's Go may be newer
	return &c
}

// misplaced returns "FILE:LINE: text" if a lockstepFSM is declared, but none has the parameters that its kind of file
// needs. Otherwise it returns "". The message is only a warning if the package builds without the function.
func (all declarations) misplaced() string {
	isValid := func(d raftfsm.Declaration) bool { return isNative(d) || (!d.InTest() && d.Params == 0) }
	if len(all) == 0 || slices.ContainsFunc(all, isValid) {
		return ""
	}

	d := all[0]
	text := fmt.Sprintf("%s:%d: this %s is not used: ", d.Path, d.Line, raftfsm.Function)
	if d.InTest() {
		return text + "in a test file, it must be " + raftfsm.NativeSignature
	}
	return text + "with a parameter, it must be in a _test.go file, as " + raftfsm.NativeSignature
}
