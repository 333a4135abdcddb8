package testcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/native/gotest"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

const (
	// testsFolder holds the native tests. It may be inside the user's module, where the underscore hides it from Go.
	testsFolder = "_tests"
	// maxNativeTests is the number of tests that one command writes. Each takes a compilation and 20 runs.
	maxNativeTests = 3
)

// NativeTests writes the native Go tests for one command's failures.
type NativeTests struct {
	// Modules are the values of --module.
	Modules []string
	// Slow announces the work, as cli.SlowStep does.
	Slow    func(step string) (done func())
	written int
}

// Add writes the test for a canister's failure below the folder out, or a temporary one if that is "". It adds the
// test to the failure's story, or the reason why there is none.
func (n *NativeTests) Add(ctx context.Context, canister string, a *runner.Account, out string) {
	dir := application.PackageDirs(n.Modules)[canister]
	if dir == "" || a.Story == nil || ctx.Err() != nil {
		return
	}

	var err error
	switch {
	case a.Obstacle != "":
		err = errors.New(a.Obstacle)
	case n.written == maxNativeTests:
		err = fmt.Errorf("a command writes only %d", maxNativeTests)
	default:
		n.written++
		done := n.Slow("building and checking a native test" + application.HostBuildNote(ctx, n.Modules))
		a.Story.Test, err = writeNativeTest(ctx, dir, a.Scenario, out)
		done()
	}
	if err != nil {
		a.Story.Notes = append(a.Story.Notes, fmt.Sprintf("There is no native test: %v.", err))
	}
}

func writeNativeTest(ctx context.Context, dir string, s gotest.Scenario, out string) (*story.Test, error) {
	test, err := gotest.WriteTest(ctx, dir, gobuild.Flags{}, s)
	if err == nil && out == "" {
		out, err = os.MkdirTemp("", "lockstep-failure-")
	}
	if err != nil {
		return nil, err
	}
	path, err := saveNativeTest(filepath.Join(out, testsFolder), test)
	if err != nil {
		return nil, err
	}

	command := "cp" + CommandLine(asOperand(path), asOperand(dir)) +
		" && go test" + CommandLine("-C", dir, "-run", "^"+test.Func+"$")
	return &story.Test{Path: path, Failed: test.Failed, Runs: test.Runs, Denied: test.Denied, NotRun: test.NotRun,
		Command: command}, nil
}

// asOperand keeps a path from being read as a flag.
func asOperand(path string) string {
	if strings.HasPrefix(path, "-") {
		return "./" + path
	}
	return path
}

// saveNativeTest writes a test into dir, and returns its path. If another test has its name there, it goes into a
// numbered folder, since the name was chosen to suit the package. A file with the same test is reused.
func saveNativeTest(dir string, test *gotest.NativeTest) (string, error) {
	for n, folder := 2, dir; ; n, folder = n+1, filepath.Join(dir, strconv.Itoa(n)) {
		if err := os.MkdirAll(folder, 0o777); err != nil {
			return "", err
		}

		path := filepath.Join(folder, test.File)
		old, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			return path, fsutil.WriteFile(path, test.Source, 0o666)
		}
		if err != nil || bytes.Equal(old, test.Source) {
			return path, err
		}
	}
}
