package chaoscmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// explainWidth is the width at which `cluster chaos explain` wraps its text.
const explainWidth = 100

func newChaosExplainCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "explain [NAME...]",
		Short: "Describe the faults, checks and rare code paths named in plans and verdicts",
		Example: `  cluster chaos explain
  cluster chaos explain partition
  cluster chaos explain linearizability liveness`,
		RunE: func(c *cobra.Command, names []string) error {
			if len(names) == 0 && asJSON {
				names = explainable()
			} else if len(names) == 0 {
				return explainAll(c.OutOrStdout())
			}
			for i, name := range names {
				paragraphs := explained(name)
				if paragraphs == nil {
					return cli.UsageError(c, fmt.Errorf("%q is not a fault kind, check or rare path; "+
						"cluster chaos explain lists them", name))
				}
				if asJSON {
					text := strings.ReplaceAll(strings.Join(paragraphs, "\n"), "\n", "\n  ")
					if err := cli.PrintJSON(c, map[string]string{"name": name, "text": text}); err != nil {
						return err
					}
					continue
				}
				if i > 0 {
					fmt.Fprintln(c.OutOrStdout())
				}
				fmt.Fprint(c.OutOrStdout(), wrapExplanation(paragraphs))
			}
			return nil
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print one JSON object for each name")
	return c
}

// explainable returns all names that `cluster chaos explain` can describe: fault kinds, checks, rare paths and
// injectable bugs.
func explainable() (names []string) {
	for _, s := range plan.Specs() {
		names = append(names, string(s.Kind))
	}
	names = append(append(names, check.Names()...), check.Command)
	for _, name := range history.MarkNames() {
		names = append(names, string(name))
	}
	for _, p := range plant.All() {
		names = append(names, p.Name)
	}
	return names
}

// explainAll prints a row for each name used in plans and verdicts. Planted bugs only test Lockstep itself, so they
// are explained only by name and in JSON.
func explainAll(w io.Writer) error {
	var kinds, moments, checks, paths []explainRow
	for _, s := range plan.Specs() {
		kinds = append(kinds, explainRow{string(s.Kind), s.Doc + onlyIn(&s)})
	}
	for _, m := range plan.Moments() {
		moments = append(moments, explainRow{"when=" + string(m), m.Doc()})
	}
	for _, name := range append(check.Names(), check.Command) {
		checks = append(checks, explainRow{name, inShort(check.Doc(name))})
	}
	for _, name := range history.MarkNames() {
		paths = append(paths, explainRow{string(name), name.Doc()})
	}
	_, err := io.WriteString(w, strings.Join([]string{
		explainTable("Kinds of faults: at TIME [for TIME] KIND [KEY=VALUE...] in a plan", kinds),
		explainTable("Moments: when=MOMENT [lag=TIME] [lasts=TIME] begins a simulated fault; ends=MOMENT ends it",
			moments),
		explainTable("Checks", checks),
		explainTable(fmt.Sprintf("Rare paths: a batch of %d seeds that misses one is undecided", check.ManySeeds),
			paths),
	}, "\n"))
	return err
}

type explainRow struct{ name, doc string }

// explainTable returns a title and two aligned columns. Descriptions wrap within their column.
func explainTable(title string, rows []explainRow) string {
	longest := 0
	for _, r := range rows {
		longest = max(longest, len(r.name))
	}
	text := title + "\n"
	for _, r := range rows {
		label := fmt.Sprintf("  %-*s  ", longest, r.name)
		text += cli.Fill(explainWidth, label, strings.Repeat(" ", len(label)), strings.Fields(r.doc)) + "\n"
	}
	return text
}

// wrapExplanation formats the result of explained: the heading, then each paragraph indented.
func wrapExplanation(paragraphs []string) string {
	text := cli.Fill(explainWidth, "", "  ", strings.Fields(paragraphs[0])) + "\n"
	for _, p := range paragraphs[1:] {
		text += cli.Fill(explainWidth, "  ", "  ", strings.Fields(p)) + "\n"
	}
	return text
}

func onlyIn(s *plan.Spec) string {
	if s.Kind == plan.Crash {
		return " (--sim or --exact)"
	}
	switch s.Layers {
	case plan.Sim:
		return " (--sim only)"
	case plan.Real:
		return " (--real only)"
	}
	return ""
}

// explained returns a heading and the paragraphs that describe a name, or nil if the name is unknown.
func explained(name string) []string {
	if s, ok := plan.SpecOf(plan.Kind(name)); ok {
		paragraphs := []string{name + ", a kind of fault" + onlyIn(&s), s.Doc, s.Line()}
		if len(s.Needs) > 0 && s.Needs[0] == "nodes" {
			paragraphs = append(paragraphs, "REPLICAS are "+plan.Replicas())
		}
		return paragraphs
	}
	if doc := check.Doc(name); doc != "" {
		return []string{name + ", a check", doc}
	}
	if doc := history.MarkName(name).Doc(); doc != "" {
		return []string{name + ", a rare path", doc}
	}
	i := slices.IndexFunc(plant.All(), func(p plant.Plant) bool { return p.Name == name })
	if i < 0 {
		return nil
	}
	p := plant.All()[i]
	verb := "to be found by"
	if p.Blind {
		verb = "which must go unnoticed by"
	}
	return []string{fmt.Sprintf("%s, a planted bug, %s %s", name, verb, strings.Join(p.Expect, " or ")), p.Doc,
		"cluster chaos --plant " + name}
}

// inShort returns a text's first clause.
func inShort(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	return text[:max(strings.IndexAny(text+".", ".:;("), 0)]
}
