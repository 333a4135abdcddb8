package fsmcheck_test

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
)

// The old version has no block for the alarm, and the next entry clears it.
func TestWalksFindAChangeThatIsErased(t *testing.T) {
	old, _ := safeRun(t, "counts")
	newer, o := safeRun(t, "counts alarms")
	old.Fingerprints = strings.Fields("0 1 2 3 4 5 6 7 wrong unreachable")
	newer.Fingerprints = strings.Fields("0 1 2 3 4 5 6 7 changed changed")
	o.Steps = 400

	u := &fsmcheck.Upgrade{Old: old, OldLogs: []fsmlog.Log{logOf("add a")}}
	result, err := u.Search(t.Context(), newer, nil, o)
	word, text := textOf(check(t, result, err))
	if word != "held" || !strings.Contains(text, "unusual entry: Data.Alarm") {
		t.Errorf("got %s, want a warning about Data.Alarm after generated entries:\n%s", word, text)
	}
	if !strings.Contains(text, "no old log reached") {
		t.Errorf("no note has the changed block that no entry reaches:\n%s", text)
	}
}
