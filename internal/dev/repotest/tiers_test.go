package repotest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// go test passes if -run matches nothing, so a renamed script would leave the gate unnoticed.
func TestGateNamesScriptsThatExist(t *testing.T) {
	commands := runMake(t, "--dry-run", "smoke", "smoke-contained")
	lists := regexp.MustCompile(`-run=\^Test\((.*)\)\$/\^\((.*)\)\$`).FindAllStringSubmatch(commands, -1)
	if len(lists) != 2 {
		t.Fatalf("want two lists of scripts in:\n%s", commands)
	}

	words := wordsInGoFiles(t, []string{"cmd/cluster"})
	for _, list := range lists {
		for test := range strings.SplitSeq(list[1], "|") {
			if !words["Test"+test] {
				t.Errorf("cmd/cluster has no Test%s", test)
			}
		}
		for name := range strings.SplitSeq(list[2], "|") {
			places := []string{"cmd/cluster/testdata/script/" + name + ".txtar",
				"cmd/cluster/testdata/gopackage/" + name + ".txtar", "testdata/released/" + name + "/expect"}
			exists := func(path string) bool { _, err := os.Stat(path); return err == nil }
			if !slices.ContainsFunc(places, exists) {
				t.Errorf("the gate names %q, which is neither a script nor a stored release", name)
			}
		}
	}
}

func TestGateOpensTheNewestRelease(t *testing.T) {
	changelog, err := os.ReadFile("CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	heading := regexp.MustCompile(`(?m)^## \d.*`).Find(changelog)
	commit := string(regexp.MustCompile(`[0-9a-f]{7,}`).Find(heading))

	if commit == "" || !strings.Contains(runMake(t, "--dry-run", "smoke"), commit) {
		t.Errorf("make smoke does not open the data of %q", heading)
	}
}

// Without the variable, a campaign would skip its tests and pass.
func TestMakeAsksForTheLongTests(t *testing.T) {
	t.Setenv("LOCKSTEP_LONG", "")
	if got := runMake(t, "--eval=probe: ; @echo $$LOCKSTEP_LONG", "probe"); got != "1\n" {
		t.Errorf("a target has LOCKSTEP_LONG=%q", got)
	}
}
