package chaoscmd

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Size limits of the brief output, which fits the result of a single run on one screen.
const (
	briefWhere = 3 // most lines shown about where a violation occurred
	briefCalls = 5 // most calls shown before a violation
)

// output returns the printer that suits the flags.
func (o *chaosOptions) output(c *cobra.Command) *chaosOutput {
	out := newChaosOutput(c.OutOrStdout(), o.asJSON)
	out.step = func(step string) { cli.SetStep(c, step) }
	out.slow = cli.SlowSteps(c)
	out.brief = !o.verbose && !o.asJSON
	out.wantsCertain = c.Flags().Changed("certain")
	return out
}

// start announces a single run, and prints its whole plan unless the output is brief. layer names the kind of run:
// simulated or real.
func (t *chaosOutput) start(p *plan.Plan, layer string) {
	if !t.brief {
		t.plan(p, layer)
		return
	}
	text := fmt.Sprintf("seed %d, cluster of %d, %v, %s (--verbose prints details)",
		p.Seed, len(p.Replicas), p.Time.Run, layer)
	if b := p.Budget(); b.MayLose || b.MayStall {
		text += "; its faults exceed what a cluster must survive"
	}
	t.say(testcmd.BriefRow("plan", strings.Fields(text)))
}

// briefVerdict prints the faults by kind, the checks and the verdict. The verdict and its warnings are never shortened.
func (t *chaosOutput) briefVerdict(r *chaosRun) {
	v := &r.Verdict
	counted := false
	if len(v.Findings) > 0 {
		fmt.Fprintln(t.w, testcmd.BriefRow("faults", faultsByKind(v.Faults)))
		fmt.Fprintln(t.w, testcmd.BriefRow("checks", strings.Fields(checksByState(v.Findings))))
		counted = r.Command == nil // with a command, the figures count all repetitions of the plan
	}
	for line := range strings.Lines(r.figures(counted)) {
		fmt.Fprintln(t.w, testcmd.BriefRow("run", strings.Fields(line)))
	}
	if t.own {
		if advice := failedMethodsAdvice(v); advice != "" && r.Command == nil {
			fmt.Fprintln(t.w, testcmd.BriefRow("calls", strings.Fields(advice)))
		}
		cli.Printf(t.w, "%s", t.terms.Render(trapWarnings(v.Calls, v.Sentence)))
	}
	t.neverSucceeded(r.reach, v.Judgement)

	sentence := t.sentence(r.sentence())
	if t.screen.Terminal {
		sentence = cli.Fill(testcmd.BriefWidth, "", "  ", cli.Phrases(sentence))
	}
	_ = cli.Paint(t.w, "\n"+sentence+"\n")

	// Of a run in CI, the log may be all that is left, so a pipe gets the whole evidence.
	if !t.screen.Terminal && !r.story.HasSteps() {
		t.explain(r)
		return
	}
	cli.Printf(t.w, "%s", r.story.Text())
	if !r.story.HasSteps() && !t.briefCalls(r) {
		t.briefWhere(v)
	}
	t.commandTroubles(v)
}

// failedMethodsAdvice returns the remedy if a run has agreed although most of its methods never succeeded, or "". One
// method that only reads is enough for such a pass, and the verdict's warnings are easy to miss.
func failedMethodsAdvice(v *check.Verdict) string {
	var called, failed int
	for _, s := range v.Successes {
		if s.Calls == 0 || strings.HasSuffix(s.Method, ":upgrade") {
			continue
		}
		called++
		if s.Succeeded == 0 {
			failed++
		}
	}

	if v.Judgement != verdict.Agreed || 2*failed <= called {
		return ""
	}
	return fmt.Sprintf("%d of %d methods never succeeded, so this run says little about your program. Call them "+
		"in a unit test, name valid calls with --call, or use --seeds, which first searches for them", failed, called)
}

// briefSummary returns the result of a batch for a terminal: the verdict, with each sentence on a line of its own.
func (t *chaosOutput) briefSummary(b *batch, wanted []history.MarkName, end *batchEnd) string {
	// A rare path that no run reached may be the reason for an undecided batch. Otherwise their number is enough.
	text := end.sentence(b, wanted)
	if missing := b.sum.Missing(wanted); len(missing) > 0 && end.judgement != verdict.Undecided {
		text = end.sentence(b, []history.MarkName{}) + fmt.Sprintf(" Not tested: %s of the replicas, which more seeds "+
			"may reach (--verbose names them).", display.Count(uint64(len(missing)), "rare path"))
	}
	word := strings.ToUpper(string(end.judgement))
	if end.judgement == verdict.HarnessError {
		word = "ERROR"
	}
	return sentenceLines(word, text) + testcmd.BriefRow("speed", strings.Fields(end.figures)) + "\n"
}

