package chaoscmd

import (
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// chaosOutput prints the output of `cluster chaos`, as text or as JSON Lines. It is safe for concurrent use.
type chaosOutput struct {
	json   bool
	brief  bool       // summarize a single run on one screen
	mu     sync.Mutex // guards what is printed
	w      io.Writer
	screen *cli.Screen
	// step sets the progress line, which a terminal shows while nothing else is printed.
	step func(string)
	// slow is cli.SlowStep for the command.
	slow func(step string) (done func())
	// wantsCertain is set if the user has given --certain.
	wantsCertain bool
	// NotJudged is the notice that says why no property of the application is checked, or "" if some are.
	notJudged string
	// unplayed has a sentence for each package whose unit tests the clients do not play, for the merge of shards.
	unplayed []string
	// played has the calls of unit tests that the clients play, while a campaign waits to name all calls in one row.
	played []string
	// terms are those of the user's Go packages, and own is set if the brief output is about the user's programs.
	terms goterms.Terms
	own   bool
}

func newChaosOutput(w io.Writer, asJSON bool) *chaosOutput {
	return &chaosOutput{json: asJSON, w: w, screen: cli.NewScreen(w), step: func(string) {},
		slow: func(string) func() { return func() {} }}
}

// object prints fields as one line of JSON, after adding the field "event". It renders the texts among them.
func (t *chaosOutput) object(event string, fields map[string]any, texts ...wording.Text) {
	fields["event"] = event
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = json.NewEncoder(t.w).Encode(t.terms.JSON(fields, texts...)) // a closed output raises SIGPIPE
}

// isForReader reports whether the output is brief and on a terminal, and so may differ from what scripts rely on.
func (t *chaosOutput) isForReader() bool { return t.brief && t.screen.Terminal }

func (t *chaosOutput) say(text string) {
	if t.json {
		t.object("note", map[string]any{"text": text})
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.screen.Settle()
	cli.Println(t.w, text)
}

// row prints a label and prose, which a terminal wraps. The caller must hold mu.
func (t *chaosOutput) row(label, prose string) {
	fmt.Fprintln(t.w, cli.Hang(t.w, label, display.OneLine(prose)))
}

// verdictRow is like row for a verdict.
func (t *chaosOutput) verdictRow(label string, verdict wording.Text) {
	fmt.Fprintln(t.w, cli.Hang(t.w, label, t.sentence(verdict)))
}

// sentence renders a verdict, on one line.
func (t *chaosOutput) sentence(verdict wording.Text) string {
	return display.OneLine(t.terms.Render(verdict))
}

// plan prints a run's full plan.
func (t *chaosOutput) plan(p *plan.Plan, layer string) {
	if t.json {
		layer, _, _ = strings.Cut(layer, " ")
		t.object("plan", map[string]any{"layer": strings.TrimPrefix(layer, "--"), "seed": p.Seed, "plan": p.String()})
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.w, "%s\n", p)
	if b := p.Budget(); b.MayLose || b.MayStall {
		for _, reason := range b.Reasons {
			// Every line stays a comment, since people copy the plan.
			comment := cli.Hang(t.w, "# ", "beyond what the cluster must survive: "+reason)
			fmt.Fprintln(t.w, strings.ReplaceAll(comment, "\n ", "\n#"))
		}
		fmt.Fprintln(t.w)
	}
}

// progress prints the status of a real run.
func (t *chaosOutput) progress(p real.Progress) {
	t.step(fmt.Sprintf("finishing and checking the run, after round %d", p.Round))
	if t.json {
		t.object("progress", map[string]any{"elapsed_ns": p.Elapsed, "phase": p.Phase, "round": p.Round,
			"leader": p.Leader, "up": p.Up,
			"faults": p.Begun, "verified": p.Verified})
		return
	}
	if t.brief && !t.screen.Terminal {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	leader := "none"
	if p.Leader != 0 {
		leader = fmt.Sprintf("n%d", p.Leader)
	}
	t.screen.Show([]string{fmt.Sprintf("%7s  %-6s  round %-6d  %d up, leader %-4s  %d faults, %d verified",
		p.Elapsed.Round(100*time.Millisecond), p.Phase, p.Round, p.Up, leader, p.Begun, p.Verified)})
}

// verdict prints the result of a run.
func (t *chaosOutput) verdict(r chaosRun) {
	if t.json {
		t.sayNotJudged()
		events := report.EventTexts(r.Verdict.Findings, r.Verdict.Certain)
		t.object("verdict", r.fields(), append(events, wording.Export(&r.Verdict)...)...)
		return
	}
	t.findings(&r)
	t.nextSteps(&r)
}

// findings prints the first part of a run's result as text: the verdict and its evidence.
func (t *chaosOutput) findings(r *chaosRun) {
	t.sayNotJudged()
	t.mu.Lock()
	defer t.mu.Unlock()

	t.screen.Settle()
	if t.brief {
		t.briefVerdict(r)
	} else {
		t.fullVerdict(r)
	}
	for _, d := range r.Causes {
		fmt.Fprintln(t.w)
		t.row("because  ", "of "+d.Words())
	}
}

// omitsCertain reports whether the text leaves out a run's point of no return. If the calls fail without a cluster
// too, the cluster's events explain nothing.
func (t *chaosOutput) omitsCertain(r *chaosRun) bool {
	return t.brief && !t.wantsCertain && r.story.NeedsNoFaults()
}

// nextSteps prints the rest of a run's result as text: the point of no return, the report, and commands to run.
func (t *chaosOutput) nextSteps(r *chaosRun) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if r.Verdict.Certain != nil && !t.omitsCertain(r) {
		fmt.Fprintf(t.w, "\n%s\n", t.certainRow(r.Verdict.Certain))
	}
	if page := r.page(); page != "" {
		fmt.Fprintf(t.w, "\nreport   %s\n", page)
	}
	for _, s := range r.states() {
		t.row("state    ", stateWords(&s))
	}
	for _, path := range r.Shown {
		fmt.Fprintf(t.w, "shown    %s\n", path)
	}
	if r.Inexact != "" {
		cli.Printf(t.w, "(another run may end in another way, and --runs 20 runs it until it fails: %s)\n", r.Inexact)
	}
	if r.Rerun != "" {
		if shrink := shrinkCommand(r.Rerun); shrink != "" && r.Verdict.Judgement == verdict.Violation {
			fmt.Fprintf(t.w, "shrink   %s\n", shrink)
		}
		fmt.Fprintf(t.w, "again    %s\n", r.Rerun)
	}
}

// fullVerdict prints the verdict, then the evidence for a violation or else the outcomes of the calls.
func (t *chaosOutput) fullVerdict(r *chaosRun) {
	t.neverSucceeded(r.reach, r.Verdict.Judgement)
	_ = cli.Paint(t.w, "\n"+t.sentence(wording.Of(&r.Verdict, r.Verdict.Sentence))+"\n")
	if figures := r.figures(false); figures != "" {
		cli.Println(t.w, figures)
	}
	if r.Verdict.Judgement == verdict.Violation {
		t.explain(r)
	} else {
		cli.Printf(t.w, "%s", chaos.MethodTable(r.Verdict.Calls, t.terms.Render))
	}
}

// explain prints the details of each violation: the replicas' roots, where their states differ, the evidence and the
// preceding events.
func (t *chaosOutput) explain(r *chaosRun) {
	for _, f := range r.Verdict.Findings {
		v := f.Violation
		if v == nil || f.State != check.Broken {
			continue
		}
		cli.Printf(t.w, "\n%s\n", display.OneLine(t.terms.Render(report.ViolationText(&r.Verdict, v))))
		if f.Checker == check.Properties && r.story != nil {
			cli.Printf(t.w, "%s", r.story.Text())
			if r.story.HasSteps() { // the report has the run's own last calls and events
				continue
			}
		}
		t.calls(r.callsBefore(v))
		for _, root := range v.Roots {
			fmt.Fprintf(t.w, "  root of %-22s %s\n", root.Who, root.Text)
		}
		if len(v.Where) > 0 {
			if f.Checker != check.Properties {
				fmt.Fprintf(t.w, "  where it differs, found in %.2f s\n", v.Searched.Seconds())
			} else {
				fmt.Fprintln(t.w, "  the round in the log")
			}
			for _, line := range v.Where {
				t.row("    ", t.terms.Render(report.WhereText(line)))
			}
		}
		t.events("evidence", v.Evidence)
		t.events("before it", v.Before)
	}
}

// callsBefore returns the calls that led to a violation by the user's code, if the run has left a history.
func (r *chaosRun) callsBefore(v *check.Violation) []string {
	if r.Dir == "" {
		return nil
	}
	lines, _ := report.CallsBefore(r.Dir, v) // a run that could not write its history has reported that
	return lines
}

func (t *chaosOutput) calls(lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(t.w, "  the last calls before it, in the order of the log\n    %s\n", strings.Join(lines, "\n    "))
	}
}

func (t *chaosOutput) events(title string, events []history.Event) {
	if len(events) == 0 {
		return
	}
	fmt.Fprintf(t.w, "  %s\n", title)
	for i := range events {
		e := &events[i]
		label := "    " + history.Clock(e.At) + "  "
		words := t.terms.Render(report.EventText(e))
		if e.Data != (history.Event{}).Data { // an argument or a reply is not wrapped
			fmt.Fprintln(t.w, label+display.OneLine(words))
		} else {
			t.row(label, words)
		}
	}
}

// sentence returns the sentence of the run's verdict.
func (r *chaosRun) sentence() wording.Text { return wording.Of(&r.Verdict, r.Verdict.Sentence) }

func (r *chaosRun) fields() map[string]any {
	m := map[string]any{"judgement": r.Verdict.Judgement, "sentence": r.Verdict.Sentence, "verdict": r.Verdict,
		"took_ns": r.Took,
		"figures": r.figures(false), "struck": r.Struck, "verified": r.Verified}
	addReach(m, r.reach)
	if page := r.page(); page != "" {
		m["report"] = page
	}
	if r.story != nil {
		m["story"] = r.story
	}
	if r.Command != nil {
		m["command"] = r.Command
	}
	if len(r.states()) > 0 {
		m["states"] = r.states()
	}
	if len(r.Shown) > 0 {
		m["shown"] = r.Shown
	}
	if len(r.Causes) > 0 {
		m["causes"] = r.Causes
	}
	if r.Traced {
		m["exact"] = r.Exact()
	}
	if r.Inexact != "" {
		m["inexact"] = r.Inexact
	}
	if r.Differs != "" {
		m["differs"] = r.Differs
	}
	if r.Rerun != "" {
		m["rerun"] = r.Rerun
	}
	if shrink := shrinkCommand(r.Rerun); r.Rerun != "" && shrink != "" && r.Verdict.Judgement == verdict.Violation {
		m["shrink"] = shrink
	}
	return m
}

// line prints one run of a batch.
func (t *chaosOutput) line(seed uint64, r chaosRun) {
	if t.json {
		m := r.fields()
		delete(m, "verdict")
		m["seed"], m["marks"] = seed, r.Verdict.Marks
		t.object("run", m, wording.Export(&r.Verdict)...)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.w, "seed %-8d %-13s %6d rounds  %3d of %-3d faults struck  %6s\n", seed, r.Verdict.Judgement,
		r.Verdict.Totals.Rounds,
		r.Struck, len(r.Verdict.Faults), r.Took.Round(10*time.Millisecond))
	if r.Traced && r.Inexact != "" {
		t.row("    ", "not exact: "+r.Inexact)
	}
	if r.Differs != "" {
		t.row("    ", "two runs of it differ: "+r.Differs)
		if r.Dir != "" && r.Verdict.Judgement == verdict.Agreed {
			fmt.Fprintf(t.w, "    report   %s\n", r.Dir)
		}
	}
	if r.Verdict.Judgement == verdict.Agreed {
		return
	}
	for _, d := range r.Causes {
		t.row("    ", "because of "+d.Words())
	}
	t.verdictRow("    ", r.sentence())
	for _, line := range r.story.Lines() {
		fmt.Fprintln(t.w, "    "+line)
	}
	t.commandTroubles(&r.Verdict)
	if page := r.page(); page != "" {
		fmt.Fprintf(t.w, "    report   %s\n", page)
		if r.Command != nil {
			fmt.Fprintf(t.w, "    output   %s\n", filepath.Join(r.Dir, real.CommandLog))
		}
	}
	if shrink := shrinkCommand(r.Rerun); shrink != "" && r.Verdict.Judgement == verdict.Violation {
		fmt.Fprintf(t.w, "    shrink   %s\n", shrink)
	}
	fmt.Fprintf(t.w, "    again    %s\n", r.Rerun)
}

// warnings prints the warnings of a batch's runs that agreed, each once. JSON has them in the line of each run.
func (t *chaosOutput) warnings(all *cli.RepeatedWarnings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.json {
		return
	}
	t.screen.Settle()
	for _, line := range all.Lines("seed") {
		t.row("", line)
	}
}

// summary prints the result of a batch. wanted are the rare paths that it could have reached.
func (t *chaosOutput) summary(b *batch, wanted []history.MarkName, end *batchEnd) {
	if t.isForReader() && t.own && end.judgement == verdict.Agreed {
		t.passingSummary(b, end)
		return
	}

	t.sayNotJudged()
	if sum, found := &b.sum, &b.found; t.json {
		m := map[string]any{"judgement": end.judgement, "sentence": sum.Sentence(wanted), "runs": sum.Runs,
			"marks": sum.Marks, "missing": sum.Missing(wanted), "idle": sum.Idle(), "rounds": sum.Rounds,
			"calls": sum.Calls, "figures": end.figures, "interruption": end.interruption,
			"checks": found.checks, "causes": found.causes, "twice": found.twice, "differ": found.differ}
		if sum.Successes != nil {
			m["successes"] = sum.Successes
		}
		addReach(m, b.reach)
		if end.shortfall != "" {
			m["sentence"] = end.sentence(b, wanted)
		}
		if end.page != "" {
			m["report"] = end.page
		}
		if end.next != "" {
			m["next"], m["next_seed"] = end.next, b.next()
		}
		t.object("summary", m)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintln(t.w)
	if end.page != "" {
		fmt.Fprintf(t.w, "report   %s\n", end.page)
	}
	t.neverSucceeded(b.reach, end.judgement)
	if t.isForReader() {
		_ = cli.Paint(t.w, t.briefSummary(b, wanted, end))
	} else {
		_ = cli.Paint(t.w, end.sentence(b, wanted)+"\n"+end.figures+"\n")
	}

	// Scripts match the start of the sentence, so the word cannot go there. A reader looks for it in the last line.
	verdict := fmt.Sprintf("verdict  %s\n", end.judgement)
	if t.brief && !t.screen.Terminal {
		fmt.Fprint(t.w, verdict)
	}
	b.found.print(t.w)
	if end.next != "" {
		fmt.Fprintf(t.w, "next     %s\n", end.next)
	}
	if !t.brief && t.screen.Terminal {
		fmt.Fprint(t.w, verdict)
	}
}

// withSourceNames returns a copy of the canisters in which a Go package's properties are spelled as in its source.
func withSourceNames(canisters []chaos.Canister, terms goterms.Terms) []chaos.Canister {
	canisters = slices.Clone(canisters)
	for i, c := range canisters {
		spell := func(exported []string) (names []string) {
			for _, name := range exported {
				names = append(names, terms[c.Name].Method(name))
			}
			return names
		}
		canisters[i].Properties.Invariants = spell(c.Properties.Invariants)
		canisters[i].Properties.AtRest = spell(c.Properties.AtRest)
	}
	return canisters
}

// introduce prints the user's canisters at the start of a command. If none of their properties will be checked, it
// saves a notice to print with each verdict.
func (t *chaosOutput) introduce(app *application.App) {
	t.notJudged = testcmd.WithFSMNotice(testcmd.NotJudged(&app.Spec, app.Modules, app.Canisters), app.Modules)
	t.terms = goterms.Of(app.Modules...)
	if t.json && len(app.Canisters) > 0 {
		t.object("canisters", map[string]any{"canisters": withSourceNames(app.Canisters, t.terms)})
		return
	}
	if t.brief {
		t.own = len(app.Modules) > 0
		for _, line := range append(testcmd.ProgramLines(app.Canisters, t.terms), testcmd.FSMLines(app.Modules...)...) {
			t.say(line)
		}
		return
	}
	for _, line := range append(testcmd.CanisterLines(app.Canisters, t.terms), testcmd.FSMLines(app.Modules...)...) {
		t.say(cli.HangRows(t.w, line))
	}
}

// sayNotJudged prints the notice that no property of the application was checked, if there is one.
func (t *chaosOutput) sayNotJudged() {
	if t.notJudged != "" {
		t.say(t.notJudged)
	}
}
