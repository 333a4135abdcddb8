package main

import (
	"strings"
	"testing"
)

// TestReadmePrograms checks that each of the README's programs is a part of one that is compiled: the package of
// cluster init, or a file of the tutorial. "…" stands for omitted code.
func TestReadmePrograms(t *testing.T) {
	sources := readText(t, "internal/initcmd/files/package/bank.go.txt") + readText(t, "../../docs/tutorial.md")

	programs := 0
	for _, step := range parsePage(readText(t, "../../README.md")) {
		if step.language != "go" {
			continue
		}
		programs++
		for line := range strings.Lines(step.code) {
			if start, _, _ := strings.Cut(line, "…"); !strings.Contains(sources, strings.TrimSpace(start)) {
				t.Errorf("no compiled program has: %s", line)
			}
		}
	}
	if programs == 0 {
		t.Error("the README has no program")
	}
}
