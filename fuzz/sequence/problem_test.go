package sequence

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A problem without a row would always be a violation, and --fail-on would refuse its name.
func TestEachProblemHasOneRow(t *testing.T) {
	constant := regexp.MustCompile(`Problem\w+ +(?:Problem +)?= "(.*)"`)
	declared := constant.FindAllStringSubmatch(readText(t, "problem.go"), -1)
	for _, match := range declared {
		if Problem(match[1]).class() == 0 {
			t.Errorf("add a row with a class for %s to problemTable", match[1])
		}
	}
	if len(declared) != len(problemTable) {
		t.Errorf("problem.go declares %d problems, and problemTable has %d rows", len(declared), len(problemTable))
	}
}

// Scripts and saved sequences hold these words, so each keeps its meaning. New problems need no case here.
func TestFailOnKeepsItsWords(t *testing.T) {
	if all, err := ParseFailOn([]string{"all"}); err != nil || all.String() != "calls,fuel,memory,traps" {
		t.Errorf("all names %s, with the error %v", all, err)
	}

	for _, c := range []struct {
		word                                      Problem
		accepted, warning, calls, twins, onlyWarn bool
	}{
		{word: "invariant"},
		{word: "at-rest"},
		{word: "upgrade"},
		{word: "traps", accepted: true, warning: true, calls: true},
		{word: "fuel", accepted: true, warning: true, calls: true},
		{word: "memory", accepted: true, warning: true, calls: true},
		{word: "calls", accepted: true, warning: true, calls: true},
		{word: "state", accepted: true, warning: true},
		{word: "never-succeeded", accepted: true},
		{word: "nondeterminism", accepted: true, warning: true, twins: true},
		{word: "snapshots", accepted: true, warning: true, twins: true},
		{word: "slow-property", onlyWarn: true},
		{word: "native-only", onlyWarn: true},
		{word: "json-result", onlyWarn: true},
		{word: "refused-value", onlyWarn: true},
	} {
		_, err := ParseFailOn([]string{string(c.word)})
		got := c
		got.accepted = err == nil
		got.warning = slices.Contains(Warnings, c.word)
		got.calls = c.word.JudgesCalls()
		got.twins = c.word.NeedsTwins()
		got.onlyWarn = c.word.OnlyWarns()
		if got != c {
			t.Errorf("got %+v, want %+v", got, c)
		}
	}
}

// The help and the manual describe each problem in a sentence of their own, which the table cannot generate.
func TestEachWarningIsDescribed(t *testing.T) {
	const command, page = "cmd/cluster/internal/fuzzcmd/help.go", "docs/reference/fuzzing.md"
	help := readText(t, "../../"+command)
	manual := readText(t, "../../"+page)

	for _, r := range problemTable {
		name := string(r.problem)
		if r.canFailOn() && !strings.Contains(help, `"`+name+`": `) {
			t.Errorf("describe %q in the help of --fail-on, in %s", name, command)
		}
		inManual := strings.Contains(manual, "`"+name+"`") || strings.Contains(manual, "`--fail-on "+name+"`")
		if r.class != alwaysViolation && !inManual {
			t.Errorf("describe `%s` in %s", name, page)
		}
	}
}
