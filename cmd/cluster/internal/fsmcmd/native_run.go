package fsmcmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// NativeRun runs the native judge on each raft.FSM that cluster fuzz has tested as a module. That covers what a module
// cannot, such as batches and new terms.
//
// The caller first offers it the files of --replay or --corpus, then gives it the logs of the modules' search through
// SetLogs, and finally calls Add.
type NativeRun struct {
	Target *runner.Target
	// Listener.Built is not called, and may be nil.
	Listener
	// Options has the limits of the modules' search, of which the judge gets a fraction (see limitDivisor).
	Options fsmcheck.Options
	// Dirs has the directory of each Go package, by the name of its module.
	Dirs        map[string]string
	NoUnitTests bool
	// Out is the folder for the machines' own output, or "".
	Out string
	// Interrupted is set once a signal has ended a part of the command.
	Interrupted bool

	// logs has the logs of the modules' search, by the name of the module.
	logs map[string][]fsmlog.Log
	// files has the log files of --corpus or --replay, by the name of the module.
	files map[string][]*logfile.File
	// isReplay is set with --replay.
	isReplay bool
	// skipped has an error for each log of --corpus that cannot be used.
	skipped []error
	// upgrades has the state of each upgrade from SetUpgrades, by the name of the module.
	upgrades map[string]*upgradeRun
}

// machines returns the raft.FSMs of the target.
func (s *NativeRun) machines() []*runner.App {
	return slices.DeleteFunc(slices.Clone(s.Target.Apps), func(a *runner.App) bool { return a.FSM == nil })
}

// SetLogs stores the logs that the search of a module has applied, in place of any earlier ones. It implements
// fuzz.Listener.Logs.
func (s *NativeRun) SetLogs(name string, logs []fuzz.Log) {
	if s.logs == nil {
		s.logs = map[string][]fsmlog.Log{}
	}

	s.logs[name] = nil
	for _, from := range logs {
		log := fsmlog.Log{Name: from.Name, Clock: from.Start}
		for _, e := range from.Entries {
			log.Entries = append(log.Entries, fsmlog.Entry{Index: e.Index, Term: metadata.Term, Data: e.Data,
				AppendedAt: e.At, IsGenerated: e.IsGenerated})
		}
		s.logs[name] = append(s.logs[name], log)
	}
}

// TakeReplay reads a file of --replay if that is the log of a machine, and reports whether it is. The caller replays
// any other file on the modules.
func (s *NativeRun) TakeReplay(path string) (isTaken bool, _ error) {
	s.isReplay = true
	return s.takeLog(path)
}

// TakeCorpus reads the machines' logs in a corpus folder, which may be "", and returns their paths, so that the
// modules' search skips them. Add reports the logs that are invalid or cannot run. If the folder is unreadable, the
// modules' search reports that.
func (s *NativeRun) TakeCorpus(dir string) (taken []string) {
	paths, _ := sequence.Files(dir)
	for _, path := range paths {
		isTaken, err := s.takeLog(path)
		if isTaken {
			taken = append(taken, path)
		}
		if err != nil {
			s.skipped = append(s.skipped, err)
		}
	}

	for name, files := range s.files {
		// A search with lockstepFSM saves generated logs for its walks. A native run has no walks, and would assume
		// that their entries are valid.
		isForWalks := func(f *logfile.File) bool { return f.HasGenerated() && f.Problem == "" }
		others, races := skipRaces(s.Dirs[name], slices.DeleteFunc(files, isForWalks))
		s.files[name] = others
		s.skipped = append(s.skipped, races...)
	}

	// The saved violation of an upgrade cannot run without an old version.
	for _, a := range s.machines() {
		if files := s.files[a.Name]; files != nil && !s.searchesUpgrade(a) {
			var upgrades []error
			s.files[a.Name], upgrades = skipUpgrades(files)
			s.skipped = append(upgrades, s.skipped...)
		}
	}
	return taken
}

