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

// fuzzOutput prints the progress of cluster fuzz to standard error, and its result to standard output.
type fuzzOutput struct {
	c      *cobra.Command
	o      *fuzzOptions
	cfg    *Config
	screen *cli.Screen
	phases Phases
	// shown is when the last progress line was printed, in seconds of the search. It is used only if standard error is
	// not a terminal.
	shown float64
	// notes are for the result, and say which old modules were left out.
	notes []string
}

// pipeProgressSeconds is the least time between progress lines if standard error is no terminal. The time then
// doubles, so that a long search does not fill a log.
const pipeProgressSeconds = 10

func newFuzzOutput(c *cobra.Command, o *fuzzOptions, cfg *Config) *fuzzOutput {
	buildNote := func() string { return application.HostBuildNote(c.Context(), o.own.Modules) }
	return &fuzzOutput{c: c, o: o, cfg: cfg, screen: cli.NewScreen(c.ErrOrStderr()),
		phases: Phases{Slow: cli.SlowSteps(c), BuildNote: buildNote}}
}

// saves reports whether the command writes files. A replay does so only with --out.
func (f *fuzzOutput) saves() bool { return len(f.o.replays) == 0 || f.c.Flags().Changed("out") }

// begin checks that the result can be saved, and lists the canisters.
func (f *fuzzOutput) begin() error {
	if f.saves() {
		if err := checkWritable(f.o.out); err != nil {
			return fmt.Errorf("--out: %w", err)
		}
	}
	cli.SetStep(f.c, "")
	w := f.c.ErrOrStderr()
	for _, note := range f.o.notes {
		cli.Println(w, "warning:", note)
	}
	width := 0
	for _, k := range f.cfg.Canisters {
		width = max(width, len(k.Name))
	}
	terms := cli.Terms(f.c)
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

func (f *fuzzOutput) phase(name string) {
	f.screen.Settle()
	f.phases.Begin(name)
	if name == fuzz.PhaseSearching {
		fmt.Fprintf(f.c.ErrOrStderr(), "searching with seed %d and %s\n", f.cfg.Seed,
			display.Count(uint64(f.cfg.Jobs), "job"))
	}
}

func (f *fuzzOutput) progress(p runner.Progress) {
	line := fmt.Sprintf("%3.0f s  %s  %s a second  %s  %d in the corpus",
		p.Seconds, display.Count(p.Steps, "step"),
		display.Count(uint64(float64(p.Steps)/max(p.Seconds, 0.001)), ""),
		display.Count(uint64(p.Edges), "edge"), p.Corpus)
	if f.cfg.Duration > 0 && p.Seconds > f.cfg.Duration.Seconds()+1 {
		line += "  waiting for a slow execution"
	}
	f.showProgress(p.Seconds, line)
}

// showProgress prints the line for a phase that has run for so many seconds, unless it is too early for a pipe.
func (f *fuzzOutput) showProgress(seconds float64, line string) {
	if !f.screen.Terminal && seconds < f.shown+max(f.shown, pipeProgressSeconds) {
		return
	}
	f.shown = seconds
	f.screen.Show([]string{line})
}

func (f *fuzzOutput) found(v *runner.Failure) {
	f.screen.Settle()
	text := cli.Terms(f.c).Render(v.Wording())
	if v.Field != nil {
		text = display.OneLine(v.Field.Name) + " differs in memory"
	}
	cli.Printf(f.c.ErrOrStderr(), "found after %.1f s: %s\n", v.FoundAfter, text)
}

// addNativeTests writes a native test for each violation of a Go package, if the command writes files. A raft.FSM
// gets none, since its adapter exists only in the module.
func (f *fuzzOutput) addNativeTests(ctx context.Context, r *runner.Result) {
	if !f.saves() {
		return
	}
	f.keepPrivate(r)
	tests := testcmd.NativeTests{Modules: f.o.own.Modules, Slow: cli.SlowSteps(f.c)}
	for _, v := range r.Violations {
		if !testcmd.IsFSM(f.o.modules, v.Canister) {
			tests.Add(ctx, v.Canister, &v.Account, f.o.out)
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

// end saves and prints the result, and returns the exit code as an error. It prints even if saving fails.
func (f *fuzzOutput) end(r *runner.Result) error {
	r.Arrange()
	r.RequireCorpus()
	fsmcmd.AddReaders(f.c, r, application.PackageDirs(f.o.own.Modules))
	cli.SetStep(f.c, "")
	accepted := r.CountAccepted(f.isWholeSearch(r))
	if r.HasMachine() && r.Verdict == verdict.Held && r.Replays == nil {
		r.Notes = append(r.Notes, serverNote)
	}

	report, saveErr := f.save(r)
	f.recordSearch(r, report, accepted)
	for _, c := range f.junitCases(r) {
		f.o.junit.Add(c)
	}
	var err error
	if f.o.json {
		err = cli.PrintJSON(f.c, r.JSON(report))
	} else {
		err = cli.Paint(f.c.OutOrStdout(), fuzzText(f.c.OutOrStdout(), r, report))
	}
	code := r.Verdict.ExitCode()
	if err = errors.Join(err, saveErr); code == cli.ExitOK {
		return err
	}
	return &cli.ExitError{Code: code, Err: err}
}

// junitCases returns a case for each violation. Without one, the search or the replay is the only case.
func (f *fuzzOutput) junitCases(r *runner.Result) (cases []junit.Case) {
	whole := junit.Case{Name: "search", Status: r.Verdict,
		Message: r.Terms.Render(r.Wording()), Took: time.Duration(r.Seconds * float64(time.Second)),
		Again: searchCommand(f.c, r)}
	if len(f.o.replays) > 0 {
		whole.Name, whole.Again = "replay", testcmd.GivenCommand(f.c)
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
		} else if len(f.o.replays) > 0 {
			c.Name = v.File
			if v.Field != nil { // one file may show several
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
	again := func(v *runner.Failure) { v.Again = f.o.replayCommand(v.File, f.replayFlags(r, v)...) }
	for _, v := range r.Violations {
		if v.File == "" && err == nil {
			v.File, err = saveSequence(f.o.out, v)
		}
		again(v)
	}
	if !f.saves() || err != nil {
		return "", err
	}
	if err := os.MkdirAll(f.o.out, 0o777); err != nil {
		return "", err
	}
	if profile := r.CoverProfile(); profile != nil {
		if err := fsutil.WriteFile(filepath.Join(f.o.out, "cover.out"), profile, 0o666); err != nil {
			return "", err
		}
	}

	var html bytes.Buffer
	if err := writePage(&html, r); err != nil {
		return "", err
	}
	report = filepath.Join(f.o.out, "report.html")
	if err := fsutil.WriteFile(report, html.Bytes(), 0o666); err != nil {
		return "", err
	}
	return report, nil
}

// keepPrivate makes the reports of r private if they may have recorded calls, or steps of a private file.
func (f *fuzzOutput) keepPrivate(r *runner.Result) {
	hasCalls := func(u runner.UnitTests) bool { return u.Calls > 0 }
	if r.HasMachine() || slices.ContainsFunc(r.UnitTests, hasCalls) {
		cli.KeepPrivate()
	}

	sources := f.o.replays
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

// Limits on the warnings shown in the terminal, on the lines of each one's example, and on the methods whose errors are
// shown. The report has the rest.
const (
	shownWarnings     = 6
	shownWarningLines = 4
	shownPanicLines   = 20
	shownMethods      = 6
)

// fuzzText formats the result of a search as text for out. The verdict comes last, with any failing sequences.
func fuzzText(out io.Writer, r *runner.Result, report string) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	findings := findingPrinter{out: out, r: r, hasReport: report != ""}
	isShort := r.HasMachine() && cli.NewScreen(out).Terminal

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
	if r.Verdict != verdict.Violation && !isShort {
		summary := r.Wording()
		if cli.NewScreen(out).Terminal {
			summary = r.Headline()
		}
		line("\n%s: %s", strings.ToUpper(string(r.Verdict)), r.Terms.Render(summary))
	}
	b.WriteString(findings.violations())
	if isShort {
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

// splitUpgradeVerdicts returns a paragraph for the verdict on each upgrade if r is a violation, and the notes that do
// not repeat one. No paragraph begins with the word of a verdict, since scripts count those.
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
