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

// search judges the files of the corpus and the recorded logs, mixes of them, and generated logs.
func (r *run) search(ctx context.Context, files []*logfile.File, recorded []fsmlog.Log) error {
	r.outcome.Seed = r.Options.Seed
	r.outcome.Jobs = r.Options.Jobs
	if !r.checkEntries(append(logsOf(files), recorded...)) {
		return nil
	}
	return r.searchWith(ctx, files, recorded, nil)
}

// searchWith is search for logs that may be stale. refreshed is fsmcheck.Options.Recording.
func (r *run) searchWith(ctx context.Context, files []*logfile.File, recorded []fsmlog.Log,
	refreshed <-chan []fsmlog.Log) error {
	// A saved violation fails without its flag, as in a replay. One that --no leaves out gets a caveat.
	r.Phase(fuzz.PhaseSearching)
	for _, f := range files {
		needsOtherFlags := f.Problem == fsmlog.Traps && !r.Options.FailOnPanics || f.FailOn != "" || isRace(f) ||
			needsFault(f) && r.Options.NoCrashes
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

// replayFromCorpus replays a file before a search, and notes what that has left out.
func (r *run) replayFromCorpus(ctx context.Context, f *logfile.File) (*fsmcheck.Result, error) {
	flags := r.Options
	flags.Race = false // unless f is a saved race, that is left to the search
	result, err := r.replayTogether(ctx, []*logfile.File{f}, flags)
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

// followed returns o with the functions that show the progress and the violations of a search.
func (r *run) followed(o fsmcheck.Options, outcome *Outcome) fsmcheck.Options {
	show := r.newProgress()
	o.Progress = func(s fsmcheck.Stats) {
		given := fmt.Sprintf("%d of %d given logs", s.Reached, s.Given)
		if recording := r.refreshing.Load(); recording != nil {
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

// searchOptions returns the options with the functions that follow a search.
func (r *run) searchOptions() fsmcheck.Options {
	o := r.followed(r.Options, &r.outcome)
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

// replay judges the files of --replay. The judge reports a defect once, so each saved violation is judged alone, and
// gets its own answer. The others, such as a corpus, are judged together: one of them may change nothing.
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
		result, err := r.replayTogether(ctx, group, r.Options)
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

// replayTogether judges files that have the same problem.
func (r *run) replayTogether(ctx context.Context, files []*logfile.File, flags fsmcheck.Options) (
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

	// The judge answers for the saved fault, but only if the file names it and the log runs to its end.
	isPass := len(result.Violations)+len(result.Undecided) == 0
	if isPass && needsFault(files[0]) && result.Stats.Kills+result.Stats.FailedWrites == 0 {
		result.Undecided = []string{"it needs a kill or a failing write, and none was tried"}
	}
	return result, nil
}

// judgeFunc is Search or Replay, of package fsmcheck or of its Upgrade.
type judgeFunc func(context.Context, *fsmprogram.Program, []fsmlog.Log, fsmcheck.Options) (*fsmcheck.Result, error)

// judge calls f with a new folder.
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

// plainLogs is logsOf without saved violations. Their entries may be generated, and would pass for recorded. It also
// leaves out the logs of walks, which would use up the limits of a judge that has no walks.
func plainLogs(files []*logfile.File) []fsmlog.Log {
	mayBeGenerated := func(f *logfile.File) bool { return f.Problem != "" || f.Places != nil || f.HasGenerated() }
	return logsOf(slices.DeleteFunc(slices.Clone(files), mayBeGenerated))
}

// hasConsequence reports whether v is more than a difference in memory, which ends no search.
func hasConsequence(v *fsmcheck.Violation) bool { return v.Field == nil }

// addDistinct appends the findings of more whose keys are not in list. It appends every difference in memory: one may
// have further shapes, checks and causes, which Result.Arrange joins.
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

// newProgress returns a function that reports the progress of a phase that begins now.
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
