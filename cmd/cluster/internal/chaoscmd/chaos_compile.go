package chaoscmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/tempdir"
	"github.com/lockstep-raft/lockstep/internal/application"
)

// shareCompiled sets up one cache of compiled modules for all runs of this command: --module-cache, or else a temporary
// directory if there may be user modules to compile. The caller must call done.
func (o *ownOptions) shareCompiled(say func(string), stop <-chan struct{}) (done func(), err error) {
	done = func() {}
	switch {
	case o.cache != "":
		if o.cache, err = filepath.Abs(o.cache); err == nil {
			err = os.MkdirAll(o.cache, 0o700)
		}
		if err != nil {
			return nil, fmt.Errorf("--module-cache: %w", err)
		}
	case len(o.read) > 0 || o.shared:
		dir, err := tempdir.Make("", "lockstep-modules-")
		if err != nil {
			return nil, fmt.Errorf("make a folder for compiled modules: %w", err)
		}
		o.cache, done = dir.Path, func() { _ = dir.Remove() } // a later command removes any leftovers
	}
	o.compiler = &application.Compiler{Cache: o.cache, Modules: o.read, Say: say, Stop: stop}
	return done, nil
}

// compileFor compiles the user's modules at each optimisation level in a plan. Replicas use different levels on
// purpose, to expose compiler bugs.
func (o *ownOptions) compileFor(ctx context.Context, p *plan.Plan) {
	if o.compiler == nil {
		return
	}
	o.compiler.Compile(ctx, "") // the default level, which the checks use to replay the log after the run
	for _, r := range p.Replicas {
		o.compiler.Compile(ctx, r.Opt)
	}
}
