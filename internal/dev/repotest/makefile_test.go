package repotest

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

func TestBareMakeListsEveryTarget(t *testing.T) {
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("needs make")
	}
	bare := exec.Command("make")
	bare.Env = append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=")
	help, err := bare.Output()
	if err != nil {
		t.Fatal(err)
	}

	rule := regexp.MustCompile(`(?m)^([a-z][a-z0-9 -]*):($|[^=])`)
	for _, name := range []string{"Makefile", "internal/dev/campaigns.mk"} {
		text, err := os.ReadFile(name)
		rules := rule.FindAllStringSubmatch(string(text), -1)
		if err != nil || rules == nil {
			t.Fatalf("%s has %d rules: %v", name, len(rules), err)
		}
		for _, match := range rules {
			for target := range strings.FieldsSeq(match[1]) {
				if !regexp.MustCompile(`(?m)^  ` + target + ` +\w`).Match(help) {
					t.Errorf("%s: the target %s needs a comment that begins with ##", name, target)
				}
			}
		}
	}
}
