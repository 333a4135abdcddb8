package twin

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

func TestOnlyAMethodThatReadsIsAdvisedToBeAQuery(t *testing.T) {
	for method, want := range map[string]bool{"keys": true, "pop": false, "first": false} {
		c := mixedChecker(t, "")
		v, err := c.replay(traceOf(t, c, "fill (2); "+method).Steps(), sequence.ProblemNondeterminism)
		must(t, err)
		if text := textOf(v); v == nil || strings.Contains(text, "//lockstep:query") != want {
			t.Errorf("%s: want the advice to be %v in:\n%s", method, want, text)
		}
	}
}

func TestLocalFieldBehindAReplyIsShown(t *testing.T) {
	c := mixedChecker(t, "")
	v, err := c.replay(traceOf(t, c, "fill (1); mark_all; members").Steps(), sequence.ProblemSnapshots)
	must(t, err)
	wantAll(t, textOf(v), "changes the reply of Members",
		`members[0]: "a" in the original, absent after Restore (local)`, "//lockstep:ignore")
}
