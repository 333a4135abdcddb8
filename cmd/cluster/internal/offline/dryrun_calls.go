package offline

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/dryrun"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// printRehearsedSettings prints what the new version's New makes, and the upgrade discards.
func printRehearsedSettings(w io.Writer, r *dryrun.Report) {
	if n := uint64(len(r.Overridden)); n > 0 {
		fmt.Fprintf(w, "the saved state would override %s of New; a migration can change that\n",
			display.Count(n, "setting"))
	}
	for _, s := range r.Overridden {
		fmt.Fprintf(w, "  %s\n", settingLine(s))
	}

	if n := uint64(len(r.Unset)); n > 0 {
		fmt.Fprintf(w, "%s would not get the value from New; a migration can change that\n",
			display.Count(n, "added field"))
	}
	for _, s := range r.Unset {
		fmt.Fprintf(w, "  %s\n", settingLine(s))
	}

	if r.NewNotCompared != "" {
		fmt.Fprintf(w, "the settings of New were not all checked: %s\n", r.NewNotCompared)
	}
}

func settingLine(s dryrun.Setting) string {
	path := cmp.Or(s.Path, "state")
	if s.Kept == s.New { // both are withheld or abridged
		return path + " keeps its saved value"
	}
	return fmt.Sprintf("%s stays %s, not %s", path, cmp.Or(s.Kept, "absent"), cmp.Or(s.New, "absent"))
}

// printRehearsedCalls prints the calls that both versions have answered.
func printRehearsedCalls(w io.Writer, r *dryrun.Report) {
	if r.NotAsked != "" {
		fmt.Fprintf(w, "no query was asked: %s\n", r.NotAsked)
	} else {
		printMethods(w, r.Queries, "query", "no changed answer")
	}
	if len(r.Updates) > 0 {
		printMethods(w, r.Updates, "update", "no new panic")
	}
}

func printMethods(w io.Writer, methods []dryrun.Method, noun, noFinding string) {
	var sum dryrun.Method
	var called uint64
	for _, m := range methods {
		sum.Calls += m.Calls
		sum.Changed += m.Changed
		sum.Panics += m.Panics
		if m.Calls > 0 {
			called++
		}
	}
	if called == 0 {
		fmt.Fprintf(w, "no %s was asked\n", noun)
	} else {
		fmt.Fprintf(w, "%s of %s, before and after: %s\n", display.Count(uint64(sum.Calls), "call"),
			display.Count(called, noun), cmp.Or(findings(sum), noFinding))
	}

	for _, m := range methods {
		for _, line := range methodLines(m) {
			fmt.Fprintf(w, "  %s\n", cli.Escape(line, "")) // a program's text must not pass for a line
		}
	}
}

func methodLines(m dryrun.Method) (lines []string) {
	for _, a := range m.Examples {
		if a.Before == "" {
			lines = append(lines, fmt.Sprintf("%s: %s", a.Call, a.After))
		} else {
			lines = append(lines, fmt.Sprintf("%s%s: %s → %s", a.Call, a.Path, a.Before, a.After))
		}
	}
	if m.Changed+m.Panics > len(m.Examples) {
		lines = append(lines, fmt.Sprintf("%s: %s in %s", m.Name, findings(m), display.Count(uint64(m.Calls), "call")))
	}

	switch gaps := strings.Join(m.Gaps, "; "); {
	case m.Calls == 0:
		lines = append(lines, m.Name+" was not asked: "+gaps)
	case gaps != "":
		lines = append(lines, m.Name+": "+gaps)
	}
	return lines
}

// findings counts a method's changed answers and new panics in words. It returns "" if there are none.
func findings(m dryrun.Method) string {
	var parts []string
	if m.Changed > 0 {
		parts = append(parts, display.Count(uint64(m.Changed), "changed answer"))
	}
	if m.Panics > 0 {
		parts = append(parts, display.Count(uint64(m.Panics), "new panic"))
	}
	return strings.Join(parts, " and ")
}
