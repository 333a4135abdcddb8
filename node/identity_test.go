package node

import "testing"

// A client of the original cluster must be refused by a restored one, even while a restarted replica's state is still
// that of the backup.
func TestARestoredClusterHasItsOwnIdentity(t *testing.T) {
	old, _ := startCounting(t, 1, 1, nil)
	if err := old.nodes[0].Raft().Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	original := old.nodes[0].Status().Identity

	c := configureCluster(t, 2, nil)
	for _, cfg := range c.cfgs {
		founding := Founding{DataDir: cfg.DataDir, ClusterID: cfg.ClusterID, ID: cfg.ID,
			Members: []string{c.cfgs[0].ID, c.cfgs[1].ID}}
		if err := Import(founding, newestOf(t, old.cfgs[0].DataDir)); err != nil {
			t.Fatal(err)
		}
	}
	c.start(0)
	c.start(1)
	opened := jsonCall{path: "sessions", want: "200 ok"}.check(c)
	jsonCall{path: "sessions", identity: opened.identity, want: "200 ok"}.check(c)
	jsonCall{path: "sessions", identity: original, want: "412 refused"}.check(c)
	c.agree()

	// Without a majority, the replica does not learn which entries to apply.
	c.stop(0)
	c.stop(1)
	c.start(0)
	r := apiReplica{c.nodes[0].current()}
	if inState := r.machine.Status().Cluster.String(); inState != original {
		t.Fatalf("the state has the identity %s, want the backup's", inState)
	}
	if got := r.Identity().String(); got != opened.identity {
		t.Errorf("got the identity %s, want %s; the backup has %s", got, opened.identity, original)
	}
}
