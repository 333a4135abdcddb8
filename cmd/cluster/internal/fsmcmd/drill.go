package fsmcmd

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftdrill"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Drill is the work of cluster drill raft: it replays the snapshots and logs of stopped nodes on the user's machine,
// and compares the results (see package raftdrill).
type Drill struct {
	Machine
	// Folders are the nodes' data folders, from --data.
	Folders []string
	// ShowState is raftdrill.Options.ShowState.
	ShowState bool
}

// Run reads the folders, builds the machine, and judges them. It leaves no files behind.
func (d *Drill) Run(c *cobra.Command) (*raftdrill.Result, error) {
	scratch, err := newScratch()
	if err != nil {
		return nil, err
	}
	cleanUp := func() {
		cli.RemoveBusy(scratch)
		if session.RemoveAll(scratch) != nil { // the error is not shown: a file's name may be a key of the user's data
			cli.Println(c.ErrOrStderr(), "warning: remove", scratch, "yourself: it may hold data of the nodes")
		}
	}
	ctx, forget := cli.CancelledBySignalWithUndo(c, "ending the drill", cleanUp)
	defer forget()
	defer cleanUp()

	result, err := d.judge(ctx, &run{Search: &Search{Machine: d.Machine}, c: c, scratch: scratch})
	if err != nil {
		return nil, commandError(ctx, err, "")
	}
	return result, nil
}

// judge opens the folders, builds the machine with r, and runs the drill.
func (d *Drill) judge(ctx context.Context, r *run) (*raftdrill.Result, error) {
	progress, stop := showSteps(r.c)
	defer stop()

	// The folders come first, so that a mistake does not wait for the build.
	cluster, err := raftfolder.Open(ctx, d.Folders, r.scratch, progress)
	if err != nil {
		return nil, fmt.Errorf("--data: %w", err)
	}
	defer cluster.Close()

	if err := r.build(ctx, fsmbuild.Options{Phase: progress, Discover: true}); err != nil {
		return nil, err
	}
	for _, warning := range r.built.Warnings {
		cli.Println(r.c.ErrOrStderr(), "warning:", display.OneLine(warning))
	}

	result, err := raftdrill.Run(ctx, &r.built.Program, cluster, raftdrill.Options{Scratch: r.scratch,
		Accepted: r.built.Accepted, ShowState: d.ShowState, Progress: progress})
	if err == nil {
		result.Caveats = append(result.Caveats, r.built.Caveats...)
	}
	return result, err
}

// stepInterval is the time between two lines of progress where there is no terminal.
const stepInterval = 5 * time.Second

// showSteps returns a function that sets the current step, which is shown until stop is called.
func showSteps(c *cobra.Command) (set func(step string), stop func()) {
	if cli.NewScreen(c.ErrOrStderr()).Terminal {
		return func(step string) { cli.SetStep(c, display.OneLine(step)) }, func() { cli.SetStep(c, "") }
	}

	// Without a terminal, print the current step at intervals, if it has changed.
	var current atomic.Pointer[string]
	stopped := make(chan struct{})
	go func() {
		var shown *string
		for {
			select {
			case <-stopped:
				return
			case <-time.After(stepInterval):
			}
			if step := current.Load(); step != shown {
				shown = step
				cli.Println(c.ErrOrStderr(), display.OneLine(*step), "…")
			}
		}
	}()
	return func(step string) { current.Store(&step) }, func() { stopped <- struct{}{} }
}
