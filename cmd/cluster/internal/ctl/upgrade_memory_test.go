package ctl

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

func TestMemoryWarnings(t *testing.T) {
	replica := func(id string, limitMiB uint64) replicaStatus {
		return replicaStatus{ID: id, Status: &node.StatusReport{MemoryLimit: limitMiB << 20,
			Canisters: []node.CanisterReport{{ID: 1, Name: "small"},
				{ID: 2, Name: "app", MemoryBytes: 100 << 20, UpgradeBytes: 900 << 20}}}}
	}
	s := clusterStatus{replica("n1", 900), replica("n2", 560), {ID: "n3"}, replica("n4", 0), replica("n5", 899)}

	plain, guarded := fsm.Message{}, fsm.Message{Extra: withGuard()}
	const want = "about 900 MiB of memory on a replica, but n2 has 560 MiB, n5 has 899 MiB ("
	for _, name := range []string{"app", canister.PrincipalText(canister.Principal(2))} {
		if got := s.memoryWarnings(name, plain); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s: %q", name, got)
		}
	}
	if got := append(s.memoryWarnings("small", guarded), s[:1].memoryWarnings("app", plain)...); len(got) > 0 {
		t.Errorf("with enough memory: %q", got)
	}
	if got := s[:1].memoryWarnings("app", guarded); len(got) != 1 || !strings.Contains(got[0], "about 1050 MiB") {
		t.Errorf("with a guard: %q", got)
	}
}
