package fuzzcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fsmcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// fuzzOutput prints the progress of cluster fuzz to standard error and its result to standard output, and saves its
// files.
type fuzzOutput struct {
	cmd    *cobra.Command
	opts   *fuzzOptions
	cfg    *Config
	screen *cli.Screen
	phases Phases
	// lastProgress is when the last progress line was printed, in seconds since the start of the phase. It is used only
	// if standard error is not a terminal.
	lastProgress float64
	// notes will be added to the result. They say which old modules were left out.
	notes []string
}

// pipeProgressSeconds is the least time between progress lines if standard error is no terminal. The time then
// doubles, so that a long search does not fill a log.
const pipeProgressSeconds = 10

func newFuzzOutput(c *cobra.Command, o *fuzzOptions, cfg *Config) *fuzzOutput {
	buildNote := func() string { return application.HostBuildNote(c.Context(), o.spec.Modules) }
	return &fuzzOutput{cmd: c, opts: o, cfg: cfg, screen: cli.NewScreen(c.ErrOrStderr()),
		phases: Phases{Slow: cli.SlowSteps(c), BuildNote: buildNote}}
}

// writesFiles reports whether the command writes files. A replay does so only with --out.
func (f *fuzzOutput) writesFiles() bool {
	return len(f.opts.replays) == 0 || f.cmd.Flags().Changed("out")
}

// begin checks that the result can be saved, and prints the warnings so far and a line for each canister.
func (f *fuzzOutput) begin() error {
	if f.writesFiles() {
		if err := checkWritable(f.opts.out); err != nil {
			return fmt.Errorf("--out: %w", err)
		}
	}

	cli.SetStep(f.cmd, "")
	w := f.cmd.ErrOrStderr()
	for _, note := range f.opts.notes {
		cli.Println(w, "warning:", note)
	}

	width := 0
	for _, k := range f.cfg.Canisters {
		width = max(width, len(k.Name))
	}
	terms := cli.Terms(f.cmd)
	for _, k := range f.cfg.Canisters {
		if terms.IsGo(k.Name) {
			fmt.Fprintln(w, testcmd.GoProgramLine(k.Name, k.Properties, terms))
			for _, line := range testcmd.FSMLines(k.Module) {
				fmt.Fprintln(w, line)
			}
			continue
		}
		fmt.Fprintf(w, "%-*s  %s  %s\n", width, k.Name, canister.PrincipalText(canister.Principal(uint64(k.ID))),
			display.Count(uint64(k.Properties.Len()), "property"))
	}
	return nil
}

// checkWritable returns an error unless files can be made in dir, or dir can be made. It leaves nothing behind.
func checkWritable(dir string) error {
	// Find the innermost directory that exists.
	for {
		_, err := os.Stat(dir)
		if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			break
		}
		dir = filepath.Dir(dir)
	}

	probe, err := os.MkdirTemp(dir, ".fuzz")
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("cannot write in %s: %w", dir, failed.Err)
	}
	if err != nil {
		return err
	}
	return os.Remove(probe)
}

// beginPhase announces a phase of the search. It implements fuzz.Listener.Phase.
func (f *fuzzOutput) beginPhase(name string) {
	f.screen.Settle()
	f.phases.Begin(name)
	if name == fuzz.PhaseSearching {
		fmt.Fprintf(f.cmd.ErrOrStderr(), "searching with seed %d and %s\n", f.cfg.Seed,
			display.Count(uint64(f.cfg.Jobs), "job"))
	}
}

// showSearchProgress shows the progress of the modules' search. It implements fuzz.Listener.Progress.
func (f *fuzzOutput) showSearchProgress(p runner.Progress) {
	line := fmt.Sprintf("%3.0f s  %s  %s a second  %s  %d in the corpus",
		p.Seconds, display.Count(p.Steps, "step"),
		display.Count(uint64(float64(p.Steps)/max(p.Seconds, 0.001)), ""),
		display.Count(uint64(p.Edges), "edge"), p.Corpus)
	if f.cfg.Duration > 0 && p.Seconds > f.cfg.Duration.Seconds()+1 {
		line += "  waiting for a slow execution"
	}
	f.showProgress(p.Seconds, line)
}

