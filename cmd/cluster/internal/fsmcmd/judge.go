package fsmcmd

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file calls the judge, package fsmcheck, for a search or a replay, and adds its results to the run's Outcome.

// search judges the files of the corpus and the recorded logs, mixes of them, and generated logs.
func (r *run) search(ctx context.Context, files []*logfile.File, recorded []fsmlog.Log) error {
	r.outcome.Seed = r.Options.Seed
	r.outcome.Jobs = r.Options.Jobs
	if !r.checkEntries(append(logsOf(files), recorded...)) {
		return nil
	}
	return r.searchWith(ctx, files, recorded, nil)
}

// searchWith is like search, but does not require any entry, since the logs may be stale. refreshed, unless it is nil,
// later delivers the logs that replace the stale ones (see fsmcheck.Options.Recording).
func (r *run) searchWith(ctx context.Context, files []*logfile.File, recorded []fsmlog.Log,
	refreshed <-chan []fsmlog.Log) error {
	r.Phase(fuzz.PhaseSearching)

	// A saved violation must fail even without the flag that found it, as in a replay. So the files that need other
	// options than the search has are replayed first. A file whose fault --no leaves out gets a caveat.
	for _, f := range files {
		needsOtherFlags := (f.Problem == fsmlog.Traps && !r.Options.FailOnPanics) || f.FailOn != "" || isRace(f) ||
			(needsFault(f) && r.Options.NoCrashes)
		if !needsOtherFlags {
			continue
		}
		result, err := r.replayFromCorpus(ctx, f)
		if err != nil {
			return err
		}
		r.outcome.Violations = addDistinct(r.outcome.Violations, result.Violations)
	}
	if slices.ContainsFunc(r.outcome.Violations, hasConsequence) && !r.Options.KeepGoing {
		return nil
	}

	o := r.searchOptions()
	o.Recording = refreshed
	result, err := r.judge(ctx, fsmcheck.Search, append(logsOf(files), recorded...), o)
	if err == nil {
		r.outcome.add(result)
	}
	return err
}

// replayFromCorpus replays one file of the corpus before a search. If a saved race or fault cannot be repeated, it adds
// a caveat, and counts the file as not runnable.
func (r *run) replayFromCorpus(ctx context.Context, f *logfile.File) (*fsmcheck.Result, error) {
	flags := r.Options
	flags.Race = false // the race detector is left to the search, unless f is a saved race
	result, err := r.replayGroup(ctx, []*logfile.File{f}, flags)
	if err != nil {
		return nil, err
	}

	o := &r.outcome
	o.Caveats = ordered.Add(o.Caveats, result.RaceCaveats...)
	isUndecided := len(result.Violations) == 0 && len(result.Undecided) > 0
	if isUndecided && (isRace(f) || needsFault(f)) {
		o.CorpusFiles.NotRunnable++
		o.Caveats = append(o.Caveats, fmt.Sprintf("%s was not repeated (%s)", f.Name, result.Undecided[0]))
	}
	return result, nil
}

// withListener returns o with callbacks that pass the judge's progress and violations to the Listener. They also record
// in outcome when each violation was found.
func (r *run) withListener(o fsmcheck.Options, outcome *Outcome) fsmcheck.Options {
	show := r.newProgress()
	o.Progress = func(s fsmcheck.Stats) {
		given := fmt.Sprintf("%d of %d given logs", s.GivenBegun, s.Given)
		if recording := r.recordingStatus.Load(); recording != nil {
			given = *recording
		}
		show(fmt.Sprintf("%s  %s judged  %s", display.Count(s.Entries, "step"),
			display.Count(uint64(s.Judged), "log"), given))
	}

	began := time.Now()
	outcome.foundAfter = map[string]float64{}
	o.Found = func(v *fsmcheck.Violation) {
		outcome.foundAfter[v.Key] = time.Since(began).Seconds()
		r.Found(outcome.failure(v))
	}
	return o
}

// searchOptions returns the options for the search, with callbacks that show its progress and save new logs in the
// corpus.
func (r *run) searchOptions() fsmcheck.Options {
	o := r.withListener(r.Options, &r.outcome)
	if r.Corpus != "" {
		o.Keep = func(log fsmlog.Log) {
			isNew, err := saveInCorpus(r.Corpus, "", log, r.outcome.Describe)
			if err != nil { // the verdict does not depend on it
				cli.Println(r.c.ErrOrStderr(), "warning: --corpus:", err)
			} else if isNew {
				r.outcome.Corpus++
			}
		}
	}
	return o
}

