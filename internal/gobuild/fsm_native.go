package gobuild

import (
	"context"
	buildcontext "go/build"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/goprogram/goversion"
	"github.com/lockstep-raft/lockstep/internal/gosource/raftfsm"
)

// DeclaresNativeFSM reports whether a test file in dir declares lockstepFSM with one parameter, and is compiled for
// this machine with the tags of GOFLAGS and the tag lockstep. It reads only syntax, and not the files of an -overlay.
func DeclaresNativeFSM(dir string) (bool, error) {
	found, err := raftfsm.Declarations(dir)
	if !slices.ContainsFunc(found, isNative) { // most packages need no go command
		return false, err
	}

	s, err := resolveSettings(context.Background(), dir, Flags{})
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(s.onHost(found), isNative), nil
}

func isNative(d raftfsm.Declaration) bool { return d.InTest() && d.Params == 1 }

// onHost returns the declarations that the build of a machine's tests has.
func (s *settings) onHost(all []raftfsm.Declaration) []raftfsm.Declaration {
	host := buildcontext.Default
	host.GOOS, host.GOARCH = runtime.GOOS, runtime.GOARCH
	host.BuildTags = append(s.tags(), raftfsm.Tag, goversion.Minor(s.goVersion)) // it may be newer than our own Go

	return slices.DeleteFunc(all, func(d raftfsm.Declaration) bool {
		matches, err := host.MatchFile(filepath.Split(d.Path))
		return !matches && err == nil // the compiler reports an error in the file's header
	})
}