// showProgress shows a line of progress for a phase that has run for the given seconds. Without a terminal, it drops
// most lines (see pipeProgressSeconds).
func (f *fuzzOutput) showProgress(seconds float64, line string) {
	if !f.screen.Terminal && seconds < f.lastProgress+max(f.lastProgress, pipeProgressSeconds) {
		return
	}
	f.lastProgress = seconds
	f.screen.Show([]string{line})
}

// printFound announces a violation while the search still runs.
func (f *fuzzOutput) printFound(v *runner.Failure) {
	f.screen.Settle()
	text := cli.Terms(f.cmd).Render(v.Wording())
	if v.Field != nil {
		text = display.OneLine(v.Field.Name) + " differs in memory"
	}
	cli.Printf(f.cmd.ErrOrStderr(), "found after %.1f s: %s\n", v.FoundAfter, text)
}

// addNativeTests writes a native test for each violation of a Go package, if the command writes files. A raft.FSM
// gets none, since its adapter exists only in the module.
func (f *fuzzOutput) addNativeTests(ctx context.Context, r *runner.Result) {
	if !f.writesFiles() {
		return
	}
	f.keepPrivate(r)
	tests := testcmd.NativeTests{Modules: f.opts.spec.Modules, Slow: cli.SlowSteps(f.cmd)}
	for _, v := range r.Violations {
		if !testcmd.IsFSM(f.opts.modules, v.Canister) {
			tests.Add(ctx, v.Canister, &v.Account, f.opts.out)
		}
	}
}

// StepLines describes the steps of a violation.
func StepLines(r *runner.Result, v *runner.Failure) []string {
	if v.Story != nil {
		return v.Story.Lines()
	}
	if r.OnlyGo() {
		return v.Example()
	}
	return v.EventLines()
}

// serverNote says what no search of a raft.FSM covers. A pass would otherwise seem to vouch for the whole server.
const serverNote = "note: only the raft.FSM's own methods ran, not your server's callers, callbacks or timers"

// finish completes, saves and prints the result, and returns the exit code as an error. It prints even if saving fails.
func (f *fuzzOutput) finish(r *runner.Result) error {
	r.Arrange()
	r.RequireCorpus()
	fsmcmd.AddReaders(f.cmd, r, application.PackageDirs(f.opts.spec.Modules))
	cli.SetStep(f.cmd, "")
	accepted := r.CountAccepted(f.isWholeSearch(r))
	if r.HasMachine() && r.Verdict == verdict.Held && r.Replays == nil {
		r.Notes = append(r.Notes, serverNote)
	}

	report, saveErr := f.save(r)
	f.addToShard(r, report, accepted)
	for _, c := range f.junitCases(r) {
		f.opts.junit.Add(c)
	}

	var err error
	if f.opts.json {
		err = cli.PrintJSON(f.cmd, r.JSON(report))
	} else {
		err = cli.Paint(f.cmd.OutOrStdout(), fuzzText(f.cmd.OutOrStdout(), r, report))
	}
	code := r.Verdict.ExitCode()
	if err = errors.Join(err, saveErr); code == cli.ExitOK {
		return err
	}
	return &cli.ExitError{Code: code, Err: err}
}

