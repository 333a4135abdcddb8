package fsmcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// This file handles the two optional checks of the native judge: data races and failing disk writes. If the user asks
// for one, a search must not pass without it. A saved violation that needs one turns it on for its replay.

// These are the words of --fail-on for the optional checks of the native judge. No sequence can name them.
const (
	ProblemRaces      = sequence.Problem(fsmlog.Races)
	ProblemDiskErrors = sequence.Problem(fsmlog.DiskErrors)
)

const noRacedLog = "no log ran under the race detector"

// requireChecks turns a pass into an undecided outcome if a check in asked has judged nothing.
func (o *Outcome) requireChecks(asked fsmcheck.Options) {
	if len(o.Violations) > 0 || len(o.whyUndecided()) > 0 {
		return
	}

	if asked.Race && o.Stats.Raced == 0 {
		o.Undecided = append(o.Undecided, noRacedLog)
	}
	if asked.FailOnDiskErrors && o.Stats.FailedWrites == 0 {
		const clause = "no write was made to fail, so --fail-on disk-errors judged nothing"
		if o.isReplay { // the replayed log may be for another violation, and write nothing
			o.Caveats = append(o.Caveats, clause)
		} else {
			o.Undecided = append(o.Undecided, clause)
		}
	}
}

// CheckRace returns an error if the flags ask for the race detector, and it is already certain that it cannot run. Call
// it after TakeReplay.
func (s *NativeRun) CheckRace() error {
	const need = "--race and --fail-on races need "
	switch {
	case !s.Options.Race:
		return nil
	case len(s.machines()) == 0:
		return errors.New(need + "a raft.FSM, and no --module is tested as one (see docs/raft-fsm.md)")
	case s.isReplay && len(s.files) == 0:
		return errors.New(need + "a log of a native run, and --replay has only sequences for WebAssembly")
	}

	for _, a := range s.machines() {
		// The search of the modules has not run yet, so a lack of entries means nothing.
		if why := s.obstacle(a); why != "" && why != noValidEntry {
			return fmt.Errorf(need+"the native run of %s, which is left out (%s)", a.Name, why)
		}
		if err := gobuild.CheckRace(context.Background(), s.Dirs[a.Name]); err != nil {
			return err
		}
	}
	return nil
}

// requireRace makes a passing result undecided unless the native run has judged logs under the race detector. Without
// --race, a native run that has no verdict only adds a caveat.
func (m *merger) requireRace() {
	m.outcome.requireChecks(fsmcheck.Options{Race: true})
	why := cmp.Or(m.obstacle, cmp.Or(m.outcome.whyUndecided()...))
	if why != "" && m.result.Verdict == verdict.Held {
		m.result.Conclude(verdict.Undecided, runner.Say("--race has no verdict on %s: %s", m.app.Name, why))
	}
}

// replayOptions returns the options for replaying f: the checks that the flags select, and those that the saved
// violation in f needs.
func replayOptions(flags fsmcheck.Options, f *logfile.File) fsmcheck.Options {
	return fsmcheck.Options{
		AfterModule:      flags.AfterModule,
		NoCrashes:        flags.NoCrashes,
		Race:             flags.Race || isRace(f),
		RepeatsRace:      isRace(f),
		FailOnPanics:     flags.FailOnPanics || f.Problem == fsmlog.Traps,
		FailOnDiskErrors: flags.FailOnDiskErrors || f.FailOn == fsmlog.DiskErrors,
		FailOnRaces:      flags.FailOnRaces || f.FailOn == fsmlog.Races,
	}
}

// isRace reports whether f is a saved data race.
func isRace(f *logfile.File) bool { return f.Problem == fsmlog.Races || f.FailOn == fsmlog.Races }

// needsFault reports whether f is a saved violation that needs a kill or a failing write.
func needsFault(f *logfile.File) bool {
	return f.Fault != nil || f.Problem == fsmlog.Crashes || f.Problem == fsmlog.DiskErrors
}

// skipRaces returns the files of a corpus without its saved races, if the package in dir cannot be built with the race
// detector. skipped has an error for each such file.
func skipRaces(dir string, files []*logfile.File) (others []*logfile.File, skipped []error) {
	check := sync.OnceValue(func() error { return gobuild.CheckRace(context.Background(), dir) })
	for _, f := range files {
		if isRace(f) && check() != nil {
			skipped = append(skipped, fmt.Errorf("%s: %w", f.Name, check()))
		} else {
			others = append(others, f)
		}
	}
	return others, skipped
}
