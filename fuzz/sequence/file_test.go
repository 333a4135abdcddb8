package sequence

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	check(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func TestFilesAreTheVisibleTextFiles(t *testing.T) {
	dir := t.TempDir()
	second, first := writeFile(t, dir, "b.txt", ""), writeFile(t, dir, "a.txt", "")
	writeFile(t, dir, "._a.txt", "")
	writeFile(t, dir, "a.txt~", "")
	check(t, os.Mkdir(filepath.Join(dir, "old.txt"), 0o755))

	if got, err := Files(dir); err != nil || !slices.Equal(got, []string{first, second}) {
		t.Errorf("got %q, %v; want a.txt and b.txt", got, err)
	}
}

func TestReadFileRefusesALargeFile(t *testing.T) {
	c := testCodec(t)
	path := writeFile(t, t.TempDir(), "bug.txt", formatted[0])
	if s, err := c.ReadFile(path); err != nil || s.Name != path {
		t.Fatalf("got %v, %v", s, err)
	}

	check(t, os.Truncate(path, MaxFileBytes+1))
	if _, err := c.ReadFile(path); err == nil || !strings.Contains(err.Error(), "and a sequence at most") {
		t.Errorf("got %v, want the limit", err)
	}
}

// HasJSONCall and FailsOnSnapshots run before there is a Codec, and must agree with what Parse reads later.
func TestScansAgreeWithParse(t *testing.T) {
	c := testCodec(t)
	for _, line := range []string{
		"user1 calls app.put hex 5b315d",
		"user1 calls app.put hex5B315D",
		"user1 calls app.put hex 005b",
		"# user1 calls app.put hex 5b315d",
		`user1 calls app.put with "order#1" from 1 at 0 hex 5b315d`,
		"option fail-on snapshots",
		"option fail-on traps,snapshots,fuel",
		"option fail-on all",
		"# option fail-on snapshots",
		"Option Fail-On Snapshots",
	} {
		for name, file := range savedAs("lockstep-fuzz 3\n1 rest\n" + line + "\n") {
			dir := t.TempDir()
			path := writeFile(t, dir, "bug.txt", file)
			s, err := c.ReadFile(path)
			check(t, err)

			inJSON := strings.HasPrefix(string(s.Steps[len(s.Steps)-1].Arg), "[")
			if HasJSONCall(path) != inJSON || HasJSONCall(dir) != inJSON {
				t.Errorf("%s (%s): want HasJSONCall to be %t", line, name, inJSON)
			}
			if want := s.FailOn.Has(ProblemSnapshots); FailsOnSnapshots(path) != want || FailsOnSnapshots(dir) != want {
				t.Errorf("%s (%s): want FailsOnSnapshots to be %t", line, name, want)
			}
		}
	}
}
