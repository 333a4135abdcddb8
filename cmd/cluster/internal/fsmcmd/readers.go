package fsmcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild/stdlib"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

const (
	// readersTimeout limits the go commands that AddReaders runs for one machine.
	readersTimeout = time.Minute
	// interruptedTimeout replaces it after a signal, whose sender may not wait long for the verdict.
	interruptedTimeout = 3 * time.Second
)

// AddReaders finds, for each field difference in r, the lines of the user's source that read the field. They help the
// user to decide whether the difference matters. dirs is as in NativeRun.
//
// It loads the source again, so that a search without field differences pays nothing. A failure only adds a note.
func AddReaders(c *cobra.Command, r *runner.Result, dirs map[string]string) {
	for _, t := range r.Tables() {
		if dirs[t.Machine] == "" {
			continue
		}
		var fields []string
		for _, fieldDiff := range t.Rows {
			fields = append(fields, fieldDiff.Field.Name)
		}

		found, err := findReaders(c, r, dirs[t.Machine], fields)
		if err != nil {
			note := fmt.Sprintf("note: the lines that read the fields of %s are unknown: %v", t.Machine, err)
			r.Notes = append(r.Notes, display.OneLine(display.Shortened(note)))
		}
		for _, v := range r.Violations {
			if v.Field != nil && v.Canister == t.Machine {
				v.Field.Readers = found[v.Field.Name]
			}
		}
	}
}

// findReaders returns the readers of the fields in the package in dir. It loads the source for the platform and the
// toolchain that the search has used, since their libraries are already in Go's build cache.
func findReaders(c *cobra.Command, r *runner.Result, dir string, fields []string) (gobuild.Readers, error) {
	cli.SetStep(c, "finding the lines that read the fields")
	timeout := readersTimeout
	if r.Interrupted {
		timeout = interruptedTimeout
	}
	ctx, forget := cli.CancelledBySignal(c, "ending the search")
	defer forget()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	if !r.UsesLockstepFSM {
		return gobuild.ModuleReaders(ctx, dir, fields)
	}

	scratch, err := newScratch()
	if err != nil {
		return nil, err
	}
	defer cli.RemoveBusy(scratch)
	mirror := func(goroot, version string) (gobuild.Toolchain, error) {
		t, err := stdlib.Prepare(goroot, version)
		if err != nil {
			return gobuild.Toolchain{}, err
		}
		return gobuild.Toolchain{Go: t.Go, Env: t.Env}, nil
	}
	return gobuild.HostReaders(ctx, dir, fields, gobuild.InspectOptions{Scratch: scratch, Toolchain: mirror})
}
