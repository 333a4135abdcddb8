package fuzzcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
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
	"github.com/lockstep-raft/lockstep/internal/text/wording"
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

// fuzzText formats the result of a search as text for out. The verdict comes last, with any failing sequences.
func fuzzText(out io.Writer, r *runner.Result, report string) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	findings := findingPrinter{out: out, r: r, hasReport: report != ""}
	usesShortVerdict := r.HasMachine() && cli.NewScreen(out).Terminal

	// Warnings come first.
	for _, u := range r.FSMUpgrades {
		if u.Obstacle != "" {
			line("warning: the upgrade of %s was not tested with old snapshots and logs (%s)", u.Canister, u.Obstacle)
		}
	}
	if r.NotGenerated != "" && r.HasFullCounts() {
		line("warning: no entry could be generated: %s", r.NotGenerated)
	}
	b.WriteString(findings.warnings())
	if r.HasFullCounts() && !r.WithoutModule {
		b.WriteString(neverSucceededText(r.NeverSucceeded(), r.Terms))
	}

	// Then what has run, and the notes.
	for _, p := range r.Replays {
		if !p.Failed {
			line("%s: %s", p.File, replayText(&p))
		}
	}
	b.WriteString(coverageText(r))
	notes, upgrades := splitUpgradeVerdicts(r)
	for _, note := range notes {
		line("%s", r.Terms.Render(r.NoteWording(note)))
	}
	if r.Verdict != verdict.Violation {
		b.WriteString(propertyHint(r))
		if r.Outline != "" {
			for text := range strings.SplitSeq("\nThe raft.FSM was not tested, but "+r.Outline, "\n") {
				line("%s", display.OneLine(text))
			}
		}
	}

	// Then the verdict. A violation prints its own verdict line.
	if r.Verdict != verdict.Violation && !usesShortVerdict {
		summary := r.Wording()
		if cli.NewScreen(out).Terminal {
			summary = r.Headline()
		}
		line("\n%s: %s", strings.ToUpper(string(r.Verdict)), r.Terms.Render(summary))
	}
	b.WriteString(findings.violations())
	if usesShortVerdict {
		return b.String() + upgrades + shortVerdict(out, r, report)
	}

	if upgrades != "" {
		line("%s", upgrades)
	}
	if report != "" {
		line("report %s", report)
	}
	return b.String()
}

// coverageText returns the lines that say how far a search has got.
func coverageText(r *runner.Result) (text string) {
	// Only the search's own steps count towards coverage. A recorded sequence may fail before the first of them.
	if r.Verdict == verdict.Violation && (r.Steps == 0 || r.WithoutModule && !r.HasFullCounts()) {
		return ""
	}

	for _, c := range r.Canisters {
		if r.Walked > 0 {
			text += fmt.Sprintf("%s: %s tried in walks, to choose the logs to judge\n", c.Name,
				display.Count(r.Walked, "entry"))
		}
		switch s := c.Statements; {
		case s == nil:
		case r.WithoutModule:
			text += fmt.Sprintf("%s: %s\n", c.Name, strings.Join(runner.CoverageLines(s, c.Unreached), "\n    "))
		default:
			text += fmt.Sprintf("%s: %.1f%% of statements reached (%d of %d)\n", c.Name, s.Percent, s.Reached, s.Total)
		}
	}
	return text
}

// splitUpgradeVerdicts returns the notes of r, and a paragraph for the verdict on each upgrade. There are paragraphs
// only if r is a violation, and they replace the notes with the same text. No paragraph begins with a verdict's word,
// such as HELD, since scripts count those.
func splitUpgradeVerdicts(r *runner.Result) (notes []string, paragraphs string) {
	if r.Verdict != verdict.Violation {
		return r.Notes, ""
	}

	notes = slices.Clone(r.Notes)
	for _, u := range r.FSMUpgrades {
		notes = slices.DeleteFunc(notes, func(note string) bool { return note == "note: "+u.Summary })
		paragraphs += "\nupgrade: " + u.Summary + "\n"
	}
	return notes, paragraphs
}

// propertyHint says how to state a property, if the application has a Go package and no property. Otherwise it returns
// "".
func propertyHint(r *runner.Result) string {
	hasProperty := func(c runner.CanisterResult) bool { return len(c.Properties) > 0 }
	if len(r.Terms) == 0 || slices.ContainsFunc(r.Canisters, hasProperty) {
		return ""
	}
	return "warning: your rules were not checked. To state one, add a method whose name starts with Invariant:\n" +
		"    func (s *YourType) InvariantBalanced() error   // returns nil while the rule holds\n"
}

// neverSucceededText returns a warning that names the methods, and the most common errors of the first ones.
func neverSucceededText(methods []runner.NamedCounts, terms goterms.Terms) string {
	if len(methods) == 0 {
		return ""
	}
	var names []string
	var details strings.Builder
	for i, m := range methods {
		name := terms.Render(wording.Titled(m.Name))
		names = append(names, name)
		if i >= shownMethods {
			continue
		}
		if m.Calls == 0 {
			fmt.Fprintf(&details, "    %s: no call was answered\n", name)
		}
		for _, e := range m.Errors {
			fmt.Fprintf(&details, "    %s, %s of %s: %s\n", name, display.Count(e.Calls, ""),
				display.Count(m.Calls, "call"), terms.Render(wording.Answer(e.Text)))
		}
	}
	return fmt.Sprintf("warning: never succeeded: %s\n%s", strings.Join(display.Abridged(names, 12), ", "), &details)
}

// replayText describes the replay of a file that has not failed.
func replayText(p *runner.Replay) string {
	text := display.Count(uint64(p.Steps), "step")
	if p.Skipped > 0 {
		text += fmt.Sprintf(", of which %d did not apply", p.Skipped)
	}
	if len(p.Unresolved) > 0 {
		text += fmt.Sprintf("; references did not resolve in %s, first in step %d",
			display.Count(uint64(len(p.Unresolved)), "step"), p.Unresolved[0])
	}
	if len(p.Refused) > 0 {
		text += fmt.Sprintf("; the program refused %s, first step %d", display.Count(uint64(len(p.Refused)), "step"),
			p.Refused[0])
	}
	if p.Unfinished {
		text += "; the application's calls did not end"
	}
	if p.Orders.Tried > 0 {
		text += "; " + ordersText(p.Orders)
	}
	return text
}

// ordersText describes the repetitions of a replay with other orders of map iteration.
func ordersText(o runner.Orders) string {
	text := fmt.Sprintf("nothing failed in %d further map orders", o.Tried)
	if o.Held < o.Tried {
		text = fmt.Sprintf("%d of %d further map orders could not be judged to the end", o.Tried-o.Held, o.Tried)
	}
	if len(o.Unjudged) > 0 {
		text += fmt.Sprintf(" (not checked in them: %s)", o.Unjudged)
	}
	return text
}
