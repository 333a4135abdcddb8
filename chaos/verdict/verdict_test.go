package verdict

import (
	"encoding/json"
	"testing"
)

// The words and their codes are those of the manual, which gives no code for not-tried.
func TestExitCodes(t *testing.T) {
	for word, want := range map[string]int{
		"agreed": 0, "held": 0, "passed": 0, "succeeds": 0, "skipped": 0,
		"violation": 1, "disagreed": 1, "refused": 1, "breaks": 1,
		"undecided": 2, "not-tried": 2,
		"harness-error": 3, "error": 3,
	} {
		var v Verdict
		if err := json.Unmarshal([]byte(`"`+word+`"`), &v); err != nil {
			t.Error(err)
		}
		if v.ExitCode() != want || v.Generic() != OfExitCode(want) {
			t.Errorf("%s has the code %d and the generic form %s, want the code %d", word, v.ExitCode(), v.Generic(),
				want)
		}
	}
}

func TestAMissingOrUnknownVerdictIsNoPass(t *testing.T) {
	for _, v := range []Verdict{"", "fine"} {
		if v.Generic() != HarnessError {
			t.Errorf("%q counts as %s", v, v.Generic())
		}
	}
	if got := OfExitCode(130); got != HarnessError {
		t.Errorf("the exit code 130 counts as %s", got)
	}
	if err := json.Unmarshal([]byte(`"fine"`), new(Verdict)); err == nil {
		t.Error("an unknown word was parsed")
	}
}

func TestWorst(t *testing.T) {
	ascending := []Verdict{Held, Undecided, Error, Disagreed}
	for i, better := range ascending {
		for _, worse := range ascending[i:] {
			if Worst(better, worse) != worse || Worst(worse, better) != worse {
				t.Errorf("%s does not outweigh %s", worse, better)
			}
		}
	}
	if got := Worst(Passed, Skipped); got != Passed {
		t.Errorf("of two passes, got %s, want the first", got)
	}
}

// Summaries of shards store the counts in this order.
func TestCountsAreInTheOrderOfExitCodes(t *testing.T) {
	var c Counts
	for _, v := range []Verdict{Held, Agreed, Violation, Error} {
		c.Add(v)
	}
	if c != (Counts{2, 1, 0, 1}) || c.Of(Passed) != 2 || c.Total() != 4 {
		t.Errorf("got %v", c)
	}
}
