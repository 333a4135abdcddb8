package fsm

import "testing"

// Only a new cluster gets the larger ModuleBytes. One that moves to Rules6 keeps its limits.
func TestRules6_ModuleBytes(t *testing.T) {
	for rules, want := range map[Rules]uint64{Rules5: 32 << 20, Rules6: 64 << 20} {
		r := clusterUnder(t, rules, "(module)")
		wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: Rules6}.Message()), StatusReplied)
		if got := r.Limits().ModuleBytes; got != want {
			t.Errorf("created under rule set %d: ModuleBytes is %d, want %d", rules, got, want)
		}
	}
}
