package gotrap

import (
	"slices"
	"strings"
	"testing"
)

func TestEventLeavesTheProgramsOwnLines(t *testing.T) {
	const (
		stack = "goroutine 7 [running]:\na.org/q.Pop()\n\ta.org/q/q.go:17 +0x8"
		older = "panic: recovered\ngoroutine 1 [running]:\na.org/q.Push()\n\ta.org/q/q.go:9 +0x8"
		trap  = "trapped in canister_update_pop: unreachable; standard error: panic: length 3\n\n" + stack +
			"\nat runtime.fatalpanic"
	)
	for name, c := range map[string]struct{ log, kept string }{
		"an older stack": {log: older + "\n…panic: length 3\n" + stack, kept: older + "\n…panic: length 3"},
		"similar lines":  {log: "panic: length 3\n3\n\n" + stack + "\nGet(k)", kept: "3\nGet(k)"},
	} {
		lines := strings.Split(c.log, "\n")
		text, replaced := Packages{"a.org/q"}.Event(trap, lines)
		for _, i := range slices.Backward(replaced) {
			lines = slices.Delete(lines, i, i+1)
		}

		if !strings.HasSuffix(text, "length 3\nat q.go:17 in q.Pop") || strings.Join(lines, "\n") != c.kept {
			t.Errorf("%s: got the event %q beside %q", name, text, lines)
		}
	}
}

func TestStackOfALabeledGoroutine(t *testing.T) {
	log, frames := Packages{"a.org/q"}.SplitLog([]string{
		"own\npanic: empty\n\ngoroutine 7 [running] {job: \"a [b]\"}:\na.org/q.Pop()\n\ta.org/q/q.go:17 +0x8",
		"trapped in canister_update_pop: unreachable",
	})
	if !slices.Equal(log, []string{"own"}) || !slices.Equal(frames, []string{"at q.go:17 in q.Pop"}) {
		t.Errorf("got the log %q and the frames %q", log, frames)
	}
}
