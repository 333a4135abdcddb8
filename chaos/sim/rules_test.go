package sim

import (
	"errors"
	"io"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/internal/crashfs"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/node"
)

// Rules of the harness that a plan reaches by luck only: each was found by seeds that failed without it.

// idle is a replica that runs only raft.
type idle struct {
	process
	raft *raft.Raft
	stop func() error
}

func (p *idle) Raft() *raft.Raft { return p.raft }
func (p *idle) Stop() error      { return p.stop() }

// startRaft starts an unconnected raft instance with a given configuration.
func startRaft(t *testing.T, self int, voters ...int) *raft.Raft {
	t.Helper()
	conf := raft.DefaultConfig()
	conf.LocalID, conf.Logger = ground.ServerID(self), hclog.NewNullLogger()
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = 20*time.Millisecond, 20*time.Millisecond, 20*time.Millisecond
	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	_, network := raft.NewInmemTransport(raft.ServerAddress(ground.ServerID(self)))
	members := raft.Configuration{}
	for _, v := range voters {
		members.Servers = append(members.Servers, raft.Server{ID: ground.ServerID(v), Address: raft.ServerAddress(ground.ServerID(v))})
	}
	if err := raft.BootstrapCluster(conf, store, store, snapshots, network, members); err != nil {
		t.Fatal(err)
	}
	r, err := raft.NewRaft(conf, &raft.MockFSM{}, store, store, snapshots, network)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Shutdown().Error() }) // it gives none
	return r
}

// alive returns an incarnation whose process is running.
func alive(m *member, p process) *incarnation {
	running := make(chan struct{})
	close(running)
	return &incarnation{m: m, started: running, stopped: make(chan struct{}), process: p}
}

// clusterOf creates members that are up and intact. known are the voters in each one's configuration.
func clusterOf(t *testing.T, known ...[]int) *injector {
	t.Helper()
	c := &cluster{seams: &Seams{}, plan: &plan.Plan{}}
	c.ended.Store(true) // nothing is recorded
	for i, voters := range known {
		m := &member{c: c, number: i + 1, device: newDevice("")}
		m.device.joining = false
		m.inc = alive(m, &idle{raft: startRaft(t, i+1, voters...)})
		c.members = append(c.members, m)
	}
	return newInjector(c)
}

// No replica is wiped or corrupted while a surviving replica does not know that another survivor is a voter: it would
// refuse to vote for it.
func TestHarmWaitsUntilAllVotersAreKnown(t *testing.T) {
	all := []int{1, 2, 3}
	c := clusterOf(t, all, []int{1, 2}, all)
	for n, want := range map[int]bool{1: false, 2: true, 3: true} {
		release, ok := c.reserveForDataLoss(n, nil)
		if ok != want {
			t.Errorf("replica 2 does not know 3 as a voter: the cluster can do without %d: %v", n, ok)
		}
		if ok {
			release()
		}
	}
}

// No replica is removed while a remaining voter's configuration differs from the leader's.
func TestNobodyLeavesAMembershipThatAVoterDoesNotKnow(t *testing.T) {
	all := []int{1, 2, 3}
	c := clusterOf(t, all, []int{1, 2}, all)
	for n, want := range map[int]error{3: errStaleMembership, 2: raft.ErrNotLeader} { // what raft says shows that it was asked
		for _, mode := range []plan.Mode{plan.Demote, plan.Remove} {
			if err := c.removeBareVoter(c.members[0].raft(), mode, n); !errors.Is(err, want) {
				t.Errorf("replica 2 knows another membership, replica %d is to leave (%s): %v, not %v", n, mode, err, want)
			}
		}
	}
}

// A replica is intact if it is up, has joined, is a member, and can restart from its own data.
func TestWholeReplica(t *testing.T) {
	all := []int{1, 2, 3}
	for what, c := range map[string]struct {
		spoil         func(m *member)
		whole, joined bool
	}{
		"nothing":                    {func(*member) {}, true, true},
		"it is down":                 {func(m *member) { m.inc = nil }, false, true},
		"it is joining":              {func(m *member) { m.device.joining = true }, false, true},
		"it is no member":            {func(m *member) { m.setRemoved(true) }, false, true},
		"damage that it will find":   {func(m *member) { corruptOnlyCopy(t, m) }, false, false},
		"damage that will be shared": {corruptWithPeer(t, "checkpoint-8-1-1"), false, false},
		"damage that is outdated":    {corruptWithPeer(t, "checkpoint-12-1-1"), true, true},
		"a new one that was damaged": {func(m *member) { m.setRemoved(true); corruptOnlyCopy(t, m) }, false, true},
	} {
		cl := clusterOf(t, all, all, all)
		c.spoil(cl.members[1])
		for name, may := range map[string]struct {
			of   func(int, <-chan struct{}) (func(), bool)
			want bool
		}{"wiped": {cl.reserveForDataLoss, c.whole}, "taken out": {cl.reserveForRemoval, c.joined}} {
			if _, ok := may.of(1, nil); ok != may.want {
				t.Errorf("%s with replica 2: replica 1 may be %s: %v", what, name, ok)
			}
		}
	}
}

