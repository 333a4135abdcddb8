package clustertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// The tagged file does not compile, so the build ends early and shows that it has read the file.
func TestProgramIsBuiltWithTheFlagsOfTheTest(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"go.mod": "module app\ngo 1.24\n", "a.go": "package a",
		"fast.go": "//go:build fast\npackage a\nconst _ = missing"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	before := buildFlags
	t.Cleanup(func() { buildFlags = before })
	buildFlags = func() (gobuild.Flags, []string) { return gobuild.Flags{Args: []string{"-tags=fast"}}, nil }

	_, err := readModule(t, dir)
	mustMatch(t, err, "fast.go:3.*undefined: missing")
	if command := (&tester{t: t}).command(); !strings.HasSuffix(command, " '-tags=fast'") {
		t.Errorf("the command that repeats the test is %s", command)
	}
}

func TestTimerThatNeverFiresIsRefused(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	dir := testfiles.Write(t, map[string]string{"go.mod": "module app\ngo 1.27\n", "a.go": `package a
import "time"
type Lock struct{ held bool }
func New() *Lock { return new(Lock) }
func (l *Lock) Take() { l.held = true; time.AfterFunc(time.Minute, func() { l.held = false }) }`})

	for _, upgrades := range [][]string{nil, {dir}, {counterPath}} {
		_, err := loadPrograms(t, []Program{{Path: dir, Name: "lock", Upgrades: upgrades}})
		mustMatch(t, err, "//lockstep:accept timer")
	}

	// The upgrade of an old release may be its fix.
	if _, err := loadPrograms(t, []Program{{Path: dir, Name: "lock", Upgrades: []string{storePath}}}); err != nil {
		t.Error(err)
	}
}
