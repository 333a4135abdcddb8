package node

import (
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
)

// A replica whose vote was damaged or lost votes for nobody until it was sent the state; one that has no others refuses to start.
func TestDamagedVoteIsSetAside(t *testing.T) {
	damages := map[string]func(conf *bbolt.Bucket) error{
		"its checksum is another one": func(conf *bbolt.Bucket) error {
			sealed := append([]byte(nil), conf.Get([]byte("LastVoteTerm"))...)
			sealed[len(sealed)-1] ^= 1
			return conf.Put([]byte("LastVoteTerm"), sealed)
		},
		"it is gone": func(conf *bbolt.Bucket) error { return conf.Delete([]byte("LastVoteCand")) },
	}
	for want, damage := range damages {
		for _, nodes := range []int{3, 1} {
			c := startCluster(t, nodes, func(cfg *Config) { cfg.LogStore = "bolt" })
			client := c.client()
			c.install(client, "counter")
			c.add(client, "counter", 3)
			c.agree()
			victim := 0
			if nodes > 1 {
				victim = c.follower()
			}
			c.stop(victim)
			damageStable(t, c.cfgs[victim].DataDir, damage)
			if nodes == 1 {
				n, err := Start(c.cfgs[victim])
				if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "put a sound copy of the data folder in its place") {
					t.Errorf("got %v, %v, want %q", n, err, want)
				}
				continue
			}
			c.start(victim)
			c.add(client, "counter", 1)
			c.agree()
			if s := c.nodes[victim].Status(); s.State != StateRunning || !strings.Contains(s.SetAside, want) {
				t.Errorf("status: %s, set aside %q, want %q", s.State, s.SetAside, want)
			}
		}
	}
}

// damageStable changes what lies beside a stopped node's log.
func damageStable(t *testing.T, dir string, change func(conf *bbolt.Bucket) error) {
	t.Helper()
	path := filepath.Join(dir, raftFile)
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.Update(func(tx *bbolt.Tx) error { return change(tx.Bucket([]byte("conf"))) }); err != nil {
		t.Fatal(err)
	}
}
