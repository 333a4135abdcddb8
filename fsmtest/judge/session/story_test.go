package session

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

func TestOperationsPrintThemselves(t *testing.T) {
	log := []protocol.Entry{{Index: 1, Term: 1, Members: []byte("{}")},
		{Index: 3, Term: 2, Data: []byte("a")}, {Index: 5, Term: 2, Data: []byte("b")}}
	st := Story{Log: log, Command: func(at int) string { return fmt.Sprintf("Apply(%s)", log[at].Data) }}
	st.Print(Open{}, Apply{Entries: log[:2]}, Restart{}, RefusableSnapshot{}, Apply{Entries: log[2:], At: 2},
		DroppedSnapshot{}, DroppedSnapshot{}, Restart{}, Restart{Restores: true},
		Open{}, FailedRead{ReturnsNil: true}, Restore{},
		Open{}, Apply{Entries: log[:2], IsSilent: true}, FailedRead{Percent: 50},
		Restore{SmallReads: true}, CaptureEnd, FinalSnapshot{})

	const want = `
0 a change of the cluster's members
0 a new leader, from index 3 in term 2
1 Apply(a)
0 a restart without a snapshot, after which raft applies the steps above again
0 Snapshot()
0 a gap from index 3 to 5
2 Apply(b)
0 Snapshot(), and Release() without Persist, 2 times
0 a restart after step 2, without Restore
0 a restart after step 2, and Restore(…)
0 Restore(…) into a new instance, from a reader that fails at once → nil
0 Restore(…) into a new instance
0 Restore(…) into an instance that has applied up to step 1, from a reader that fails after 50% → an error
0 Restore(…) from a reader that returns one byte at a time`
	var got strings.Builder
	for _, step := range st.Steps {
		fmt.Fprintf(&got, "\n%d %s", step.Number, step.Text)
	}
	if got.String() != want {
		t.Errorf("got:%s\nwant:%s", &got, want)
	}
}
