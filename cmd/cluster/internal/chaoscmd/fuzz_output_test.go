package chaoscmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fuzzer"
)

func TestFuzzTextCountsOmittedWarnings(t *testing.T) {
	failures := func(n int) []*fuzzer.Failure { return slices.Repeat([]*fuzzer.Failure{{}}, n) }
	for want, r := range map[string]*fuzzer.Result{
		"the report has 1 more warning\n": {Warnings: failures(shownWarnings + 1)},
		"the report has 2 warnings\n":     {Warnings: failures(2), Violations: failures(1)},
	} {
		if got := fuzzText(r, ""); !strings.Contains(got, want) {
			t.Errorf("the text lacks %q:\n%s", want, got)
		}
	}
}
