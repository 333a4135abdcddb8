package drillcmd

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// execute runs `cluster drill` with the words of line, and returns its output.
func execute(line string) (string, error) {
	var out strings.Builder
	c := NewDrillCommand()
	c.SilenceErrors = true
	c.SilenceUsage = true
	c.SetOut(&out)
	c.SetArgs(strings.Fields(line))
	err := c.Execute()
	return out.String(), err
}

// exitCode returns the code with which err ends the command, or -1 if it has none.
func exitCode(err error) int {
	if err == nil {
		return cli.ExitOK
	}
	if exit, ok := errors.AsType[*cli.ExitError](err); ok {
		return exit.Code
	}
	return -1
}

func TestUsageErrorsStartNoDrill(t *testing.T) {
	for line, wants := range map[string][]string{
		"--seed 1":                {"no drill is named"},
		"wipe nonsense":           {`there is no drill "nonsense"`},
		"wipe --all":              {"go without names"},
		"wipe restore":            {"the restore drill runs alone"},
		"wipe --count 2":          {"--count is for --quick"},
		"wipe --call get":         {"these flags are for --data or --module: --call"},
		"--list --seed 1":         {"--list goes without --seed"},
		"--quick --verbose":       {"--quick goes without --verbose"},
		"wipe --nodes 2 --size 0": {"--nodes 2", "--size 0"},
	} {
		out, err := execute(line)
		if out != "" || exitCode(err) != cli.ExitFault {
			t.Errorf("%s: printed %q, and ended with %v", line, out, err)
			continue
		}
		for _, want := range wants {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %q lacks %q", line, err, want)
			}
		}
	}
}

func TestListHasEveryDrill(t *testing.T) {
	out, err := execute("--list --json")
	if err != nil {
		t.Fatal(err)
	}

	lines := json.NewDecoder(strings.NewReader(out))
	for _, want := range drill.Drills() {
		var got struct{ Name, Purpose string }
		if err := lines.Decode(&got); err != nil || got.Name != want.Name || got.Purpose != want.Purpose {
			t.Errorf("for %s, got %+v: %v", want.Name, got, err)
		}
	}
}

// A report that cannot be written fails a pass, but does not hide a violation.
func TestExitCodes(t *testing.T) {
	unwritten := errors.New("disk full")
	for _, test := range []struct {
		verdict verdict.Verdict
		report  error
		want    int
	}{
		{verdict: verdict.Passed, want: cli.ExitOK},
		{verdict: verdict.Undecided, want: cli.ExitUndecided},
		{verdict: verdict.Error, want: cli.ExitFault},
		{verdict: verdict.Passed, report: unwritten, want: cli.ExitFault},
		{verdict: verdict.Violation, report: unwritten, want: cli.ExitBad},
	} {
		if got := exitCode(drillExit(test.verdict, test.report)); got != test.want {
			t.Errorf("%s with the error %v exits with %d, want %d", test.verdict, test.report, got, test.want)
		}
	}
}
