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

// NativeRun is the native judge of the raft.FSMs that a command has tested as modules.
type NativeRun struct {
	Target *runner.Target
	// Listener needs no Built.
	Listener
	// Options has the limits of the modules' search, of which the judge gets a share.
	Options fsmcheck.Options
	// Dirs has the directories of the Go packages, by the names of their modules.
	Dirs        map[string]string
	NoUnitTests bool
	// Out is as in Search.
	Out string
	// Interrupted is set once a signal has ended a part of the command.
	Interrupted bool

	// logs and files have those of the search, and those of --corpus or --replay, by the names of the modules.
	logs     map[string][]fsmlog.Log
	files    map[string][]*logfile.File
	isReplay bool
	// skipped has an error for each log of --corpus that cannot be used.
	skipped []error
	// upgrades has those of SetUpgrades, by the names of the modules.
	upgrades map[string]*upgradeRun
}

// machines returns the raft.FSMs of the target.
func (s *NativeRun) machines() []*runner.App {
	return slices.DeleteFunc(slices.Clone(s.Target.Apps), func(a *runner.App) bool { return a.FSM == nil })
}

// SetLogs is fuzz.Listener.Logs.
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

// TakeReplay reports whether a file of --replay is the log of a machine, and then reads it.
func (s *NativeRun) TakeReplay(path string) (isTaken bool, _ error) {
	s.isReplay = true
	return s.take(path)
}

// TakeCorpus reads the logs in a corpus folder, which may be "", and returns their paths. Add reports the broken ones.
// An unreadable folder is left to the modules' search.
func (s *NativeRun) TakeCorpus(dir string) (taken []string) {
	paths, _ := sequence.Files(dir)
	for _, path := range paths {
		isTaken, err := s.take(path)
		if isTaken {
			taken = append(taken, path)
		}
		if err != nil {
			s.skipped = append(s.skipped, err)
		}
	}

	for name, files := range s.files {
		// Those logs are for the walks of a native search. This judge has no walks, and takes all entries for valid.
		isForWalks := func(f *logfile.File) bool { return f.HasGenerated() && f.Problem == "" }
		others, races := skipRaces(s.Dirs[name], slices.DeleteFunc(files, isForWalks))
		s.files[name] = others
		s.skipped = append(s.skipped, races...)
	}
	for _, a := range s.machines() {
		if files := s.files[a.Name]; files != nil && !s.searchesUpgrade(a) {
			var upgrades []error
			s.files[a.Name], upgrades = skipUpgrades(files)
			s.skipped = append(upgrades, s.skipped...)
		}
	}
	return taken
}

func (s *NativeRun) take(path string) (isTaken bool, _ error) {
	machines := s.machines()
	if len(machines) == 0 || !sequence.HasLog(path) {
		return false, nil
	}

	// A log does not name its machine, but the name of a saved one begins with it.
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

// Add judges the machines, and returns the modules' result with what that adds. The modules' result is nil after a
// replay of logs alone.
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
		hasEnded := !s.isReplay && (result.Interrupted || result.EndsSearch() && !s.Options.KeepGoing)
		if hasEnded && s.upgrades[a.Name] == nil {
			continue
		}

		m := &merger{app: a, result: result, files: len(s.files[a.Name]), isOneOfSeveral: len(s.Target.Apps) > 1,
			onlyUpgrade: hasEnded}
		s.judge(c, m)
		s.endUpgrade(m)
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

	// The modules' result has the directives of all machines, but that of a judge only its own.
	if result.WithoutModule {
		result.Accepted = nil
		for _, a := range s.machines() {
			result.Accepted = append(result.Accepted, a.Accepted)
		}
	}
	return result
}

// judge sets the fields of m that describe a run of the judge.
func (s *NativeRun) judge(c *cobra.Command, m *merger) {
	a := m.app
	r := &run{Search: s.searchOf(m), c: c, outcome: Outcome{Name: a.Name}, upgrade: s.upgrades[a.Name]}
	m.outcome = &r.outcome
	r.outcome.Interrupted = s.Interrupted
	if m.obstacle = s.obstacle(a); m.obstacle != "" || m.onlyUpgrade && !s.searchesUpgrade(a) {
		return
	}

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

// The judge gets this share of the modules' limits, but at least the least.
const (
	share         = 5
	leastSteps    = 300
	leastDuration = 2 * time.Second
)

// searchOf returns the settings for the machine of m.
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
		o.Steps = max(o.Steps/share, leastSteps)
	}
	if o.Duration > 0 || o.Steps == 0 {
		o.Duration = max(o.Duration/share, leastDuration)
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

func (s *NativeRun) buildAndJudge(ctx context.Context, r *run, m *merger) error {
	a := m.app
	r.Phase("compiling " + r.Dir + " natively")
	o := fsmbuild.Options{Module: s.newModule(a), KeepTests: s.searchesUpgrade(a), Race: r.needsRace(s.files[a.Name])}
	if err := r.build(ctx, o); err != nil {
		return err
	}

	r.built.Accepted = a.Accepted
	r.outcome.addBuild(r.built)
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

// searchAfterModule is like search. It replays each file of the corpus first, since its limits would not reach them
// all.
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

	logs = append(logs, plainLogs(files)...)
	if len(logs) == 0 {
		o.Undecided = []string{noValidEntry}
		return nil
	}
	return r.search(ctx, nil, logs)
}