// passingSummary prints the result of a batch of the user's programs that has agreed. It ends with the verdict, and
// leaves what the runs have covered of Lockstep itself to --verbose.
func (t *chaosOutput) passingSummary(b *batch, end *batchEnd) {
	t.mu.Lock()
	defer t.mu.Unlock()

	fmt.Fprintln(t.w)
	if end.page != "" {
		fmt.Fprintf(t.w, "report   %s\n", end.page)
	}
	if end.next != "" {
		fmt.Fprintf(t.w, "next     %s\n", end.next)
	}
	t.neverSucceeded(b.reach, end.judgement)

	text := ownCoverage.ReplaceAllString(end.sentence(b, []history.MarkName{}), "")
	_ = cli.Paint(t.w, sentenceLines("AGREED", text+" "+t.notJudged))
}

// ownCoverage matches the parts of check.Batch.Sentence on idle faults, and on a skipped test of Lockstep's own files.
// Neither has a period inside. A list of several skipped steps stays.
var ownCoverage = regexp.MustCompile(
	` (These faults never had an effect|Not run: a restore with few open files): [^.;]*\.`)

// sentenceLines returns a verdict with each sentence on a line of its own.
func sentenceLines(word, text string) string {
	var lines, sentence []string
	prefix := word + ": "
	phrases := cli.Phrases(display.OneLine(text))
	for i, phrase := range phrases {
		sentence = append(sentence, phrase)
		if strings.HasSuffix(phrase, ".") || i == len(phrases)-1 {
			lines = append(lines, cli.Fill(testcmd.RunWidth, prefix, "    ", sentence))
			prefix, sentence = "  ", nil
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

// briefCalls prints the last calls before the leading violation, and reports whether there are any.
func (t *chaosOutput) briefCalls(r *chaosRun) bool {
	for _, f := range r.Verdict.Findings {
		if f.Checker == r.Verdict.Leading {
			lines := r.callsBefore(f.Violation)
			t.calls(lines[max(0, len(lines)-briefCalls):])
			return len(lines) > 0
		}
	}
	return false
}

// briefWhere prints the beginning of the first search result for a violation's cause.
func (t *chaosOutput) briefWhere(v *check.Verdict) {
	for _, f := range v.Findings {
		if f.State != check.Broken || f.Violation == nil || len(f.Violation.Where) == 0 {
			continue
		}
		where := f.Violation.Where
		for _, line := range where[:min(len(where), briefWhere)] {
			t.row("  ", t.terms.Render(report.WhereText(line)))
		}
		if len(where) > briefWhere {
			fmt.Fprintln(t.w, "  (continued in the report)")
		}
		break
	}
}

// certainRow returns the output row for a failed run's point of no return. The brief output adds the explanation that
// the failure was unavoidable from then on.
func (t *chaosOutput) certainRow(c *check.Certain) string {
	if !t.brief {
		return cli.Hang(t.w, "certain  ", c.String())
	}
	text := "the failure was unavoidable " + t.terms.Render(report.CertainText(c))
	return testcmd.BriefRow("certain", strings.Fields(text))
}

// faultsByKind summarises how many faults of each kind had an effect, most frequent kind first. It returns the summary
// as phrases, between which the line may be broken.
func faultsByKind(faults []check.FaultCount) []string {
	counts, struck, active := map[string]int{}, 0, 0
	for _, f := range faults {
		if f.Struck > 0 {
			counts[faultKind(f.Text)]++
			struck++
		} else if f.Begun && !f.Over { // the effect is known only when a fault ends
			active++
		}
	}
	kinds := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b))
	})
	words, separator := []string{fmt.Sprintf("%d of %d had an effect", struck, len(faults))}, ":"
	for _, kind := range kinds {
		words[len(words)-1] += separator
		words, separator = append(words, fmt.Sprintf("%d %s", counts[kind], kind)), ","
	}

	if active > 0 {
		words[len(words)-1] += ";"
		words = append(words, fmt.Sprintf("%d still active at the end", active))
	}
	return words
}

// faultKind returns KIND of the plan line "at TIME [for TIME] KIND …".
func faultKind(line string) string {
	words := strings.Fields(line)
	for i := 0; i < len(words); i += 2 {
		if words[i] != "at" && words[i] != "for" {
			return words[i]
		}
	}
	return "unknown"
}

// checksByState summarises the results of a run's checks in one line. It counts the checks that passed or had no data,
// and names all others. After a false property it names only the violations: the checks that were left open then have
// no bearing on the user's bug.
func checksByState(findings []check.Finding) string {
	names := map[check.State][]string{}
	for _, f := range findings {
		names[f.State] = append(names[f.State], f.Checker)
	}
	if slices.Equal(names[check.Broken], []string{check.Properties}) {
		delete(names, check.Open)
		delete(names, check.Unseen)
	}

	text := fmt.Sprintf("%d held", len(names[check.Held]))
	for _, state := range []check.State{check.Broken, check.Open, check.Excused} {
		if len(names[state]) > 0 {
			text += fmt.Sprintf("; %s: %s", state, strings.Join(names[state], ", "))
		}
	}
	if n := len(names[check.Unseen]); n > 0 {
		text += fmt.Sprintf("; %d had nothing to check", n)
	}
	return text
}
