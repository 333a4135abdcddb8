package gobuild

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyTimersThatOutliveTheirCallAreRefused(t *testing.T) {
	for _, name := range []string{"uncanceled", "indirect", "adapters"} {
		expectTimers(t, filepath.Join("testdata", "timers", name))
	}
	refusal := expectTimers(t, filepath.Join("testdata", "timers"))

	for _, want := range []string{"\t//lockstep:accept timer: (*T).sweep // REASON\n", "timer: New //",
		"timer: (*T).SleepsElsewhere //", "//lockstep:every"} {
		if !strings.Contains(refusal, want) {
			t.Errorf("the refusal lacks %q:\n%s", want, refusal)
		}
	}
}

// expectTimers checks that a package's refusal names exactly the marked lines of its timers.go, and returns it.
func expectTimers(t *testing.T, dir string) (refusal string) {
	s, err := load(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	p, _, err := s.analyze()
	if err != nil {
		t.Fatal(err)
	}
	refusal = fmt.Sprint(timerRefusal(s.Code, p))

	text, err := os.ReadFile(filepath.Join(dir, "timers.go"))
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(string(text), "\n") {
		place := fmt.Sprintf("timers.go:%d: ", i+1)
		if got := strings.Contains(refusal, place); got != strings.HasSuffix(line, "// outlives") {
			t.Errorf("%srefused: %t: %s", place, got, line)
		}
		if warnings := strings.Join(s.warnings, "\n"); strings.Contains(line, "Accepted()") &&
			strings.Contains(warnings, place+"time.AfterFunc: nothing runs") {
			t.Errorf("an accepted timer has a warning:\n%s", warnings)
		}
	}
	return refusal
}
