package fsmcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz/native/record"
)

// recordAndSearch searches with the files, the logs of the user's command and those of the unit tests. It records the
// tests first if the cache has nothing to start with, or if the search must be repeatable.
func (r *run) recordAndSearch(ctx context.Context, files []*logfile.File) error {
	logs, err := r.recordCommand(ctx)
	if err != nil {
		return err
	}

	var kept *fsmbuild.Recording
	if !r.NoUnitTests && r.Options.Steps == 0 {
		if kept, err = r.built.KeptTests(ctx); err != nil {
			return fmt.Errorf("record the unit tests: %w", err)
		}
	}
	if kept != nil && (len(kept.Logs)+len(kept.Stale) > 0 || r.built.Program.NewGenerator != nil) {
		before := r.outcome
		err := r.searchWhileRecording(ctx, files, logs, kept)

		// A machine that listens on a fixed port cannot run concurrently with tests that do so too.
		sharesPort := errors.Is(err, record.ErrPortInUse) ||
			strings.Contains(fmt.Sprint(err, r.outcome.Undecided), syscall.EADDRINUSE.Error())
		if !sharesPort || len(r.outcome.Violations) > 0 {
			return err
		}
		r.outcome = before
	}

	if logs, err = r.withTests(ctx, logs); err != nil {
		return err
	}
	return r.search(ctx, files, logs)
}

// searchWhileRecording starts the search with the kept logs. Meanwhile it records the tests that a pass waits for, and
// then the others, for the next search.
func (r *run) searchWhileRecording(ctx context.Context, files []*logfile.File, logs []fsmlog.Log,
	kept *fsmbuild.Recording) error {
	r.outcome.Seed = r.Options.Seed
	r.outcome.Jobs = r.Options.Jobs
	var refreshed chan []fsmlog.Log
	if kept.NeedsRefresh {
		refreshed = make(chan []fsmlog.Log, 1)
	}

	tests, testsErr := kept, error(nil)
	recording, stop := context.WithCancel(ctx)
	var recorder sync.WaitGroup
	recorder.Go(func() {
		if kept.NeedsRefresh {
			tests, testsErr = r.refreshTests(recording)
			if testsErr != nil {
				refreshed <- nil
				return
			}
			refreshed <- slices.Concat(tests.Logs, tests.Stale)
		}
		r.built.RecordLateTests(recording)
	})
	err := r.searchWith(ctx, files, slices.Concat(logs, kept.Logs, kept.Stale), refreshed)
	stop()
	recorder.Wait()

	const unfinished = "the unit tests were not all recorded again"
	switch {
	case err != nil:
		return err
	case testsErr == nil:
		r.addTests(tests)
		r.checkEntries(slices.Concat(logsOf(files), logs, tests.Logs))
	case ctx.Err() != nil || errors.Is(testsErr, context.Canceled):
		names := map[string]bool{}
		for _, log := range kept.Stale {
			names[log.Name] = true
		}
		problem := unfinished + ", so a generated entry may come from their earlier version (--steps uses none)"
		r.addTests(&fsmbuild.Recording{Logs: kept.Stale, Tests: len(names), Problems: []string{problem}})

		if len(r.outcome.Violations)+len(r.outcome.Undecided) == 0 && ctx.Err() == nil {
			r.outcome.Undecided = []string{unfinished}
		}
	case len(r.outcome.Violations) > 0: // which an error would hide
		r.outcome.warn(fmt.Sprintf("%s: %v", unfinished, testsErr))
	default:
		return fmt.Errorf("record the unit tests: %w", testsErr)
	}
	return nil
}

// refreshTests records the tests again. The search shows its progress, since a Listener takes one call at a time.
func (r *run) refreshTests(ctx context.Context) (*fsmbuild.Recording, error) {
	r.refreshing.Store(new("running the unit tests"))
	defer r.refreshing.Store(nil)

	progress := func(done, all int) { r.refreshing.Store(new(recordingProgress(done, all))) }
	return r.built.RefreshTests(ctx,
		fsmbuild.RecordOptions{Jobs: r.Options.Jobs, Output: r.log, Progress: progress, Search: r.Options.Duration})
}
