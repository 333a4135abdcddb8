package main

import (
	"regexp"
	"strings"
	"testing"
)

// readmeProgram matches a link to a Go file, and the excerpt that follows it.
var readmeProgram = regexp.MustCompile("\\((examples/\\S+\\.go)\\)[^\n]*\n\n```go\n([^`]*)```")

// TestReadmePrograms checks that each of the README's programs is a part of its example. TestGuides runs them.
func TestReadmePrograms(t *testing.T) {
	readme := readText(t, "../../README.md")
	programs := readmeProgram.FindAllStringSubmatch(readme, -1)
	if want := strings.Count(readme, "```go\n"); len(programs) != want || want == 0 {
		t.Fatalf("%d of the README's %d programs follow a link to their file", len(programs), want)
	}

	for _, program := range programs {
		file, excerpt := program[1], program[2]
		source := readText(t, "../../"+file)
		for declaration := range strings.SplitSeq(excerpt, "\n\n") {
			if start, _, _ := strings.Cut(declaration, " …"); !strings.Contains(source, start) {
				t.Errorf("%s lacks:\n%s", file, start)
			}
		}
	}
}
