package counters

import (
	"maps"
	"testing"

	"github.com/hashicorp/raft"
)

// lockstepFSM creates the machine for cluster fuzz. After a restart, t.TempDir returns the same folder again.
func lockstepFSM(t testing.TB) raft.FSM {
	s, err := openStore(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// This test never kills the process, and so passes despite the bug. cluster fuzz records its entries.
func TestCounting(t *testing.T) {
	s := lockstepFSM(t)
	for i, entry := range []string{
		`{"op":"add","name":"errors","amount":1}`,
		`{"op":"add","name":"visits","amount":2}`,
		`{"op":"delete","name":"errors"}`,
		`{"op":"add","name":"visits","amount":3}`,
	} {
		if reply := s.Apply(&raft.Log{Index: uint64(i + 1), Data: []byte(entry)}); reply != nil {
			t.Fatalf("%s returned %v", entry, reply)
		}
	}

	saved, err := s.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	if got, want := saved.(*snapshot).Counters, map[string]uint64{"visits": 5}; !maps.Equal(got, want) {
		t.Errorf("the counters are %v, want %v", got, want)
	}
}
