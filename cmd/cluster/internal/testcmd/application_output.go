package testcmd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/testdata"
)

// CanisterLines lists canisters with their principals, properties and ignored methods.
func CanisterLines(canisters []chaos.Canister, terms goterms.Terms) (lines []string) {
	width := 0
	for _, c := range canisters {
		width = max(width, len(c.Name))
	}
	for _, c := range canisters {
		line := fmt.Sprintf("canister    %-*s  %s  %s", width, c.Name, c.Principal,
			terms[c.Name].Join(slices.Concat(c.Properties.Invariants, c.Properties.AtRest)))
		lines = append(lines, strings.TrimSpace(line))
		for _, ignored := range c.Properties.Ignored {
			lines = append(lines, fmt.Sprintf("ignored     %s.%s is not a property: %s", c.Name,
				terms[c.Name].Method(ignored.Method), ignored.Why))
		}
	}
	for i := range lines {
		lines[i] = cli.Escape(lines[i], "")
	}
	return lines
}

// ProgramLines is like CanisterLines for the brief output. A Go package has no principal there.
func ProgramLines(canisters []chaos.Canister, terms goterms.Terms) (lines []string) {
	var others []chaos.Canister
	for _, c := range canisters {
		if terms.IsGo(c.Name) {
			lines = append(lines, GoProgramLine(c.Name, c.Properties, terms))
		} else {
			others = append(others, c)
		}
	}

	for _, line := range CanisterLines(others, nil) {
		label, text, _ := strings.Cut(line, " ")
		lines = append(lines, BriefLabel(label)+strings.TrimSpace(text))
	}
	return lines
}

// GoProgramLine names a Go package and its properties.
func GoProgramLine(name string, properties appproperty.Set, terms goterms.Terms) string {
	text := name
	if properties.Len() > 0 {
		text += ", checked by " + terms[name].Join(slices.Concat(properties.Invariants, properties.AtRest))
	}
	return cli.Fill(RunWidth, BriefLabel("program"), BriefIndent, strings.Fields(display.OneLine(text)))
}

// NotJudged returns a notice that says why no property of the user's canisters will be checked. It returns "" if some
// will be, or if there are no such canisters.
func NotJudged(s *application.Spec, modules []workload.Module, canisters []chaos.Canister) string {
	judged := slices.ContainsFunc(canisters, func(c chaos.Canister) bool { return c.Properties.Len() > 0 })
	if len(canisters) == 0 || judged && !s.NoProperties {
		return ""
	}
	return WhyNotJudged(s, modules)
}

// WhyNotJudged returns the notice for an application of which no property is checked.
func WhyNotJudged(s *application.Spec, modules []workload.Module) string {
	if s.NoProperties {
		return "The application was not judged: --no-properties turns that check off."
	}
	if slices.ContainsFunc(modules, func(m workload.Module) bool { return m.IsGoPackage() }) {
		return "The application was not judged: it has no method Invariant… or AtRest… that returns error or bool."
	}
	return "The application was not judged: it has no Boolean query named invariant_* or at_rest_*."
}

// BuiltIn reports whether name is that of a canister bundled with Lockstep.
func BuiltIn(name string) bool {
	_, _, err := testdata.Canister(name)
	return err == nil
}

// StateText describes a state in one line.
func StateText(s *storedstate.State) string {
	return fmt.Sprintf("starting from %s: round %d of %s, root %.12s…, %s", s.Source, s.Round,
		s.Time.Format(time.RFC3339), s.Root, cli.BytesText(s.Bytes))
}
