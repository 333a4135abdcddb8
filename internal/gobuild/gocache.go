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