// takeLog adds a file to s.files if it is the log of a machine, and reports whether it is.
func (s *NativeRun) takeLog(path string) (isTaken bool, _ error) {
	machines := s.machines()
	if len(machines) == 0 || !sequence.HasLog(path) {
		return false, nil
	}

	// A log does not name its machine, but the name of a saved file begins with that of the module. The longest match
	// wins.
	name := ""
	for _, a := range machines {
		fits := len(machines) == 1 || strings.HasPrefix(filepath.Base(path), a.Name+"-")
		if fits && len(a.Name) > len(name) {
			name = a.Name
		}
	}
	if name == "" {
		return true, fmt.Errorf("%s is the log of one of several raft.FSMs: begin its name with that of the module, "+
			"as in %s-log.txt", path, machines[0].Name)
	}

	f, err := logfile.ReadFile(path)
	if err != nil {
		return true, err
	}
	if s.files == nil {
		s.files = map[string][]*logfile.File{}
	}
	s.files[name] = append(s.files[name], f)
	return true, nil
}

// Add judges each machine natively, and returns the modules' result with the outcomes added. result is nil if --replay
// has only logs, so that no module has run.
func (s *NativeRun) Add(c *cobra.Command, result *runner.Result) *runner.Result {
	if n := len(s.skipped); n > 0 {
		result.CorpusFiles.Total += n
		result.CorpusFiles.NotRunnable += n
		result.Notes = append(result.Notes, display.OneLine(fmt.Sprintf("warning: skipped %v", s.skipped[0])))
	}

	for _, a := range s.machines() {
		if s.isReplay && s.files[a.Name] == nil {
			continue
		}
		// An upgrade gets its verdict even if the search has ended early.
		hasEnded := !s.isReplay && (result.Interrupted || (result.EndsSearch() && !s.Options.KeepGoing))
		if hasEnded && s.upgrades[a.Name] == nil {
			continue
		}

		m := &merger{app: a, result: result, fileCount: len(s.files[a.Name]), isOneOfSeveral: len(s.Target.Apps) > 1,
			onlyUpgrade: hasEnded}
		s.judge(c, m)
		s.finishUpgrade(m)
		if s.isReplay {
			result = m.addReplay()
		} else {
			m.addSearch(s.Options.KeepGoing)
		}
		if s.Options.Race {
			m.requireRace()
		}
	}
	s.addUpgrades(result)

	// A result of the modules has the directives of all machines. A result of the judge has only those of its own
	// machine.
	if result.WithoutModule {
		result.Accepted = nil
		for _, a := range s.machines() {
			result.Accepted = append(result.Accepted, a.Accepted)
		}
	}
	return result
}

// judge builds and judges the machine of m, and sets m.outcome. It returns no error: if the judge cannot run, it sets
// m.obstacle and m.cause, since that must not fail the modules' search.
func (s *NativeRun) judge(c *cobra.Command, m *merger) {
	a := m.app
	r := &run{Search: s.searchOf(m), c: c, outcome: Outcome{Name: a.Name}, upgrade: s.upgrades[a.Name]}
	m.outcome = &r.outcome
	r.outcome.Interrupted = s.Interrupted
	if m.obstacle = s.obstacle(a); m.obstacle != "" || (m.onlyUpgrade && !s.searchesUpgrade(a)) {
		return
	}

	// Keep the failure out of inScratch, which would reword it as the error of a command.
	var failure error
	err := r.inScratch(func(ctx context.Context) error {
		failure = s.buildAndJudge(ctx, r, m)
		return nil
	})
	s.Interrupted = r.outcome.Interrupted

	switch err = errors.Join(err, failure); {
	case s.Interrupted:
		m.obstacle = "interrupted"
	case errors.Is(err, sandbox.ErrUnavailable):
		m.obstacle = "this host has no sandbox"
		m.cause = err
	case err != nil && r.built == nil:
		m.obstacle = "the native build failed"
		m.cause = err
	case err != nil:
		m.obstacle = "the native run failed"
		m.cause = err
	case s.NoUnitTests && !s.isReplay: // only the upgrade has run
		m.obstacle = withoutTests
	}
}

// These are obstacles that other code compares or reuses.
const (
	noValidEntry = "the search has no valid entry"
	noSource     = "a .wasm file has no source"
	withoutTests = "--no-unit-tests"
)

