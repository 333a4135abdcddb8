package fuzzcmd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

// pipedCommand returns a command whose standard error is no terminal.
func pipedCommand(t *testing.T) (*cobra.Command, *strings.Builder) {
	c, stderr := new(cobra.Command), new(strings.Builder)
	c.SetContext(t.Context())
	c.SetErr(stderr)
	return c, stderr
}

func TestAPipeGetsEachSlowPhaseOfASearch(t *testing.T) {
	const searching = "searching with seed 0 and 0 jobs\n"
	for took, want := range map[time.Duration]string{
		time.Millisecond: searching,
		time.Minute: "compiling the WebAssembly to machine code …\n" + searching +
			"building and recording the unit tests (cold) …\n" +
			"shrinking the examples of warnings …\n" +
			"shrinking 9 steps …\n" +
			"compiling without coverage, and confirming the failure …\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			c, stderr := pipedCommand(t)
			out := newFuzzOutput(c, &fuzzOptions{}, &Config{})
			out.phases.BuildNote = func() string { return " (cold)" }
			for _, name := range []string{"compiling", "searching", "recording the unit tests", "",
				"shrinking the examples of warnings", "shrinking the examples of warnings", "shrinking 9 steps",
				"confirming without probes"} {
				out.beginPhase(name)
				time.Sleep(took)
			}
			out.phases.End()

			time.Sleep(time.Minute)
			if stderr.String() != want {
				t.Errorf("phases of %v printed:\n%swant:\n%s", took, stderr, want)
			}
		})
	}
}

func TestANativeTestIsASlowStep(t *testing.T) {
	t.Setenv("GOCACHE", t.TempDir())
	var steps []string
	tests := testcmd.NativeTests{Modules: []string{"bank=" + t.TempDir()}, Slow: func(step string) func() {
		return func() { steps = append(steps, step) }
	}}

	// The folder has no package, so nothing is compiled.
	tests.Add(t.Context(), "bank", &runner.Account{Story: &story.Story{}}, "")
	if len(steps) != 1 || !strings.Contains(steps[0], "native test (slow the first time") {
		t.Errorf("the steps that have ended are %q", steps)
	}
}