// replay judges the files of --replay.
//
// The judge reports each defect only once, so each saved violation is judged alone, and gets its own result. The other
// files, such as those of a corpus, are judged together, in parallel.
func (r *run) replay(ctx context.Context, files []*logfile.File) error {
	r.Phase("replaying")

	var groups [][]*logfile.File
	var others []*logfile.File
	for _, f := range files {
		if f.Problem != "" || f.FailOn != "" || f.Places != nil {
			groups = append(groups, []*logfile.File{f})
		} else {
			others = append(others, f)
		}
	}
	if others != nil {
		groups = append(groups, others)
	}

	for _, group := range groups {
		result, err := r.replayGroup(ctx, group, r.Options)
		if err != nil {
			return err
		}
		r.outcome.addReplay(logsOf(group), result, ctx.Err() != nil)
		if ctx.Err() != nil {
			break
		}
	}
	return nil
}

// replayGroup replays files in one call of the judge. They must have the same problem, since the first selects the
// options.
func (r *run) replayGroup(ctx context.Context, files []*logfile.File, flags fsmcheck.Options) (
	*fsmcheck.Result, error) {
	if crossesVersions(files[0].Problem) { // a saved violation is judged alone
		return r.replayUpgrade(ctx, files[0])
	}

	o := replayOptions(flags, files[0])
	o.Jobs = min(r.Options.Jobs, len(files))
	o.KeepGoing = len(files) > 1
	result, err := r.judge(ctx, fsmcheck.Replay, logsOf(files), o)
	if err != nil {
		return nil, err
	}

	// A saved fault must not pass untested. The judge ensures that only if the file names the fault and the log runs to
	// its end.
	isPass := len(result.Violations)+len(result.Undecided) == 0
	if isPass && needsFault(files[0]) && result.Stats.Kills+result.Stats.FailedWrites == 0 {
		result.Undecided = []string{"it needs a kill or a failing write, and none was tried"}
	}
	return result, nil
}

// judgeFunc is Search or Replay, of package fsmcheck or of its Upgrade.
type judgeFunc func(context.Context, *fsmprogram.Program, []fsmlog.Log, fsmcheck.Options) (*fsmcheck.Result, error)

// judge calls f for the built machine, with a new scratch folder, the machine's log and the accepted findings in o.
func (r *run) judge(ctx context.Context, f judgeFunc, logs []fsmlog.Log, o fsmcheck.Options) (
	_ *fsmcheck.Result, err error) {
	if o.Scratch, err = os.MkdirTemp(r.scratch, "run-"); err != nil {
		return nil, err
	}
	o.Output = r.log
	o.Accepted = r.built.Accepted
	return f(ctx, &r.built.Program, logs, o)
}

func logsOf(files []*logfile.File) (logs []fsmlog.Log) {
	for _, f := range files {
		logs = append(logs, f.Log)
	}
	return logs
}

// givenLogs returns the logs of the files that have only given entries. It leaves out saved violations, whose entries
// may be generated but would pass for given. It also leaves out logs with entries marked as generated: they come from
// the judge's walks, and would use up the limits of a search without walks.
func givenLogs(files []*logfile.File) []fsmlog.Log {
	mayBeGenerated := func(f *logfile.File) bool { return f.Problem != "" || f.Places != nil || f.HasGenerated() }
	return logsOf(slices.DeleteFunc(slices.Clone(files), mayBeGenerated))
}

// hasConsequence reports whether v is more than a field difference. A field difference does not end a search.
func hasConsequence(v *fsmcheck.Violation) bool { return v.Field == nil }

// addDistinct appends to list each finding of more whose key is new. It appends every field difference, even with a
// known key: the same field may differ in another way, in another check or for another cause, and Result.Arrange merges
// those.
func addDistinct(list, more []*fsmcheck.Violation) []*fsmcheck.Violation {
	for _, v := range more {
		isSame := func(known *fsmcheck.Violation) bool { return known.Key == v.Key && hasConsequence(known) }
		if !hasConsequence(v) || !slices.ContainsFunc(list, isSame) {
			list = append(list, v)
		}
	}
	return list
}

// progressEvery is the least time between two lines of progress.
const progressEvery = 250 * time.Millisecond

// newProgress returns a function that reports the progress of a phase that begins now. The function drops lines that
// come sooner than progressEvery.
func (r *run) newProgress() (show func(text string)) {
	began := time.Now()
	shown := began
	return func(text string) {
		if time.Since(shown) < progressEvery {
			return
		}
		shown = time.Now()
		seconds := shown.Sub(began).Seconds()
		r.Progress(seconds, fmt.Sprintf("%3.0f s  %s", seconds, text))
	}
}
