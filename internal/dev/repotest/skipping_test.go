package repotest

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// TestJobIsSkippedOnlyAfterTheSameInputsPassed runs .ci/unless-passed in a small module, whose test counts its runs.
func TestJobIsSkippedOnlyAfterTheSameInputsPassed(t *testing.T) {
	longtest.Require(t, "links a test binary several times")
	files := map[string]string{
		"go.mod": "module m\ngo 1.24\n", "Makefile": "", "README.md": "", "job/testdata/input": "",
		"lib/lib.go": "package lib\nvar Name = \"a\"\n",
		"job/job_test.go": `package job
			import ("os"; "testing"; "m/lib")
			func TestJob(t *testing.T) {
				os.WriteFile("../ran", []byte(lib.Name), 0o666)
				if _, err := os.Stat("../fails"); err == nil { t.Fail() }
			}`,
	}
	for _, name := range []string{".ci/gotest", ".ci/unless-passed"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(text)
	}
	dir, binaries := testfiles.Write(t, files), t.TempDir()

	for _, step := range []struct {
		change, flags string
		runs, fails   bool
	}{
		{change: ":", runs: true},
		{change: "echo more >>README.md"},
		{change: "SKIP_PASSED=", runs: true},
		{change: "echo more >>job/testdata/input", runs: true},
		{change: "echo more >>Makefile", runs: true},
		{change: "sed -i 's/\"a\"/\"b\"/' lib/lib.go", runs: true},
		{change: "export LOCKSTEP_SEED=7", runs: true},
		{change: ":", flags: "-short", runs: true},
		{change: ":"},
		{change: "SKIP_PASSED=; touch fails", runs: true, fails: true},
		{change: ":", runs: true, fails: true},
	} {
		script := "rm -f ran; export SKIP_PASSED=1 FIXTURES='Makefile .ci'; " + step.change +
			`; bash .ci/unless-passed "$0" job -vet=off -count=1 ` + step.flags + " ./job"
		run := exec.Command("sh", "-c", script, binaries)
		run.Dir = dir
		out, err := run.CombinedOutput()

		_, missing := os.Stat(filepath.Join(dir, "ran"))
		ran, named := missing == nil, strings.Contains(string(out), "skipped job: ")
		if ran != step.runs || named == step.runs || (err != nil) != step.fails {
			t.Fatalf("%+v: the test ran: %v, error %v:\n%s", step, ran, err, out)
		}
	}
}

// skippableDirs returns the directories whose tests make check may skip.
func skippableDirs(makefile string) []string {
	dirs := []string{"fsmtest", "internal/fsmjudge/image/storetest"}
	joined := strings.ReplaceAll(makefile, "\\\n", " ")
	for _, line := range regexp.MustCompile(`(?m)^(HOST_TESTS :=|RACE :=|\t@\$\(RACE_TEST\)).*`).FindAllString(joined, -1) {
		for _, match := range regexp.MustCompile(` \./(\w+(?:/\w+)*)`).FindAllStringSubmatch(line, -1) {
			dirs = append(dirs, match[1])
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// TestSkippableJobsReadOnlyTheirFixtures: a job that read another file would be skipped after that file has changed.
// The test sees paths that are written as literals, and ignores those that name nothing or the root.
func TestSkippableJobsReadOnlyTheirFixtures(t *testing.T) {
	watchRepository(t)
	makefile, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}
	fixtures := strings.Fields(regexp.MustCompile(`(?m)^FIXTURES :=(.*)`).FindStringSubmatch(string(makefile))[1])

	outward := regexp.MustCompile(`"(\.\./[\w./-]*)|Join\("(\.\.(?:", "[\w.-]+)*)"`)
	found := 0
	visit := func(file string, _ fs.DirEntry, err error) error {
		if file == "fsmtest/public" { // modules of their own, for campaigns
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(file, "_test.go") {
			return err
		}
		text, err := os.ReadFile(file)
		for _, match := range outward.FindAllStringSubmatch(string(text), -1) {
			path := filepath.Join(filepath.Dir(file), match[1]+strings.ReplaceAll(match[2], `", "`, "/"))
			if _, err := os.Stat(path); err != nil || path == "." || strings.HasPrefix(path, "..") {
				continue
			}

			found++
			contains := func(dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }
			if !contains(filepath.Dir(file)) && !slices.ContainsFunc(fixtures, contains) {
				t.Errorf("%s reads %s: add that to FIXTURES in the Makefile", file, path)
			}
		}
		return err
	}
	for _, dir := range skippableDirs(string(makefile)) {
		if err := filepath.WalkDir(dir, visit); err != nil {
			t.Fatal(err)
		}
	}
	if found == 0 {
		t.Error("no path is recognized")
	}
}