// junitCases returns the JUnit test cases: one for each violation, and one for each other judged upgrade. Without a
// violation, the whole search or replay is the only case.
func (f *fuzzOutput) junitCases(r *runner.Result) (cases []junit.Case) {
	whole := junit.Case{Name: "search", Status: r.Verdict,
		Message: r.Terms.Render(r.Wording()), Took: time.Duration(r.Seconds * float64(time.Second)),
		Again: searchCommand(f.cmd, r)}
	if len(f.opts.replays) > 0 {
		whole.Name, whole.Again = "replay", testcmd.GivenCommand(f.cmd)
	}

	for _, v := range r.Violations {
		details := slices.Concat(StepLines(r, v), r.ClosingLines(v))
		if v.Field != nil {
			details = append(rowLines(v, v.Field.Name, ""), details...)
		}

		c := junit.Case{Name: r.Terms.Render(ViolationName(v)), Status: verdict.Violation,
			Message: r.Terms.Render(v.Wording()), Details: strings.Join(details, "\n"), Again: v.Again}
		if !v.Confirmed {
			c.Status, c.Message = verdict.Undecided, c.Message+", but that did not repeat"
		}
		if v.File == "" { // it could not be saved
			c.Again = whole.Again
		} else if len(f.opts.replays) > 0 {
			c.Name = v.File
			if v.Field != nil { // one file may show several field differences
				c.Name += ": " + v.Field.Name
			}
		}
		cases = append(cases, c)
	}

	if cases == nil {
		return []junit.Case{whole}
	}
	return append(upgradeCases(r, whole), cases...)
}

// save writes the failing sequences, the cover profile and the report. It returns the report's path, or "" if it wrote
// none. It also sets each violation's File and Again.
func (f *fuzzOutput) save(r *runner.Result) (report string, err error) {
	f.keepPrivate(r)
	again := func(v *runner.Failure) { v.Again = f.opts.replayCommand(v.File, f.replayFlags(r, v)...) }
	for _, v := range r.Violations {
		if v.File == "" && err == nil {
			v.File, err = saveSequence(f.opts.out, v)
		}
		again(v)
	}
	if !f.writesFiles() || err != nil {
		return "", err
	}

	if err := os.MkdirAll(f.opts.out, 0o777); err != nil {
		return "", err
	}
	if profile := r.CoverProfile(); profile != nil {
		if err := fsutil.WriteFile(filepath.Join(f.opts.out, "cover.out"), profile, 0o666); err != nil {
			return "", err
		}
	}

	var html bytes.Buffer
	if err := writePage(&html, r); err != nil {
		return "", err
	}
	report = filepath.Join(f.opts.out, "report.html")
	if err := fsutil.WriteFile(report, html.Bytes(), 0o666); err != nil {
		return "", err
	}
	return report, nil
}

// keepPrivate makes the files that the command writes from now on private if they may hold secrets: recorded calls or
// entries, or steps from a private file of --replay or --corpus.
func (f *fuzzOutput) keepPrivate(r *runner.Result) {
	hasCalls := func(u runner.UnitTests) bool { return u.Calls > 0 }
	if r.HasMachine() || slices.ContainsFunc(r.UnitTests, hasCalls) {
		cli.KeepPrivate()
	}

	sources := f.opts.replays
	if f.cfg != nil && f.cfg.Corpus != "" {
		sources = append(slices.Clip(sources), f.cfg.Corpus)
	}
	for _, source := range sources {
		files, _ := sequence.ReplayFiles(source) // a corpus may be empty
		cli.KeepPrivateLike(files...)
	}
}

// saveSequence writes a failure's sequence to a new file in dir, and returns its path. If the failure's name is taken
// by a different sequence, it adds a number. A file with the same sequence is reused.
func saveSequence(dir string, v *runner.Failure) (string, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return "", err
	}
	for n, name := 1, v.Name; ; n, name = n+1, v.Name+"-"+strconv.Itoa(n+1) {
		path := filepath.Join(dir, name+".txt")
		old, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			return path, fsutil.WriteFile(path, v.Text, 0o666)
		}
		if err != nil || bytes.Equal(old, v.Text) {
			return path, err
		}
	}
}

// These limit what the text output shows. The report has the rest.
const (
	// shownWarnings limits the warnings that are shown in full.
	shownWarnings = 6
	// shownWarningLines limits the lines of a warning's example.
	shownWarningLines = 4
	// shownPanicLines limits the lines of a warning's story, except for a raft.FSM.
	shownPanicLines = 20
	// shownMethods limits the methods that never succeeded whose errors are shown.
	shownMethods = 6
)
