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

// Recording a server's unit tests can take a minute. So a timed search starts at once with the logs that the cache has
// from an earlier recording, which may be stale, and records the tests again concurrently.

// recordAndSearch searches with the files, the logs of the user's command and the logs of the unit tests. It records
// the tests before the search if there is nothing to start with, or if --steps asks for a repeatable search.
func (r *run) recordAndSearch(ctx context.Context, files []*logfile.File) error {
	logs, err := r.recordCommand(ctx)
	if err != nil {
		return err
	}

	var cached *fsmbuild.Recording
	if !r.NoUnitTests && r.Options.Steps == 0 {
		if cached, err = r.built.CachedTests(ctx); err != nil {
			return fmt.Errorf("record the unit tests: %w", err)
		}
	}
	if cached != nil && (len(cached.Logs)+len(cached.Stale) > 0 || r.built.Program.NewGenerator != nil) {
		before := r.outcome
		err := r.searchWhileRecording(ctx, files, logs, cached)

		// A machine that listens on a fixed port cannot run concurrently with tests that do so too. In that case,
		// discard this attempt, and record before the search.
		sharesPort := errors.Is(err, record.ErrPortInUse) ||
			strings.Contains(fmt.Sprint(err, r.outcome.Undecided), syscall.EADDRINUSE.Error())
		if !sharesPort || len(r.outcome.Violations) > 0 {
			return err
		}
		r.outcome = before
	}

	if logs, err = r.appendTestLogs(ctx, logs); err != nil {
		return err
	}
	return r.search(ctx, files, logs)
}

// searchWhileRecording starts the search with the cached logs. Meanwhile it records the tests that the search needs
// before it can pass. It then records the tests beyond the limits, whose logs only serve the next search.
func (r *run) searchWhileRecording(ctx context.Context, files []*logfile.File, logs []fsmlog.Log,
	cached *fsmbuild.Recording) error {
	r.outcome.Seed = r.Options.Seed
	r.outcome.Jobs = r.Options.Jobs
	var refreshed chan []fsmlog.Log
	if cached.NeedsRefresh {
		refreshed = make(chan []fsmlog.Log, 1)
	}

	tests, testsErr := cached, error(nil)
	recording, stop := context.WithCancel(ctx)
	var recorder sync.WaitGroup
	recorder.Go(func() {
		if cached.NeedsRefresh {
			tests, testsErr = r.refreshTests(recording)
			if testsErr != nil {
				refreshed <- nil // the search must not wait for ever
				return
			}
			refreshed <- slices.Concat(tests.Logs, tests.Stale)
		}
		r.built.RecordLateTests(recording)
	})
	err := r.searchWith(ctx, files, slices.Concat(logs, cached.Logs, cached.Stale), refreshed)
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
		// The search has ended before the recording, so its logs of the tests were stale, and it cannot pass.
		names := map[string]bool{}
		for _, log := range cached.Stale {
			names[log.Name] = true
		}
		problem := unfinished + ", so a generated entry may come from their earlier version (--steps uses none)"
		r.addTests(&fsmbuild.Recording{Logs: cached.Stale, Tests: len(names), Problems: []string{problem}})

		if len(r.outcome.Violations)+len(r.outcome.Undecided) == 0 && ctx.Err() == nil {
			r.outcome.Undecided = []string{unfinished}
		}
	case len(r.outcome.Violations) > 0: // returning the error would hide them
		r.outcome.warn(fmt.Sprintf("%s: %v", unfinished, testsErr))
	default:
		return fmt.Errorf("record the unit tests: %w", testsErr)
	}
	return nil
}

// refreshTests records the tests again, concurrently with the search. It must not call the Listener, which takes one
// call at a time. So it stores its progress in r.recordingStatus, and the search shows that.
func (r *run) refreshTests(ctx context.Context) (*fsmbuild.Recording, error) {
	r.recordingStatus.Store(new("running the unit tests"))
	defer r.recordingStatus.Store(nil)

	progress := func(done, all int) { r.recordingStatus.Store(new(recordingProgress(done, all))) }
	return r.built.RefreshTests(ctx,
		fsmbuild.RecordOptions{Jobs: r.Options.Jobs, Output: r.log, Progress: progress, Search: r.Options.Duration})
}
