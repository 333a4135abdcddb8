package drill

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

// One successful update must not hide a method that never works, or a program that has stopped working.
func TestCallWarnings(t *testing.T) {
	c, err := newCalls(nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	send := func(method string, status fsm.Status, want ...string) {
		t.Helper()
		c.count(&workload.Message{Canister: "app", Method: method}, &node.Response{Status: status}, nil)
		if got := wording.Strings(c.warnings()); !slices.Equal(got, want) {
			t.Errorf("after %s was %s: %q, want %q", method, status, got, want)
		}
	}
	const never = "app.boom never succeeded: 1 call, most often trapped"
	send("put", fsm.StatusReplied)
	send("boom", fsm.StatusTrapped, never)
	c.noteDisaster()
	send("put", fsm.StatusTrapped, never, "after the disaster, no update succeeded, most often app.put ended trapped")
	send("put", fsm.StatusReplied, never)
}
