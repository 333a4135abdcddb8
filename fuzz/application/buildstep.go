package application

import (
	"context"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// firstBuildNote ends the name of a step that runs the Go compiler with a cold build cache. The standard library takes
// most of such a step's time, once for WebAssembly and once for the host.
const firstBuildNote = " (slow the first time: compiles the standard library)"

// announceBuild begins the step that compiles the Go package in dir. slow is as App.Slow.
func announceBuild(ctx context.Context, dir string, slow func(step string) (done func())) (done func()) {
	// The step also covers the look at the cache, since the first go command may download a toolchain.
	step := "building package " + dir + " for WebAssembly"
	done = slow(step)
	if !gobuild.IsCacheCold(ctx, dir) {
		return done
	}

	done()
	return slow(step + firstBuildNote)
}

// HostBuildNote returns the end of the name of a step that compiles tests of the Go packages among modules, which are
// values of --module. It is "" unless the step has to compile the standard library.
func HostBuildNote(ctx context.Context, modules []string) string {
	for _, dir := range PackageDirs(modules) {
		if gobuild.IsHostCacheCold(ctx, dir) {
			return firstBuildNote
		}
	}
	return ""
}
