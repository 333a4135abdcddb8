package main

import (
	"strings"
	"testing"
)

// TestReadmePrograms checks that each of the README's programs is a part of one that is compiled: the package of
// cluster init, or a file of the tutorial. "…" stands for omitted code.
func TestReadmePrograms(t *testing.T) {
	oneLine := func(code string) string { return strings.Join(strings.Fields(code), " ") }
	bank := readText(t, "internal/initcmd/files/package/bank.go.txt")
	sources := oneLine(bank + readText(t, "../../docs/tutorial.md"))

	programs := 0
	for _, step := range parsePage(readText(t, "../../README.md")) {
		if step.language != "go" {
			continue
		}
		programs++

		// Lines that stand together must do so in the source too, as a directive and its method.
		for excerpt := range strings.SplitSeq(strings.ReplaceAll(step.code, "…", "\n\n"), "\n\n") {
			if !strings.Contains(sources, oneLine(excerpt)) {
				t.Errorf("no compiled program has:\n%s", excerpt)
			}
		}
	}
	if programs == 0 {
		t.Error("the README has no program")
	}
}
