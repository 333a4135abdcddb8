package bolttest

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// An operator makes one survivor of three replicas a cluster of its own.
func TestRecoverClusterOnCheckedStores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, servers := newPrograms(t, 3)
		for _, p := range all {
			all.start(t, p, true, servers...)
		}
		all.write(t, 10)
		for _, p := range all {
			p.stop(t)
		}
		p, conf := all[0], raft.DefaultConfig()
		conf.LocalID, conf.Logger = p.ID, hclog.NewNullLogger()
		logs, stable := raftguard.CheckedLog(p.stores), raftguard.CheckedStable(p.stores)
		must(t, raft.RecoverCluster(conf, new(tally), logs, stable, p.snapshots, p.transport,
			raft.Configuration{Servers: servers[:1]}))
		all.start(t, p, true)
		all.write(t, 20)
	})
}
