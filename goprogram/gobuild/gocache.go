package gobuild

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/host/gitrev"
)

// This file starts go commands, and deals with Go's own build cache (GOCACHE), which may be read-only or still empty.
// cache.go has Lockstep's cache of modules.

// goFailure is the error of a go command that ran and failed.
type goFailure struct{ error }

// goCacheKey is the context key of a directory that replaces GOCACHE.
type goCacheKey struct{}

// newGoCommand returns a go command that runs in dir.
func newGoCommand(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, cmp.Or(settingsOf(ctx).goPath, "go"), args...)
	cmd.Dir = dir
	cmd.Env = slices.Concat(cmd.Environ(), gitrev.Env(dir), settingsOf(ctx).env)
	if cache, ok := ctx.Value(goCacheKey{}).(string); ok {
		cmd.Env = append(cmd.Env, "GOCACHE="+cache)
	}
	return cmd
}

// temporaryCacheWarning is the warning of a build that has used a temporary GOCACHE.
const temporaryCacheWarning = "Go's build cache is not writable, so a temporary one was used: " +
	"set GOCACHE to a writable directory for faster builds"

// withGoCache calls work. If a go command fails and Go's build cache is not writable, as in a container without a home
// directory, it calls work again with a temporary cache, and reports that it did.
func withGoCache(ctx context.Context, work func(context.Context) error) (temporary bool, err error) {
	if err = work(ctx); !errors.As(err, new(goFailure)) || isGoCacheWritable(ctx) {
		return false, err
	}

	cache, tempErr := os.MkdirTemp("", "lockstep-gocache-")
	if tempErr != nil {
		return false, errors.Join(err, tempErr, errors.New("set GOCACHE and TMPDIR to writable directories"))
	}
	defer os.RemoveAll(cache)
	if cache, err = filepath.Abs(cache); err != nil {
		return false, err
	}
	return true, work(context.WithValue(ctx, goCacheKey{}, cache))
}

func isGoCacheWritable(ctx context.Context) bool {
	out, err := newGoCommand(ctx, "", "env", "GOCACHE").Output()
	dir := strings.TrimSpace(string(out))
	if err != nil || !filepath.IsAbs(dir) { // "off" if there is no home directory
		return false
	}

	// The go command creates the directory only at its first build.
	if os.MkdirAll(dir, 0o777) != nil {
		return false
	}
	probe, err := os.MkdirTemp(dir, "lockstep-")
	return err == nil && os.Remove(probe) == nil
}

// IsCacheCold reports whether Build of the package in dir would compile the standard library. On an error, which is
// left to the build, it reports false.
func IsCacheCold(ctx context.Context, dir string) (cold bool) {
	_ = withSettings(ctx, dir, Flags{}, func(ctx context.Context) error {
		cold = isStale(newTargetCommand(ctx, dir, staleQuery(buildFlags)...))
		return nil
	})
	return cold
}

// IsHostCacheCold is like IsCacheCold, for Package.CompileTest.
func IsHostCacheCold(ctx context.Context, dir string) bool {
	return isStale(newHostCommand(ctx, dir, staleQuery(hostFlags)...))
}

// staleQuery returns the arguments of a go command that compiles nothing, and prints "stale" if Go's build cache lacks
// a package that every program needs.
//
// The command hashes the source of the packages that it lists, so a small package stands for all. Only the dependencies
// of that package count, since a -gcflags in GOFLAGS applies to the named package alone. "-mod=" cancels a -mod=mod in
// GOFLAGS.
func staleQuery(flags []string) []string {
	const format = "-f={{if and .DepOnly .Stale}}stale{{end}}"
	return slices.Concat([]string{"list"}, flags, []string{"-mod=", "-deps", format, "internal/abi"})
}

func isStale(query *exec.Cmd) bool {
	out, err := query.Output()
	return err == nil && strings.Contains(string(out), "stale")
}

// withScratch calls work with the absolute path of a temporary directory, since the go command runs in another one.
func withScratch(prefix string, work func(dir string) error) error {
	dir, err := os.MkdirTemp("", prefix)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	return work(dir)
}
