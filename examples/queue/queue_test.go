package queue

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestOverdueJobGoesToAnotherWorker(t *testing.T) {
	q, now := NewQueue(), time.Now()
	for i, step := range []struct {
		wait    time.Duration
		command string
		want    error
	}{
		{command: `{"op":"add","task":"backup"}`},
		{command: `{"op":"claim","worker":"ann"}`},
		{command: `{"op":"claim","worker":"bob"}`, want: errNoJob},
		{command: `{"op":"claim","worker":"bob"}`, wait: 2 * claimTimeout},
		{command: `{"op":"finish","worker":"ann","id":10}`, want: errNotClaimed},
		{command: `{"op":"finish","worker":"bob","id":10}`},
	} {
		now = now.Add(step.wait)
		reply := q.Apply(&raft.Log{Index: uint64(10 + i), Data: []byte(step.command), AppendedAt: now})
		if err, _ := reply.(error); err != step.want {
			t.Fatalf("%s returned %v, want the error %v", step.command, reply, step.want)
		}
	}

	if q.Len() != 0 {
		t.Errorf("%d jobs are left, want 0", q.Len())
	}
}
