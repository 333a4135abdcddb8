package fsm

import "testing"

// A follower installs a checkpoint over an older state. The name of a canister that was deleted meanwhile must be free.
func TestRestoreForgetsDeletedCanisters(t *testing.T) {
	leader, follower := puppets(t, "a"), puppets(t, "a")
	wantStatus(t, leader.one(change(KindStop, "a")), StatusReplied)
	wantStatus(t, leader.one(change(KindDelete, "a")), StatusReplied)
	leader.checkpoint()
	if err := follower.Restore(leader.openNewest()); err != nil {
		t.Fatal(err)
	}
	follower.index = leader.index

	for _, r := range []*replica{leader, follower} {
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "a", Module: puppet(t, "")}), StatusReplied)
	}
	if got, want := follower.Latest(), leader.Latest(); got != want {
		t.Errorf("the follower is at %v, the leader at %v", got, want)
	}
}