// obstacle returns the reason why the judge cannot begin, or "".
func (s *NativeRun) obstacle(a *runner.App) string {
	switch {
	case s.Interrupted:
		return "interrupted"
	case s.NoUnitTests && (s.Options.Race || !s.judgesUpgrade(a)):
		return withoutTests
	case s.Target.Config.Restore != nil:
		return "--data"
	case s.Dirs[a.Name] == "":
		return noSource
	case len(s.logs[a.Name])+len(s.files[a.Name]) == 0 && !s.searchesUpgrade(a):
		return noValidEntry
	}
	return ""
}

const (
	// limitDivisor divides the steps and the duration of the modules' search, which gives the native run's limits.
	limitDivisor = 5
	// minNativeSteps and minNativeDuration are the least values of those limits.
	minNativeSteps    = 300
	minNativeDuration = 2 * time.Second
)

// searchOf returns the settings for the native run of the machine of m.
func (s *NativeRun) searchOf(m *merger) *Search {
	name := m.app.Name
	search := &Search{Name: name, Dir: s.Dirs[name], Listener: s.Listener, Options: s.Options,
		Out: s.Out}
	if s.Out != "" && len(s.machines()) > 1 {
		search.Out = filepath.Join(s.Out, name)
	}

	o := &search.Options
	o.AfterModule = true
	if o.Steps > 0 {
		o.Steps = max(o.Steps/limitDivisor, minNativeSteps)
	}
	if o.Duration > 0 || o.Steps == 0 {
		o.Duration = max(o.Duration/limitDivisor, minNativeDuration)
	}

	search.Phase = func(phase string) {
		if phase == fuzz.PhaseSearching { // the output has announced the search already
			phase = ""
		}
		s.Phase(phase)
	}
	search.Found = func(f *runner.Failure) {
		if !m.isReported(f, true) {
			s.Found(f)
		}
	}
	return search
}

// buildAndJudge builds the machine natively, as its module creates it. It then replays its files, or else judges its
// upgrade and searches.
func (s *NativeRun) buildAndJudge(ctx context.Context, r *run, m *merger) error {
	a := m.app
	r.Phase("compiling " + r.Dir + " natively")
	o := fsmbuild.Options{Module: s.newModule(a), KeepTests: s.searchesUpgrade(a), Race: r.needsRace(s.files[a.Name])}
	if err := r.build(ctx, o); err != nil {
		return err
	}

	r.built.Accepted = a.Accepted
	r.outcome.addBuild(r.built)
	// If --call prescribes the entries, the judge must not derive others from them.
	if !a.ChoosesEntries() {
		r.built.Program.Renamings = nil
	}

	if s.isReplay {
		return r.replay(ctx, s.files[a.Name])
	}
	if s.searchesUpgrade(a) {
		s.judgeUpgrade(ctx, r, a)
	}
	if m.onlyUpgrade || s.NoUnitTests || ctx.Err() != nil {
		return nil
	}
	_, others := splitUpgrades(s.files[a.Name])
	return r.searchAfterModule(ctx, others, s.logs[a.Name])
}

// searchAfterModule is like search, for a native run. It first replays each file of the corpus by itself, since the
// small limits of the search would not reach them all.
func (r *run) searchAfterModule(ctx context.Context, files []*logfile.File, logs []fsmlog.Log) error {
	o := &r.outcome
	for _, f := range files {
		r.Phase("replaying the logs of the corpus")
		result, err := r.replayFromCorpus(ctx, f)
		if err != nil || ctx.Err() != nil {
			return err
		}

		o.Violations = addDistinct(o.Violations, result.Violations)
		o.Warnings = addDistinct(o.Warnings, result.Warnings)
		if slices.ContainsFunc(o.Violations, hasConsequence) && !r.Options.KeepGoing {
			return nil
		}
		if len(result.Violations) > 0 || len(result.Undecided) == 0 {
			o.Corpus++
		}
	}

	logs = append(logs, givenLogs(files)...)
	if len(logs) == 0 {
		o.Undecided = []string{noValidEntry}
		return nil
	}
	return r.search(ctx, nil, logs)
}
