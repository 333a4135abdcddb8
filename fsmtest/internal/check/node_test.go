package check_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// node is real raft with a tracer. It runs in a bubble of synctest, so no load on the host can cause an election.
type node struct {
	*raft.Raft
	t               *testing.T
	variant, folder string
	config          *raft.Config
	store           *raft.InmemStore
	snapshots       *raft.InmemSnapshotStore
	transport       *raft.InmemTransport
	machine         *tracer
}

// newCluster returns the only voter, and a follower that it cannot reach yet.
func newCluster(t *testing.T, variant string) (leader, follower *node) {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // the bubble must outlast the timeouts of open RPCs
	leader, follower = newNode(t, variant, "leader"), newNode(t, variant, "follower")
	leader.must(leader.BootstrapCluster(raft.Configuration{Servers: []raft.Server{
		{ID: "leader", Address: "leader"},
		{ID: "follower", Address: "follower", Suffrage: raft.Nonvoter},
	}}).Error())
	leader.awaitLeadership()
	return leader, follower
}

func newNode(t *testing.T, variant, name string) *node {
	n := &node{t: t, variant: variant, folder: t.TempDir(), config: raft.DefaultConfig(),
		store: raft.NewInmemStore(), snapshots: raft.NewInmemSnapshotStore()}
	n.config.LocalID = raft.ServerID(name)
	n.config.LogOutput = io.Discard
	n.config.TrailingLogs = 0 // a follower that has missed an entry needs the snapshot

	n.start()
	t.Cleanup(func() { n.must(n.Shutdown().Error()) })
	return n
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// await advances the bubble's clock until a condition holds, and the machines have had all their calls.
func (n *node) await(what string, holds func() bool) {
	n.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(n.config.CommitTimeout) {
		if time.Since(began) > time.Minute {
			n.t.Fatalf("%s does not %s", n.config.LocalID, what)
		}
	}
	synctest.Wait()
}

func (n *node) awaitLeadership() { n.await("lead", func() bool { return n.State() == raft.Leader }) }

func (n *node) start() {
	_, n.transport = raft.NewInmemTransport(raft.ServerAddress(n.config.LocalID))
	n.machine = &tracer{folder: n.folder}
	r, err := raft.NewRaft(n.config, n.machine.open(n.variant), n.store, n.store, n.snapshots, n.transport)
	n.must(err)
	n.Raft = r
}

func (n *node) restart() {
	n.must(n.Shutdown().Error())
	n.start()
	n.awaitLeadership()
}

// replicateTo connects a follower until it has caught up.
func (n *node) replicateTo(follower *node) {
	n.transport.Connect(follower.transport.LocalAddr(), follower.transport)
	follower.await("catch up", func() bool { return follower.AppliedIndex() == n.LastIndex() })
	n.transport.DisconnectAll()
}

// restoreBackup gives the newest snapshot to Raft.Restore.
func (n *node) restoreBackup() {
	all, err := n.snapshots.List()
	n.must(err)
	meta, backup, err := n.snapshots.Open(all[0].ID)
	n.must(err)
	n.must(n.Restore(meta, backup, 0))
}

// beginSnapshot takes a snapshot, whose Persist waits for finish.
func (n *node) beginSnapshot() (finish func()) {
	resume := make(chan struct{})
	n.machine.beforePersist = func() { <-resume }
	future := n.Snapshot()
	synctest.Wait()
	return func() {
		close(resume)
		n.must(future.Error())
	}
}
