package twin

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

var (
	// guestOnly matches the build constraint, and the declarations of the system calls and of the runtime's run queue.
	guestOnly = regexp.MustCompile(`(?m)^//go:(build wasip1|(wasmimport|linkname runqput) .*\nfunc .*)$`)
	// original matches the functions whose calls the builder redirects to the standard library.
	original = regexp.MustCompile(`(?m)^func original`)
)

// TestGuestCode runs the tests in testdata. Most of this package builds only for wasip1, but needs little of it. So an
// overlay compiles it for the host, with the fakes in testdata in the place of system calls and original functions.
//
// The redirection itself, and the hooks within a real scheduler, select and clock, need a module. The tests of
// goprogram/gobuild and fuzz/twin cover those.
func TestGuestCode(t *testing.T) {
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}

	// The empty name removes this file, so the inner test does not start another.
	replace := map[string]string{filepath.Join(dir, "guest_test.go"): ""}
	temp := t.TempDir()
	sources, _ := filepath.Glob("*.go") // the patterns are valid
	tests, _ := filepath.Glob("testdata/*_test.go")
	for _, name := range append(sources, tests...) {
		// Reading each file also tells go test's cache that the result depends on it.
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if base := filepath.Base(name); base != "guest_test.go" {
			replace[filepath.Join(dir, base)] = writeFile(t, filepath.Join(temp, base), forHost(text))
		}
	}

	overlay, _ := json.Marshal(map[string]any{"Replace": replace}) // strings always marshal

	// The package and its fakes link to functions of the runtime.
	out, err := exec.CommandContext(t.Context(), "go", "test", "-v", "-vet=off", "-ldflags=-s -w -checklinkname=0",
		"-overlay", writeFile(t, filepath.Join(temp, "overlay.json"), overlay), ".").CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("--- PASS: TestHooksDoNothingWithoutTheVariable")) {
		t.Fatalf("the tests in testdata failed or did not run: %v\n%s", err, out)
	}
	t.Logf("%s", out)
}

// forHost returns a source file without what the fakes replace. All other lines keep their numbers.
func forHost(text []byte) []byte {
	text = guestOnly.ReplaceAllFunc(text, func(lines []byte) []byte {
		return bytes.Repeat([]byte("\n"), bytes.Count(lines, []byte("\n")))
	})
	if bytes.Contains(text, []byte("notRedirected")) {
		return original.ReplaceAll(text, []byte("func replaced"))
	}
	return text
}

func writeFile(t *testing.T, path string, data []byte) string {
	t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
