package gobuild

import (
	"context"
	"os/exec"
	"runtime"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/goversion"
)

// newTargetCommand is like newGoCommand, for wasip1. It selects Go's older garbage collector, which dirties fewer
// pages: see OldCollector in package goversion. Builds for the host keep the user's experiments, and so share Go's
// build cache with the user's own builds.
func newTargetCommand(ctx context.Context, dir string, args ...string) *exec.Cmd {
	s, cmd := settingsOf(ctx), newGoCommand(ctx, dir, args...)
	cmd.Env = append(cmd.Env, "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0")

	// The last mention of an experiment counts, so the user's choice wins.
	if r, _ := goversion.Lookup(s.goVersion); r.OldCollector != "" {
		cmd.Env = append(cmd.Env, "GOEXPERIMENT="+strings.TrimSuffix(r.OldCollector+","+s.experiment, ","))
	}
	return cmd
}

// newHostCommand is like newGoCommand, for the host. As in go test, cgo is on if there is a C compiler.
func newHostCommand(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := newGoCommand(ctx, dir, args...)
	cmd.Env = append(cmd.Env, "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH)
	return cmd
}
