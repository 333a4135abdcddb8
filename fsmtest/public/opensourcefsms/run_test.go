// Package opensourcefsms runs fsmtest on the state machines of public programs, and checks what it reports.
//
// testdata has the test that each owner would paste. go test -v -run TestPrograms/dapr runs one of them and prints its report.
package opensourcefsms

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const lockstepModule = "github.com/lockstep-raft/lockstep"

// program is one version of a public program.
type program struct {
	name     string   // its test is testdata/NAME_test.go
	module   string   // path@version
	folder   string   // of the package with the state machine
	files    []string // of that package, if the others take minutes to compile; nil means all
	pinned   []string // path@version of modules that must fit hashicorp/raft 1.7.3
	findings []finding
}

// finding lists texts that one failure must contain.
type finding []string

func TestPrograms(t *testing.T) {
	for _, p := range programs {
		t.Run(p.name, func(t *testing.T) { expect(t, p.prepare(t), p.findings, "-mod=mod") })
	}
}

// prepare copies the module, adds the test and Lockstep to the copy, and returns the folder of the package.
func (p program) prepare(t *testing.T) string {
	root := t.TempDir()
	var downloaded struct{ Dir string }
	must(t, json.Unmarshal(goMod(t, root, "download", "-json", p.module), &downloaded))
	must(t, os.CopyFS(root, os.DirFS(downloaded.Dir)))

	folder := filepath.Join(root, p.folder)
	sources, err := filepath.Glob(filepath.Join(folder, "*.go"))
	must(t, err)
	for _, source := range sources {
		if strings.HasSuffix(source, "_test.go") || p.files != nil && !slices.Contains(p.files, filepath.Base(source)) {
			must(t, os.Remove(source))
		}
	}
	test, err := os.ReadFile(filepath.Join("testdata", p.name+"_test.go"))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(folder, "fsm_test.go"), test, 0o644))

	checkout, err := filepath.Abs("../../..")
	must(t, err)
	goMod(t, root, "edit", "-require="+lockstepModule+"@v0.0.0", "-replace="+lockstepModule+"="+checkout)
	for _, module := range p.pinned {
		path, _, _ := strings.Cut(module, "@")
		goMod(t, root, "edit", "-replace="+path+"="+module)
	}
	return folder
}

// expect runs the tests of a folder without a network. Every finding must be reported, and no other.
func expect(t *testing.T, folder string, findings []finding, flags ...string) {
	// -trimpath lets the build cache serve another copy. With a fixed number of seeds, a busy computer finds the same.
	test := exec.Command("go", slices.Concat([]string{"test", "-v", "-count=1", "-vet=off", "-trimpath", "-gcflags=all=-N -l -dwarf=false",
		"-exec=unshare --map-root-user --net"}, flags, []string{".", "-fsmtest.seeds=12"})...)
	test.Dir = folder
	out, err := test.CombinedOutput()
	t.Logf("%s", out)
	verdict := "--- PASS: Test"
	if len(findings) > 0 {
		verdict = "--- FAIL: Test"
	}
	if !strings.Contains(string(out), verdict) || (err != nil) != (len(findings) > 0) {
		t.Fatalf("expected %d findings, but go test ended with: %v", len(findings), err)
	}
	failures := strings.Split(string(out), "to repeat it:") // the last line of each
	if failures = failures[:len(failures)-1]; len(failures) != len(findings) {
		t.Errorf("%d failures were reported, expected %d", len(failures), len(findings))
	}
	for _, f := range findings {
		if !slices.ContainsFunc(failures, f.matches) {
			t.Errorf("no failure says %q", f)
		}
	}
}

func (f finding) matches(failure string) bool {
	return !slices.ContainsFunc(f, func(text string) bool { return !strings.Contains(failure, text) })
}

func goMod(t *testing.T, folder string, args ...string) []byte {
	t.Helper()
	command := exec.Command("go", append([]string{"mod"}, args...)...)
	command.Dir, command.Stderr = folder, t.Output()
	out, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
