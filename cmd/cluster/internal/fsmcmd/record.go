package fsmcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file gets the logs with which a search begins. It records the entries that the package's unit tests apply, and
// those of the user's command after "--".

// appendTestLogs records the unit tests, unless --no-unit-tests is set, and appends their logs to logs.
func (r *run) appendTestLogs(ctx context.Context, logs []fsmlog.Log) ([]fsmlog.Log, error) {
	if r.NoUnitTests {
		return logs, nil
	}

	tests, err := r.recordTests(ctx, r.built, "the unit tests")
	if err != nil {
		return nil, err
	}
	r.addTests(tests)
	return append(logs, tests.Logs...), ctx.Err()
}

// addTests describes a recording of the unit tests in the outcome.
func (r *run) addTests(tests *fsmbuild.Recording) {
	r.outcome.Caveats = append(r.outcome.Caveats, tests.Problems...)
	r.outcome.UnitTests = []runner.UnitTests{{Canister: r.Name, Tests: tests.Tests, Calls: countEntries(tests.Logs)}}
}

// recordTests runs the unit tests of the build b, and returns their entries. name describes the tests to the user.
func (r *run) recordTests(ctx context.Context, b *fsmbuild.Built, name string) (*fsmbuild.Recording, error) {
	r.Phase("running " + name)
	show := r.newProgress()
	progress := func(done, all int) { show(recordingProgress(done, all)) }
	tests, err := b.RecordTests(ctx, fsmbuild.RecordOptions{Jobs: r.Options.Jobs, Output: r.log, Progress: progress})
	if err != nil {
		return nil, fmt.Errorf("record %s: %w", name, err)
	}
	return tests, nil
}

func recordingProgress(done, all int) string {
	return fmt.Sprintf("recorded %d of %s", done, display.Count(uint64(all), "test"))
}

// recordCommand runs the user's command, if there is one. It saves the logs in the corpus, and returns those that are
// new there.
func (r *run) recordCommand(ctx context.Context) (added []fsmlog.Log, err error) {
	if r.Command == nil {
		return nil, nil
	}

	var line string
	for _, arg := range r.Command.Args {
		line += " " + cli.QuoteArg(arg)
	}
	cli.Println(r.c.ErrOrStderr(), "recording the entries of "+r.Name+" in:"+line)

	r.commandMu.Lock()
	recording, err := r.built.RecordCommand(ctx, *r.Command)
	if err == nil {
		added, err = r.saveRecording(recording)
	}
	r.commandMu.Unlock()

	// Ctrl-C is the usual way to stop a recorded server, but the user may also mean to stop cluster fuzz. So do not
	// search, and say how to.
	switch interrupted := ctx.Err() != nil; {
	case interrupted && err == nil:
		return nil, &cli.ExitError{Code: cli.ExitUndecided,
			Err: errors.New("interrupted: there is no verdict. To search: " + r.SearchCommand)}
	case interrupted:
		return nil, &cli.ExitError{Code: cli.ExitUndecided, Err: fmt.Errorf("interrupted: %w", err)}
	case err == nil && recording.Failure != nil:
		cli.Printf(r.c.ErrOrStderr(), "warning: the command failed (%v), so the recording may lack entries\n",
			recording.Failure)
	}
	return added, err
}

// saveRecording writes a command's logs to the corpus, and says what they hold. It returns an error if there are none.
func (r *run) saveRecording(recording *fsmbuild.Recording) (added []fsmlog.Log, _ error) {
	if len(recording.Logs) == 0 {
		return nil, fmt.Errorf("no entry was recorded: %s", whyNoEntries(recording))
	}

	for _, log := range recording.Logs {
		isNew, err := saveInCorpus(r.Corpus, recordedPrefix, log, r.outcome.Describe)
		if err != nil {
			return nil, fmt.Errorf("--corpus: %w", err)
		}
		if isNew {
			added = append(added, log)
		}
	}
	r.outcome.Corpus += len(added)

	cli.Printf(r.c.ErrOrStderr(), "recorded %s in %s, and added %s to %s. Entries may hold secrets\n",
		display.Count(uint64(countEntries(recording.Logs)), "entry"), display.Count(uint64(len(recording.Logs)), "log"),
		display.Count(uint64(len(added)), "file"), r.Corpus)
	for _, problem := range recording.Problems {
		cli.Println(r.c.ErrOrStderr(), "warning:", display.OneLine(problem))
	}
	return added, nil
}

func whyNoEntries(recording *fsmbuild.Recording) string {
	switch {
	case len(recording.Problems) > 0:
		return strings.Join(recording.Problems, "; ")
	case recording.Failure != nil:
		return fmt.Sprintf("the command failed (%v)", recording.Failure)
	}
	return "the command must build the package with go, as go test and go run do, and reach the machine's Apply"
}

func countEntries(logs []fsmlog.Log) (n int) {
	for _, log := range logs {
		n += len(log.Entries)
	}
	return n
}

// checkEntries reports whether the search has entries to work with: given ones in logs, or else a generator. It makes
// the outcome undecided without either, and adds a caveat if there is only a generator.
func (r *run) checkEntries(logs []fsmlog.Log) bool {
	switch {
	case slices.ContainsFunc(logs, hasRecorded):
	case r.built.Program.NewGenerator == nil:
		r.outcome.Undecided = []string{r.noEntries()}
		return false
	default:
		r.outcome.Caveats = append(r.outcome.Caveats, "no entry was recorded, so all were generated")
	}
	return true
}

// noEntries returns the reason why a search without entries is undecided, with the ways to get some.
func (r *run) noEntries() string {
	cause := "no unit test of " + r.Dir + " applies one to the machine. Add such a test"
	if r.NoUnitTests {
		cause = "the unit tests were not run. Remove --no-unit-tests"
	}
	return fmt.Sprintf("there is no entry to judge: the format of the commands is unknown, and %s, or record a "+
		"command that runs the machine: %s --module %s --corpus corpus -- go test ./...", cause, r.c.CommandPath(),
		cli.QuoteArg(r.Dir))
}
