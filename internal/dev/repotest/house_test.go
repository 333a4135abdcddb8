package repotest

import (
	"bufio"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// modulePath begins every import of this module.
const modulePath = "github.com/lockstep-raft/lockstep/"

const maxFileLines = 500

// tracked are the files that git tracks, or nil outside a checkout. Untracked files are not checked.
func tracked(t *testing.T) map[string]bool {
	t.Helper()
	watchRepository(t)
	if _, err := os.Stat(".git"); err != nil {
		return nil
	}
	out, err := exec.Command("git", "ls-files", "-z").Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	files := map[string]bool{}
	for name := range strings.SplitSeq(string(out), "\x00") {
		files[name] = true
	}
	return files
}

// goFiles lists the module's Go files that git tracks, by slash path from the root. Nested modules and guest
// programs are not part of it.
func goFiles(t *testing.T) []string {
	t.Helper()
	known := tracked(t)
	var files []string
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name = filepath.ToSlash(name)
		if entry.IsDir() {
			_, nested := os.Stat(filepath.Join(name, "go.mod"))
			if name != "." && (nested == nil || strings.HasPrefix(path.Base(name), ".") ||
				name != "testdata" && strings.Contains("/"+name+"/", "/testdata/")) {
				return fs.SkipDir
			}
			return nil
		}
		if strings.HasSuffix(name, ".go") && (known == nil || known[name]) {
			files = append(files, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func isTest(name string) bool { return strings.HasSuffix(name, "_test.go") }

func imports(t *testing.T, name string) []string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, spec := range file.Imports {
		p, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, p)
	}
	return out
}

func TestCgoAndUnsafeStayInTheirFiles(t *testing.T) {
	for _, name := range goFiles(t) {
		folder, _, _ := strings.Cut(name, "/")
		home := folder == "memstore" || folder == "canister"
		// These look into users' state and runtime.
		walk := isInAny(name, []string{"goprogram/guest", "fsmtest/judge/image", "fsmtest/judge/machine/sources"})
		kernel := isInAny(name, []string{"chaos/exact"}) || strings.HasPrefix(name, "internal/host/sandbox/") // make raw system calls
		base := strings.TrimSuffix(strings.TrimSuffix(name, ".go"), "_test")
		for _, imported := range imports(t, name) {
			if imported == "C" && !(home && strings.HasSuffix(base, "_cgo")) {
				t.Errorf("%s uses cgo: only memstore/*_cgo.go and canister/*_cgo.go may", name)
			}
			if imported == "unsafe" && !(home && strings.HasSuffix(base, "_cgo") || (home || walk || kernel) && strings.HasSuffix(base, "_unsafe")) {
				t.Errorf("%s imports unsafe: only memstore, canister, exact, sandbox, image, sources and guest may, in *_unsafe.go, and in *_cgo.go", name)
			}
		}
	}
}

// withoutDocFile are the folders whose packages have their comment in another file, or need none.
var withoutDocFile = []string{"cmd", "examples", "testdata", "chaos/internal/synth",
	"chaos/internal/child", "chaos/internal/exactrun", "chaos/internal/sender",
	"chaos/bench/packagebench/store", "pagetrie/bench", "pagetrie/internal"}

func TestEveryPackageHasADocFile(t *testing.T) {
	seen := map[string]bool{}
	for _, name := range slices.DeleteFunc(goFiles(t), isTest) {
		folder := path.Dir(name)
		if seen[folder] || isInAny(folder, withoutDocFile) {
			continue
		}
		seen[folder] = true
		if _, err := os.Stat(filepath.Join(folder, "doc.go")); err != nil {
			t.Errorf("%s has no doc.go: purpose, picture, invariants, sources", folder)
		}
	}
}

func TestFilesAreShort(t *testing.T) {
	for _, name := range goFiles(t) {
		file, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		lines := 0
		for scanner := bufio.NewScanner(file); scanner.Scan(); {
			lines++
		}
		_ = file.Close()
		if lines > maxFileLines && !isTest(name) {
			t.Errorf("%s has %d lines, over %d: split it", name, lines, maxFileLines)
		}
	}
}

func TestPackagesAreNamedAfterWhatTheyAre(t *testing.T) {
	banned := []string{"util", "utils", "common", "types", "helpers", "misc", "base"}
	for _, name := range goFiles(t) {
		if folder := path.Base(path.Dir(name)); slices.Contains(banned, folder) {
			t.Errorf("%s: a package named %q says nothing", name, folder)
		}
	}
}

func TestNothingIsLeftUnfinished(t *testing.T) {
	for _, name := range goFiles(t) {
		if path.Base(name) == "house_test.go" {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, marker := range []string{"TODO", "FIXME", "XXX", "not implemented"} {
			if strings.Contains(string(text), marker) {
				t.Errorf("%s contains %q", name, marker)
			}
		}
	}
}
