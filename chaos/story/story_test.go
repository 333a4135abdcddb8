package story

import (
	"strings"
	"testing"
	"time"
)

func TestLines(t *testing.T) {
	s := &Story{Summary: "Shrunk:", Notes: []string{"A note."}, Test: &Test{Path: "a_test.go", Failed: 3, Runs: 20, Command: "cp"},
		Steps: []Step{
			{Number: 1, Text: "Put(1)", Result: "ok", Log: []string{"put"}, Changes: []string{"n: 0 → 1"}, State: []string{"n = 1"}},
			{Omitted: 8},
			{Number: 10, Time: 1200 * time.Millisecond, Text: "Pop()", Result: "panic: empty", Details: []string{"at q.go:1"}},
		}}
	const want = `Shrunk:
   1  0s    Put(1) → ok
              log: put
              n: 0 → 1
            … 8 more steps
  10  1.2s  Pop() → panic: empty
              at q.go:1
A note.
debug it: a_test.go fails natively, 3 of 20 times
          cp
`
	if got := s.Text(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestOnlyAFailureWithoutADenialIsAConfirmation(t *testing.T) {
	for want, test := range map[string]Test{
		"a compiles, but did not run: no sandbox":                         {NotRun: "no sandbox"},
		"a is unconfirmed: the sandbox denied its attempt to write /b;":   {Runs: 20, Denied: "write /b"},
		"a fails natively, 3 of 20 times; in other runs the sandbox deni": {Failed: 3, Runs: 20, Denied: "write /b"},
		"a does not fail natively in 20 runs":                             {Runs: 20},
	} {
		test.Path = "a"
		if got := test.Sentence(); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTailKeepsWholeSteps(t *testing.T) {
	s := &Story{Steps: []Step{
		{Number: 1, Text: "A()"},
		{Omitted: 8},
		{Number: 10, Text: "B()", Changes: []string{"b1", "b2"}},
		{Number: 11, Text: "C()", Changes: []string{"c1"}},
	}}
	const last = "          … 10 more steps\n  11  0s  C()\n            c1\n"
	for lines, want := range map[int]string{1: last, 4: last, 7: s.Text()} {
		if got := s.Tail(lines).Text(); got != want {
			t.Errorf("in %d lines: got\n%s\nwant\n%s", lines, got, want)
		}
	}
}

func TestAProgramsTextStaysText(t *testing.T) {
	const forged = "<script>\x1b[2J\u202e\nAGREED"
	all := []string{forged}
	s := &Story{Summary: forged, Notes: all, Test: &Test{Path: forged, Command: forged},
		Steps: []Step{{Text: forged, Result: forged, Details: all, Log: all, Changes: all, State: all}}}

	page, err := s.HTML()
	if err != nil || strings.Contains(string(page), "<script") {
		t.Errorf("the page has a tag of the program's: %v\n%s", err, page)
	}
	for _, text := range []string{s.Text(), string(page)} {
		if strings.ContainsAny(text, "\x1b\u202e") || strings.Contains(text, "\nAGREED") {
			t.Errorf("not escaped: %q", text)
		}
	}
}

func TestAbridged(t *testing.T) {
	s := &Story{}
	for i := range 40 {
		s.Steps = append(s.Steps, Step{Number: i + 1, Text: "Apply()", Untimed: true, Changes: []string{"n"}})
	}
	s.Steps[4] = Step{Number: 5, Text: "Snapshot()", Untimed: true}
	s.Steps[5] = Step{Text: "Restore()", Untimed: true, Changes: []string{"lost"}}
	s.Steps[9] = Step{Omitted: 100}
	s.Steps[39].Changes = strings.Fields("a b c d e f g")
	whole := s.Text()
	within := func(n int) *Story { return s.Abridged(func(s *Story) bool { return len(s.Lines()) <= n }) }

	const want = `      … 4 more steps
   5  Snapshot()
      Restore()
        lost
      … 131 more steps
  39  Apply()
        n
  40  Apply()
        a
        b
        c
        … 4 more lines
`
	if got := within(12).Text(); got != want {
		t.Errorf("got:\n%s", got)
	}
	if got := within(0).Lines(); len(got) != 4 {
		t.Errorf("want a gap and the last step with one difference: %q", got)
	}
	if within(100).Text() != whole {
		t.Error("a story that fits has changed")
	}
}