// corruptWithPeer corrupts checkpoint 9 of a replica that can still start from a valid checkpoint and its log.
func corruptWithPeer(t *testing.T, valid string) func(*member) {
	return func(m *member) {
		corruptOnlyCopy(t, m)
		if err := m.device.files.Mkdir(filepath.Join(m.device.files.Tree(), valid)); err != nil {
			t.Fatal(err)
		}
		m.inc.disk = ground.NewDisk(ground.Image{First: 9, Log: []*raft.Log{{Index: 9}, {Index: 10}}}, nil, nil, nil)
	}
}

// corruptOnlyCopy corrupts the only checkpoint of a replica whose log does not reach back to the beginning.
func corruptOnlyCopy(t *testing.T, m *member) {
	random := rand.New(rand.NewPCG(1, 1))
	disk, err := crashfs.New(t.TempDir(), ground.NewDiskFaults(random, func(plan.Kind) {}), nil)
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(disk.Tree(), "checkpoint-9-1-1")
	if err := disk.Mkdir(dir); err != nil {
		t.Fatal(err)
	}
	table, err := disk.Create(filepath.Join(dir, "table"))
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	if _, err := table.WriteAt([]byte("table"), 0); err != nil {
		t.Fatal(err)
	}
	if index, _, _ := disk.CorruptNewest(plan.Extend, random); index != 9 {
		t.Fatalf("corrupted checkpoint %d, want 9", index)
	}
	m.device.files = disk
	m.inc.disk = ground.NewDisk(ground.Image{First: 10}, nil, nil, nil)
}

// The leader of a single-member cluster is found, although it sends no messages.
func TestLonelyLeaderIsFound(t *testing.T) {
	c := clusterOf(t, []int{1}, []int{1, 2, 3})
	<-c.members[0].raft().LeaderCh()
	for _, reported := range []int{0, 2} {
		c.leader = reported
		if leader := c.currentLeader(); leader != 1 {
			t.Errorf("replica %d was seen to lead last: %d leads", reported, leader)
		}
	}
}

// storeOfOne is a store with one checkpoint.
type storeOfOne struct {
	node.Checkpoints
	meta raft.SnapshotMeta
}

func (s *storeOfOne) List() ([]*raft.SnapshotMeta, error) { return []*raft.SnapshotMeta{&s.meta}, nil }

func (s *storeOfOne) Open(string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	return &s.meta, io.NopCloser(io.LimitReader(nil, 0)), nil
}

// A late checkpoint must be one that a leader could have sent. It is never ahead of the replica's applied index,
// because the leader might have sent log entries instead.
func TestLateCheckpointIsOneThatWasOfUse(t *testing.T) {
	c := clusterOf(t, []int{1}, []int{1, 2})
	<-c.members[0].raft().LeaderCh()
	c.members[0].inc.store = &storeOfOne{meta: raft.SnapshotMeta{Index: 10, Term: 1}}
	for applied, want := range map[uint64]bool{9: false, 10: true, 11: true} {
		c.members[1].applied = applied
		if k := c.oldestInstall(2); (k != nil) != want {
			t.Errorf("a replica at entry %d is sent the checkpoint at entry 10: %v", applied, k != nil)
		}
	}
}

// Two goroutines that stop the same incarnation must both wait without blocking virtual time, as waiting for a mutex
// would.
func TestLifeIsEndedByTwo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stops := 0
		inc := alive(&member{}, &idle{stop: func() error {
			stops++
			time.Sleep(time.Second)
			return nil
		}})
		go inc.stop()
		inc.stop()
		if stops != 1 {
			t.Errorf("the process was stopped %d times", stops)
		}
	})
}
