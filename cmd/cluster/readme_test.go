package main

import (
	"os/exec"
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
	beforeShrinking = regexp.MustCompile(`at [\d.]+m?s: after round \d+|"key\d+"|from \d+ calls`)
	shrunkString    = regexp.MustCompile(`"[a-z]"`)
)

// TestReadmeExample checks that the README's program is a part of the lease example, and fails as the README shows.
func TestReadmeExample(t *testing.T) {
	example := readmeExample.FindStringSubmatch(readText(t, "../../README.md"))
	if example == nil {
		t.Fatal("the README has no program with a failure")
	}
	program, command, failure := example[1], example[2], example[3]

	source := readText(t, "../../examples/leases/buggy/leases.go")
	for declaration := range strings.SplitSeq(program, "\n\n") {
		if start, _, _ := strings.Cut(declaration, " …"); !strings.Contains(source, start) {
			t.Errorf("the lease example lacks:\n%s", start)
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
}

// stableFailure returns a failure without the parts that differ between builds of Lockstep, and with its verdict as a
// pipe gets it. Shrunk strings are numbered in order of appearance, since two owners may swap their names.
func stableFailure(text string) string {
	text = strings.Replace(text, "leases.InvariantOneHolder\n  failed", "leases.invariant_one_holder failed", 1)
	text = beforeShrinking.ReplaceAllString(text, "")

	var seen []string
	return shrunkString.ReplaceAllStringFunc(text, func(s string) string {
		if !slices.Contains(seen, s) {
			seen = append(seen, s)
		}
		return "#" + strconv.Itoa(slices.Index(seen, s))
	})
}
