package campaign

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// searches reports whether the shards are those of cluster fuzz.
func (r *Result) searches() bool { return r.first != nil && r.Seeds == nil }

// terms returns the terms of the shards' Go packages.
func (r *Result) terms() goterms.Terms {
	if r.first == nil {
		return nil
	}
	return r.first.Terms
}

// render spells the name of a cause, or the sentence of an example.
func (r *Result) render(stored string) string {
	for _, f := range r.folders {
		if i := slices.IndexFunc(f.Wordings, func(t wording.Text) bool { return t.String() == stored }); i >= 0 {
			return r.terms().Render(f.Wordings[i])
		}
	}
	return stored
}

// JSON returns the value that --json prints.
func (r *Result) JSON() any {
	var texts []wording.Text
	for _, f := range r.folders {
		texts = append(texts, f.Wordings...)
	}
	return r.terms().JSON(r, texts...)
}

// markName spells the name of a mark. Those of a search are methods.
func (r *Result) markName(name history.MarkName) string {
	return r.terms().Render(wording.Method(string(name)))
}

// word returns the verdict as the shards' command spells it.
func (r *Result) word() string {
	switch {
	case r.Judgement == verdict.HarnessError:
		return "ERROR"
	case r.Judgement == verdict.Agreed && r.searches():
		return "HELD"
	}
	return strings.ToUpper(string(r.Judgement))
}

// countRuns returns n with its unit: runs, or the shards of a fuzz campaign.
func (r *Result) countRuns(n uint64) string {
	if r.searches() {
		return display.Count(n, "shard")
	}
	return display.Count(n, "run")
}

// Print writes the result as text, with one example for each cause. The verdict comes last. Text from the shards never
// starts a line, where it could be mistaken for a verdict.
func (r *Result) Print(w io.Writer) error {
	row := func(label, text string) {
		if text != "" {
			fmt.Fprintln(w, cli.Hang(w, fmt.Sprintf("%-10s ", label), cli.Escape(text, "")))
		}
	}
	verbatim := func(label, text string) {
		if text != "" {
			fmt.Fprintf(w, "%-10s %s\n", label, cli.Escape(text, "\n\t"))
		}
	}
	if r.NotGenerated != "" {
		row("warning", "no entry could be generated: "+r.NotGenerated)
	}
	for _, c := range r.Causes {
		row(string(c.Judgement), fmt.Sprintf("%s, in %s", r.render(c.Name), r.countRuns(c.Runs)))
		for _, e := range c.Examples[:min(len(c.Examples), 1)] {
			row("", e.Title()+": "+r.render(e.Sentence))
			verbatim("  report", cli.Escape(e.Report, ""))
			verbatim("  again", e.Again)
		}
		fmt.Fprintln(w)
	}
	var struck []string
	for _, kind := range slices.Sorted(maps.Keys(r.Struck)) {
		if r.Struck[kind] > 0 {
			struck = append(struck, kind)
		}
	}
	row("struck", strings.Join(struck, ", "))
	if len(r.Missing) > 0 && r.searches() {
		var methods []history.MarkName
		for _, name := range r.Missing {
			methods = append(methods, history.MarkName(r.markName(name)))
		}
		row("never", "succeeded: "+list(methods))
	} else if len(r.Missing) > 0 {
		row("never", "reached: "+join(r.Missing))
	}
	if names := r.NeverSucceeded(); names != "" && r.Judgement != verdict.Violation {
		row("never", "succeeded: "+names)
	}
	if r.Statements != nil && r.Judgement != verdict.Violation {
		lines := runner.CoverageLines(r.Statements, r.Unreached)
		row("coverage", lines[0])
		for _, place := range lines[1:] {
			row("", place)
		}
	}
	for _, doubt := range r.Doubts {
		row("doubt", doubt)
	}
	if r.Next != "" {
		verbatim("next", "--seeds "+r.Next)
	}
	verbatim("report", r.Report)
	return cli.Paint(w, fmt.Sprintf("\n%s: %s\n", r.word(), cli.Escape(r.headline(), "")))
}

// headline returns the sentence, after the first doubt if that is what keeps the campaign from passing.
func (r *Result) headline() string {
	if r.Judgement != verdict.Undecided || len(r.Doubts) == 0 {
		return r.Sentence
	}
	return strings.TrimSuffix(r.Doubts[0], ".") + ". " + r.Sentence
}
