package repotest

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// runMake returns the output of make, which inherits no flags from the make that runs this test.
func runMake(t *testing.T, args ...string) string {
	t.Helper()
	watchRepository(t)
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("needs make")
	}

	cmd := exec.Command("make", args...)
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

func TestBareMakeListsEveryTarget(t *testing.T) {
	help := runMake(t)

	rule := regexp.MustCompile(`(?m)^([a-z][a-z0-9 -]*):($|[^=])`)
	for _, name := range []string{"Makefile", "internal/dev/long.mk", "internal/dev/campaigns.mk"} {
		text, err := os.ReadFile(name)
		rules := rule.FindAllStringSubmatch(string(text), -1)
		if err != nil || rules == nil {
			t.Fatalf("%s has %d rules: %v", name, len(rules), err)
		}
		for _, match := range rules {
			for target := range strings.FieldsSeq(match[1]) {
				if !regexp.MustCompile(`(?m)^  ` + target + ` +\w`).MatchString(help) {
					t.Errorf("%s: the target %s needs a comment that begins with ##", name, target)
				}
			}
		}
	}
}
