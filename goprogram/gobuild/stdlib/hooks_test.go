package stdlib

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// TestHooks builds testdata/app with the Go in PATH, and runs its tests.
func TestHooks(t *testing.T) {
	longtest.Require(t, "compiles the runtime")
	t.Setenv(usercache.Variable, filepath.Join(t.TempDir(), "cache"))
	toolchain, err := Prepare(goEnv(t))
	if err != nil || toolchain.Uncontrolled != "" {
		t.Fatalf("Prepare returns %v, %+v", err, toolchain)
	}

	dir := copyApp(t)
	run := func(t *testing.T, env []string, command ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Dir = dir
		cmd.Env = slices.Concat(os.Environ(), []string{"GOWORK=off"}, env)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%q: %v\n%s", command, err, out)
		}
		return string(out)
	}
	run(t, toolchain.Env, toolchain.Go, "test", "-c", "-vet=off", "-o=app.test")
	machine := []string{protocol.FolderVariable + "=" + dir, FixedSeedsVariable + "=1", "GOMAXPROCS=1",
		protocol.FixtureClockVariable + "=1700000000000000000"}

	t.Run("a machine is controlled", func(t *testing.T) {
		run(t, machine, "./app.test", "-test.timeout=2m", "-test.skip=TestUsual|TestChosenZone|TestPrintOriginals")
		run(t, machine, "./app.test", "-test.run=TestChosenZone")
	})
	t.Run("other processes are not", func(t *testing.T) {
		run(t, nil, "./app.test", "-test.run=TestUsual")
	})
	t.Run("two processes read the same", func(t *testing.T) {
		first := run(t, machine, "./app.test", "-test.run=TestPrintOriginals")
		if second := run(t, machine, "./app.test", "-test.run=TestPrintOriginals"); second != first {
			t.Errorf("one process prints\n%s\nand another\n%s", first, second)
		}
	})
	t.Run("another initialization changes no call", func(t *testing.T) {
		other := append(slices.Clone(machine), OtherInitVariable+"=1")
		run(t, other, "./app.test", "-test.timeout=2m", "-test.run=TestInitialClock|TestPools|TestStress")

		seed, calls, _ := strings.Cut(run(t, machine, "./app.test", "-test.run=TestPrintOriginals"), "\n")
		first := run(t, other, "./app.test", "-test.run=TestPrintOriginals")
		if otherSeed, otherCalls, _ := strings.Cut(first, "\n"); otherSeed == seed || otherCalls != calls {
			t.Errorf("got\n%s\nwant a seed other than %s, and\n%s", first, seed, calls)
		}
		if second := run(t, other, "./app.test", "-test.run=TestPrintOriginals"); second != first {
			t.Errorf("one process prints\n%s\nand another\n%s", first, second)
		}
	})
	t.Run("TestMain can wait for the clock on timers", func(t *testing.T) {
		run(t, append(slices.Clone(machine), "WAIT_ON_TIMERS=1"), "./app.test", "-test.run=^$")
	})
	t.Run("only test files are initialized alike", func(t *testing.T) {
		jumps, _, _ := strings.Cut(run(t, machine, "./app.test", "-test.run=TestPrintJumps"), "\n")
		values := func(env []string) []string {
			env = append(slices.Clone(env), protocol.FixtureJumpsVariable+"="+jumps,
				"GODEBUG=randautoseed=1") // the module's go line is old
			out := run(t, env, "./app.test", "-test.run=TestPrintInitialization")
			return strings.Split(strings.TrimSuffix(out, "\nPASS\n"), "\n")
		}
		usual, other := values(machine), values(append(slices.Clone(machine), OtherInitVariable+"=1"))
		for i := range usual {
			if isOfTests := i == 0; (usual[i] == other[i]) != isOfTests {
				t.Errorf("in line %d, one process prints\n%s\nand another\n%s", i+1, usual[i], other[i])
			}
		}
	})

	// The second half of a build ID is a hash of the compiled package. Go rebuilds its importers if that changes.
	t.Run("other packages compile to the same bytes", func(t *testing.T) {
		list := []string{"go", "list", "-deps", "-export", "-f={{.ImportPath}} {{.BuildID}}",
			"testing", "crypto/rand", "hash/maphash", "encoding/json"}
		usual := run(t, nil, list...)
		list[0] = toolchain.Go
		for line := range strings.Lines(run(t, toolchain.Env, list...)) {
			pkg, id, _ := strings.Cut(line, " ")
			_, contents, _ := strings.Cut(id, "/")
			if !strings.Contains(usual, contents) && !slices.Contains(editedPackages, pkg) {
				t.Errorf("the edits change package %s", pkg)
			}
		}
	})
}

// goEnv describes the Go in PATH, or skips the test if the edits are not for it.
func goEnv(t *testing.T) (goroot, version string) {
	t.Helper()
	out, err := exec.Command("go", "env", "GOROOT", "GOVERSION").Output()
	must(t, err)
	values := strings.Split(string(out), "\n")
	if err := checkVersion(values[1]); err != nil {
		t.Skipf("go is %s, and %v", values[1], err)
	}
	return values[0], values[1]
}

// copyApp copies testdata, adds the packages that a user's binary gets, and returns the folder of the module app.
func copyApp(t *testing.T) string {
	root, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err, os.CopyFS(root, os.DirFS("testdata")))

	const own, copies = "github.com/lockstep-raft/lockstep/", "example.com/app/_lockstep/"
	imports := strings.NewReplacer(own+"fsmtest/judge/machine/", copies, own+"goprogram/", copies)
	for _, from := range []string{"../../../fsmtest/judge/machine/sources", "../../../fsmtest/judge/machine/protocol", "../../library"} {
		to := filepath.Join(root, "app", "_lockstep", filepath.Base(from))
		names, err := filepath.Glob(from + "/*.go")
		must(t, err, os.MkdirAll(to, 0o777))
		for _, name := range names {
			text, err := os.ReadFile(name)
			copied := imports.Replace(string(text))
			must(t, err, os.WriteFile(filepath.Join(to, filepath.Base(name)), []byte(copied), 0o666))
		}
	}
	return filepath.Join(root, "app")
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
