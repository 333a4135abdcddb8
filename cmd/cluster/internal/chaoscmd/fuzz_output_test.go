package chaoscmd

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
)

func TestFuzzTextCountsOmittedWarnings(t *testing.T) {
	failures := func(n int) []*runner.Failure { return slices.Repeat([]*runner.Failure{{}}, n) }
	for want, r := range map[string]*runner.Result{
		"the report has 1 more warning\n": {Warnings: failures(shownWarnings + 1)},
		"the report has 2 warnings\n":     {Warnings: failures(2), Violations: failures(1)},
	} {
		if got := fuzzText(io.Discard, r, ""); !strings.Contains(got, want) {
			t.Errorf("the text lacks %q:\n%s", want, got)
		}
	}
}
