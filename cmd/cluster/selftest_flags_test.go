package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// selfTestFlags only test Lockstep itself. They were released, so they must still be accepted.
var selfTestFlags = []struct{ command, flag, value string }{
	{command: "chaos", flag: "plant", value: "missed-write"},
	{command: "chaos", flag: "planted", value: "true"},
	{command: "chaos", flag: "lie", value: "true"},
	{command: "fuzz", flag: "without", value: "guidance"},
}

func TestSelfTestFlagsAreAccepted(t *testing.T) {
	for _, f := range selfTestFlags {
		c, _, err := newRootCommand().Find([]string{f.command})
		if err == nil {
			err = c.ParseFlags([]string{"--" + f.flag + "=" + f.value})
		}
		if err != nil {
			t.Errorf("%s --%s: %v", f.command, f.flag, err)
		}
	}
}

func TestOnlyContributorsReadOfSelfTestFlags(t *testing.T) {
	const contributorsPage = "../../docs/internals/testing.md"
	forUsers := usersTexts(t)
	forContributors := readPage(t, contributorsPage)

	for _, f := range selfTestFlags {
		mention := regexp.MustCompile(`--` + f.flag + `\b`)
		for name, text := range forUsers {
			if mention.MatchString(text) {
				t.Errorf("%s names --%s", name, f.flag)
			}
		}
		if !mention.MatchString(forContributors) {
			t.Errorf("%s lacks --%s", contributorsPage, f.flag)
		}
	}
}

// usersTexts returns the help of all commands, the README and the pages of the manual outside docs/internals, by name.
func usersTexts(t *testing.T) map[string]string {
	texts := map[string]string{}
	for _, c := range visibleCommands(newRootCommand()) {
		short := helpOutput(t, append(strings.Fields(c.CommandPath())[1:], "--help")...)
		texts["the help of "+c.CommandPath()] = short + helpOf(t, c)
	}

	for _, pattern := range []string{"README.md", "docs/*.md", "docs/*/*.md"} {
		pages, err := filepath.Glob("../../" + pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("no page matches %s: %v", pattern, err)
		}
		for _, page := range pages {
			if filepath.Base(filepath.Dir(page)) != "internals" {
				texts[page] = readPage(t, page)
			}
		}
	}
	return texts
}

func readPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
