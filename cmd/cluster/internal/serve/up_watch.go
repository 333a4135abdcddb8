package serve

import (
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/host/filestamp"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

const (
	// pollEvery is the shortest time between two looks at the files. Polling also works in a container's mounted
	// folders, which may report no events.
	pollEvery = 100 * time.Millisecond
	// relistEvery is the time between two searches for an imported package that a failed build may have lacked.
	relistEvery = 2 * time.Second
	// recheckEvery is the time between two checks whether the user has installed a pending module.
	recheckEvery = time.Second
)

// watched is one Go package.
type watched struct {
	name, dir string
	inputs    *filestamp.Watch
	// failed is when the inputs were last listed, if the last build has failed, and else zero.
	failed time.Time
	// isBehind is set if the user was told that the last edit is not running.
	isBehind bool
	// pending is the module of the last edit, if it was built but is not known to be running, and else nil.
	pending *workload.Module
	// checked is when the cluster was last asked whether it runs pending.
	checked time.Time
}

// watcher upgrades the Go packages of `cluster up --watch` after each edit, one at a time.
type watcher struct {
	ctl.Reloader
	out io.Writer
}

// watch runs until ctx ends. It begins with a build of each package, since --data may have an older version.
func (o *upOptions) watch(ctx context.Context, c *cobra.Command, known ctl.LocalCluster) {
	w := watcher{Command: c, App: o.modules.app, Nodes: known.Nodes, out: c.OutOrStdout()}
	if o.asJSON {
		w.out = c.ErrOrStderr()
	}

	var packages []*watched
	dirs := o.modules.watched()
	for _, name := range slices.Sorted(maps.Keys(dirs)) {
		list := func() []filestamp.Input {
			inputs, _ := gobuild.EditableInputs(ctx, dirs[name]) // the build reports the error
			return append(inputs, filestamp.Input{Path: dirs[name]})
		}
		packages = append(packages, &watched{name: name, dir: dirs[name], inputs: filestamp.NewWatch(list)})
		cli.Printf(w.out, "Watching %s: a saved edit upgrades %s.\n", dirs[name], name)
	}

	for pause := time.Duration(0); ctxwait.Sleep(ctx, pause); {
		pause = pollEvery
		for _, p := range packages {
			if !p.failed.IsZero() && time.Since(p.failed) > relistEvery {
				p.inputs.Extend()
				p.failed = time.Now()
			}

			began := time.Now()
			isDue := p.inputs.Poll()
			pause += 20 * time.Since(began) // a large vendor directory must not keep a processor busy
			if isDue {
				w.update(ctx, p)
			} else if p.pending != nil && time.Since(p.checked) > recheckEvery {
				w.checkPending(ctx, p)
			}
		}
	}
}

// update builds the package, upgrades the program if its code has changed, and prints the result.
func (w *watcher) update(ctx context.Context, p *watched) {
	began := time.Now()
	defer cli.SetStep(w.Command, "")

	p.pending = nil
	p.inputs.Mark()
	m, err := w.App.ReadNamedModule(ctx, "--module", p.name+"="+p.dir)
	if p.inputs.HasChanged() {
		return // the build may have seen half of the next edit
	}
	p.failed = time.Time{}
	if err != nil {
		p.failed = time.Now()
	}

	changed := false
	if err == nil {
		changed, err = w.Reload(ctx, &m)
		if err != nil {
			p.pending = &m
		}
	}

	switch {
	case ctx.Err() != nil:
		return
	case err != nil:
		w.report(p, err)
	case changed:
		cli.Printf(w.out, "%s is upgraded, in %.1f s\n", p.name, time.Since(began).Seconds())
	case p.isBehind:
		cli.Printf(w.out, "%s is running this code\n", p.name)
	}

	p.isBehind = err != nil
	if err == nil {
		w.refreshClients(ctx, p)
	}
}

// checkPending notices that the last edit is running after all, usually because the user has run `cluster upgrade`.
func (w *watcher) checkPending(ctx context.Context, p *watched) {
	isRunning := w.IsRunning(ctx, p.pending)
	p.checked = time.Now()
	if !isRunning {
		return
	}

	p.pending = nil
	p.isBehind = false
	cli.Printf(w.out, "%s is running this code\n", p.name)
	w.refreshClients(ctx, p)
}

// refreshClients regenerates the package's existing clients. Call it only if the last build is running. It also serves
// an edit that leaves the module as it is, since a client has the methods' comments.
func (w *watcher) refreshClients(ctx context.Context, p *watched) {
	// The source may already have the next edit, which could fail or be held.
	isCurrent := func() bool { return !p.inputs.HasChanged() }

	for _, c := range generatedClients(p.dir) {
		written, err := w.App.RefreshClient(ctx, c.Package, c.Out, isCurrent)
		if written.Copy != "" {
			cli.Printf(w.out, "wrote %s\n", written.Copy)
		}

		switch {
		case written.IsChanged:
			cli.Printf(w.out, "wrote %s\n", written.File)
		case ctx.Err() != nil || !isCurrent():
			return
		case err != nil: // App.Warn would not repeat it for a later edit
			cli.Println(w.Command.ErrOrStderr(), "warning:", err)
		}
	}
}

// report explains why an edit is not running.
func (w *watcher) report(p *watched, err error) {
	stderr := w.Command.ErrOrStderr()
	if held, ok := errors.AsType[*ctl.HeldError](err); ok {
		cli.Printf(stderr, "%s is not upgraded, since this edit could lose data:\n  %s\n"+
			"When the edit is complete, rehearse it and install it:\n  %[3]s --dry-run\n  %[3]s\n",
			p.name, strings.Join(held.Reasons, "\n  "), w.upgradeCommand(p))
		return
	}
	if broken, ok := errors.AsType[*ctl.InvariantError](err); ok {
		cli.Printf(stderr, "%s is not upgraded, since this edit breaks an invariant:\n  %s\n"+
			"It keeps its code and its state. To install the edit anyway:\n  %s %s\n",
			p.name, strings.Join(broken.Lines, "\n  "), w.upgradeCommand(p), preflight.BrokenInvariants.Flag())
		return
	}

	cli.PrintError(w.Command, err)
	if exit, ok := errors.AsType[*cli.ExitError](err); ok && exit.Code == cli.ExitUndecided {
		cli.Printf(stderr, "%s may still be upgraded. Save a file to try again.\n", p.name)
	} else {
		cli.Printf(stderr, "%s keeps its code and its state.\n", p.name)
	}
}

// upgradeCommand returns the command that upgrades the program to its package, from any directory.
func (w *watcher) upgradeCommand(p *watched) string {
	dir, _ := filepath.Abs(p.dir) // without a working directory, the build has failed
	command := "cluster upgrade " + p.name + " " + cli.QuoteArg(dir)
	if os.Getenv(ctl.NodesVariable) != "" {
		command += " --node http://" + w.Nodes[0]
	}
	return command
}
