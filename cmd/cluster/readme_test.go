package main

import (
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
)

var (
	// readmeExample matches the README's program, the command that tests it, and the failure that the command prints.
	readmeExample = regexp.MustCompile("(?s)\n```go\n(.*?)```\n.*?\n```console\n\\$ go run ./cmd/([^\n]*)\n(.*?)```\n")

	// beforeShrinking matches the time, the round, the keys and the number of calls of the run itself.
	beforeShrinking = regexp.MustCompile(`at [\d.]+m?s: after round \d+|"key\d+"|from \d+ calls|from \d+\)`)
	lostCent        = regexp.MustCompile(`\["[a-z]"\]: (0 on one replica, 1|1 on one replica, 0) on another`)
	shrunkString    = regexp.MustCompile(`"[a-z]"`)
)

// TestReadmeExamples checks that each of the README's programs is a part of its example, and fails as the README shows.
func TestReadmeExamples(t *testing.T) {
	sources := []string{"fees/fees.go", "leases/buggy/leases.go"}
	examples := readmeExample.FindAllStringSubmatch(readText(t, "../../README.md"), -1)
	if len(examples) != len(sources) {
		t.Fatalf("the README has %d programs with a failure, want %d", len(examples), len(sources))
	}

	for i, example := range examples {
		t.Run(path.Base(sources[i]), func(t *testing.T) {
			program, command, failure := example[1], example[2], example[3]
			source := readText(t, "../../examples/"+sources[i])
			for declaration := range strings.SplitSeq(program, "\n\n") {
				if start, _, _ := strings.Cut(declaration, " …"); !strings.Contains(source, start) {
					t.Errorf("the example lacks:\n%s", start)
				}
			}

			if testing.Short() {
				t.Skip("compiles a Go module")
			}
			shell := exec.Command("sh", "-c", command+` --out "$0" --module-cache "$1"`, t.TempDir(), testcache.Modules())
			shell.Dir = "../.."
			out, err := shell.CombinedOutput()
			if shell.ProcessState.ExitCode() != 1 || !strings.Contains(stableFailure(string(out)), stableFailure(failure)) {
				t.Errorf("%s ended with %v:\n%s\nThe README shows:\n%s", command, err, out, failure)
			}
		})
	}
}

// stableFailure returns a failure without the parts that differ between builds of Lockstep, and with its verdict as a
// pipe gets it. Shrunk strings are numbered in order of appearance, since two owners may swap their names.
func stableFailure(text string) string {
	text = strings.Replace(text, "leases.InvariantOneHolder\n  failed", "leases.invariant_one_holder failed", 1)
	text = strings.Replace(text, "would\n  diverge", "would diverge", 1)
	text = beforeShrinking.ReplaceAllString(text, "")
	text = lostCent.ReplaceAllString(text, " differs by a cent") // either replica may pay either worker

	var seen []string
	return shrunkString.ReplaceAllStringFunc(text, func(s string) string {
		if !slices.Contains(seen, s) {
			seen = append(seen, s)
		}
		return "#" + strconv.Itoa(slices.Index(seen, s))
	})
}
