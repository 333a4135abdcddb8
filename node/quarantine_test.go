package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// damagePages changes a byte in every page file of a node's checkpoints.
func damagePages(t *testing.T, dir string) {
	t.Helper()
	damageFiles(t, dir, "*.pages", func(size int) int { return size / 2 })
}

// damageFiles changes the byte at an offset in every file of a node's checkpoints whose name matches. The node may
// run: each file is replaced in one step, and one that the node has removed meanwhile stays as it is.
func damageFiles(t *testing.T, dir, pattern string, offset func(size int) int) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, datadir.CheckpointsDir, "checkpoint-*", pattern))
	if err != nil || len(files) == 0 {
		t.Fatalf("files %s: %v, %v", pattern, files, err)
	}
	damaged := filepath.Join(t.TempDir(), "damaged")
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err == nil {
			content[offset(len(content))] ^= 1
			// The files are shared by hard link, so only this name must lead to the corrupt copy.
			err = errors.Join(os.WriteFile(damaged, content, 0o644), os.Rename(damaged, file))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
}

// A replica with no valid checkpoint and a compacted log receives the state from the others.
func TestUnusableLogIsSetAside(t *testing.T) {
	c, client := startCounting(t, 3, 40, smallLogs)
	c.agree()
	victim := c.follower()
	more := c.rely(client, "counter", victim)
	dir := c.cfgs[victim].DataDir
	c.stop(victim)
	damagePages(t, dir)
	c.add(client, "counter", 5)
	c.comeBack(victim, client)
	s := c.nodes[victim].Status()
	if s.State != StateRunning || !strings.Contains(s.SetAside, "no readable checkpoint") ||
		!strings.Contains(s.SetAside, dir) {
		t.Errorf("status: %s, set aside %q", s.State, s.SetAside)
	}
	for _, name := range []string{datadir.RaftFile, datadir.CheckpointsDir} {
		if kept, err := filepath.Glob(filepath.Join(dir, datadir.QuarantineDir, "*", name)); err != nil ||
			len(kept) != 1 {
			t.Errorf("%s is not kept: %v, %v", name, kept, err)
		}
	}
	if !strings.Contains(c.log.String(), "cannot be used and were quarantined") {
		t.Error("the log does not say that it was set aside")
	}
	c.eventually("the replica has joined", func() bool { return !c.nodes[victim].Status().Joining })
	if r, err := client.Query(c.ctx, "counter", "get", nil); err != nil || nodetest.Count(r) != uint64(46+more) {
		t.Errorf("count %d, want %d; %v", nodetest.Count(r), 46+more, err)
	}
}

// checkpointFaults are positions in a checkpoint's files, by when a start finds corruption there: on opening, on
// restoring, or later.
var checkpointFaults = []struct {
	name, pattern string
	offset        func(size int) int
}{
	{"manifest", "manifest", func(size int) int { return size / 2 }},
	{"table", "table", func(size int) int { return size / 2 }},
	{"page", "*.pages", func(int) int { return 4095 }},
	{"page hash", "*.pages", func(size int) int { return size - 41 }},
	{"footer", "*.pages", func(size int) int { return size - 1 }},
	{"tree record", "*.tree", func(size int) int { return size - 1 }},
	{"tree header", "*.tree", func(int) int { return 0 }},
}

// The others send a replica the state, whichever part of all its checkpoints is corrupt and whenever that is found.
func TestReplicaOutlivesTheDamageOfAllCheckpoints(t *testing.T) {
	for _, f := range checkpointFaults {
		t.Run(f.name, func(t *testing.T) {
			c, client := startCounting(t, 3, 20, smallLogs)
			c.agree()
			victim := c.follower()
			c.rely(client, "counter", victim)
			c.stop(victim)
			damageFiles(t, c.cfgs[victim].DataDir, f.pattern, f.offset)
			c.start(victim)
			c.eventually("all are found damaged", func() bool {
				s := c.nodes[victim].Status()
				return s.State == StateRunning && s.SetAside != ""
			})
			c.add(client, "counter", 1)
			c.agree()
			if !strings.Contains(c.log.String(), "checkpoint is corrupt and was quarantined") {
				t.Error("the log does not tell the damage")
			}
		})
	}
}

// A single replica with a compacted log refuses to start, or stops if the corruption is found later. It says what to
// do.
func TestSingleReplicaWithoutASoundCheckpoint(t *testing.T) {
	for _, f := range checkpointFaults {
		t.Run(f.name, func(t *testing.T) {
			c, client := startCounting(t, 1, 20, smallLogs)
			c.rely(client, "counter", 0)
			c.stop(0)
			damageFiles(t, c.cfgs[0].DataDir, f.pattern, f.offset)
			n, err := Start(c.cfgs[0])
			if err == nil {
				c.nodes[0] = n
				c.ended(0)
				if s := n.Status(); s.State != StateFailed {
					t.Errorf("status: %s: %s", s.State, s.Reason)
				}
				err = n.Err()
			}
			for _, want := range []string{"no readable checkpoint", "no other replica can send it",
				"put a valid copy of the data folder in its place"} {
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want %q", err, want)
				}
			}
			if _, err := os.Stat(filepath.Join(c.cfgs[0].DataDir, datadir.RaftFile)); err != nil {
				t.Error(err)
			}
		})
	}
}

// A complete log needs no checkpoint: the replica continues, and takes a valid one.
func TestWholeLogOfASingleReplicaIsEnough(t *testing.T) {
	for _, f := range checkpointFaults {
		t.Run(f.name, func(t *testing.T) {
			c := startCluster(t, 1, func(cfg *Config) { cfg.CheckpointEvery = 20 }) // one: a second would cut the log
			client := c.client()
			c.install(client, "counter")
			c.add(client, "counter", 20)
			c.rest(0)
			if first := c.logBegins(0); first != 1 {
				t.Fatalf("the log begins at %d", first)
			}
			c.stop(0)
			damageFiles(t, c.cfgs[0].DataDir, f.pattern, f.offset)
			c.start(0)
			c.eventually("a sound checkpoint", func() bool {
				s := c.nodes[0].Status()
				return s.State == StateRunning && s.CheckpointsTaken > 0 || s.State == StateFailed
			})
			if r, err := client.Query(c.ctx, "counter", "get", nil); err != nil || nodetest.Count(r) != 20 {
				t.Errorf("count %d, want 20; %v", nodetest.Count(r), err)
			}
		})
	}
}

// A single replica has no peer to recover lost data from, so it must not start over empty.
func TestUnusableLogOfASingleReplicaIsRefused(t *testing.T) {
	c, client := startCounting(t, 1, 40, smallLogs)
	c.rely(client, "counter", 0)
	c.stop(0)
	damagePages(t, c.cfgs[0].DataDir)
	if n, err := Start(c.cfgs[0]); err == nil || !strings.Contains(err.Error(), "no readable checkpoint") {
		t.Errorf("got %v, %v", n, err)
	}
	if _, err := os.Stat(filepath.Join(c.cfgs[0].DataDir, datadir.RaftFile)); err != nil {
		t.Error(err)
	}
}

// A replica whose log file is corrupt is sent the state by the others. bbolt would panic, on a goroutine of its own.
func TestDamagedLogIsSetAside(t *testing.T) {
	for _, store := range []string{"wal", "bolt"} {
		t.Run(store, func(t *testing.T) { damagedLogIsSetAside(t, store) })
	}
}

func damagedLogIsSetAside(t *testing.T, store string) {
	c, client := startCounting(t, 3, 20, func(cfg *Config) { smallLogs(cfg); cfg.LogStore = store })
	c.agree()
	victim := c.follower()
	dir := c.cfgs[victim].DataDir
	c.stop(victim)
	nodetest.ZeroLog(t, filepath.Join(dir, datadir.RaftFile))
	c.add(client, "counter", 5)
	c.comeBack(victim, client)
	if s := c.nodes[victim].Status(); s.State != StateRunning ||
		!strings.Contains(s.SetAside, "raft.db is corrupt: page") {
		t.Errorf("status: %s, set aside %q", s.State, s.SetAside)
	}
	c.eventually("the replica has joined", func() bool { return !c.nodes[victim].Status().Joining })
}

// damageEntries changes the entries of a type in a stopped node's log, from an index on.
func damageEntries(t *testing.T, dir string, kind raft.LogType, from uint64, change func(entry *raft.Log)) {
	t.Helper()
	disk, err := logstore.Open(filepath.Join(dir, datadir.RaftFile), logstore.WAL)
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	last, err := disk.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	changed := 0
	for index := from; index <= last; index++ {
		var entry raft.Log
		if err := disk.GetLog(index, &entry); err != nil {
			t.Fatal(err)
		}
		if entry.Type != kind {
			continue
		}
		change(&entry)
		if err := disk.StoreLog(&entry); err != nil {
			t.Fatal(err)
		}
		changed++
	}
	if changed == 0 {
		t.Fatalf("no %v from entry %d to %d", kind, from, last)
	}
}

// A replica with corrupt rounds anywhere in the log that it reads at start receives the state from the others. A single
// replica reports the entry.
func TestDamagedEntriesAreSetAside(t *testing.T) {
	flip := func(entry *raft.Log) { entry.Data[len(entry.Data)-1] ^= 1 }
	for _, nodes := range []int{3, 1} {
		for name, last := range map[string]bool{"the last entry": true, "all behind the checkpoint": false} {
			t.Run(fmt.Sprintf("%s of %d", name, nodes), func(t *testing.T) {
				c, client := startCounting(t, nodes, 20, func(cfg *Config) { cfg.CheckpointEvery = 1 << 20 })
				c.agree()
				victim := 0
				if nodes > 1 {
					victim = c.follower()
				}
				dir, from := c.cfgs[victim].DataDir, uint64(2)
				if last {
					from = c.nodes[victim].Status().Raft.Last
				}
				c.stop(victim)
				damageEntries(t, dir, raft.LogCommand, from, flip)
				if nodes == 1 {
					n, err := Start(c.cfgs[victim])
					for _, want := range []string{"log entry ", "is corrupt",
						"checksum", "put a valid copy of the data folder in its place"} {
						if err == nil || !strings.Contains(err.Error(), want) {
							t.Errorf("got %v, %v, want %q", n, err, want)
						}
					}
					return
				}
				c.comeBack(victim, client)
				if s := c.nodes[victim].Status(); s.State != StateRunning ||
					!strings.Contains(s.SetAside, "is corrupt: its checksum does not match its") {
					t.Errorf("status: %s, set aside %q", s.State, s.SetAside)
				}
			})
		}
	}
}

// Corruption in any part of an entry is found at start, before raft uses it. A corrupt configuration would make raft
// panic or change the membership. Package raftguard tests every part.
func TestDamagedPartsAreSetAside(t *testing.T) {
	c, client := startCounting(t, 3, 5, func(cfg *Config) { cfg.CheckpointEvery = 1 << 20 })
	for _, kind := range []raft.LogType{raft.LogConfiguration, raft.LogCommand} {
		for want, flip := range map[string]func(*raft.Log){
			"its checksum does not match its": func(e *raft.Log) { e.Data[len(e.Data)/2] ^= 0x20 },
			"it has no checksum":              func(e *raft.Log) { e.Extensions = nil },
		} {
			c.agree()
			victim := c.follower()
			c.stop(victim)
			damageEntries(t, c.cfgs[victim].DataDir, kind, 1, flip)
			c.comeBack(victim, client)
			if s := c.nodes[victim].Status(); s.State != StateRunning ||
				!strings.Contains(s.SetAside, "is corrupt: "+want) {
				t.Errorf("a %v, %s: %s, set aside %q", kind, want, s.State, s.SetAside)
			}
		}
	}
}

// An entry that cannot be decoded counts as corruption, like a wrong checksum.
func TestEntriesThatAreNone(t *testing.T) {
	path := filepath.Join(t.TempDir(), datadir.RaftFile)
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Update(func(tx *bbolt.Tx) error {
		if _, err := tx.CreateBucket([]byte("conf")); err != nil {
			return err
		}
		logs, err := tx.CreateBucket([]byte("logs"))
		if err != nil {
			return err
		}
		return logs.Put([]byte{0, 0, 0, 0, 0, 0, 0, 1}, []byte("\xc1 no message pack"))
	}); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	disk, err := logstore.Open(path, logstore.WAL)
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	if err := disk.GetLog(1, new(raft.Log)); !unusable(err) {
		t.Errorf("an entry that cannot be decoded: %v", err)
	}
	if err := disk.GetLog(2, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("an entry that is not there: %v", err)
	}
}

// A running replica that reads a corrupt entry may start over from its peers' state, but only once. A second corrupt
// entry means that its disk is unreliable.
func TestDamagedEntryIsReplacedOnce(t *testing.T) {
	c := startCluster(t, 3, nil)
	reason := &raftguard.StorageError{
		Op: "read log entry 3", Err: &raftguard.EntryError{Index: 3, Err: errors.New("flipped")},
	}
	n := c.nodes[0]
	if !n.replaceable(reason) || n.replaceable(&raftguard.StorageError{
		Op: "read log entry 3", Err: errors.New("input/output error"),
	}) {
		t.Error("of damage and a failing disk, the first alone can be replaced")
	}
	n.quarantined = "once before"
	if n.replaceable(reason) {
		t.Error("a second time")
	}
	alone := startCluster(t, 1, nil)
	if alone.nodes[0].replaceable(reason) {
		t.Error("nobody can send it")
	}
}

// A single replica's corrupt log is refused with the position of the corruption, and is not moved.
func TestDamagedLogOfASingleReplicaIsRefused(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.install(c.client(), "counter")
	c.stop(0)
	dir := c.cfgs[0].DataDir
	nodetest.ZeroLog(t, filepath.Join(dir, datadir.RaftFile))
	n, err := Start(c.cfgs[0])
	if err == nil || !strings.Contains(err.Error(), "raft.db is corrupt: page") ||
		!strings.Contains(err.Error(), "put a valid copy of the data folder in its place") {
		t.Errorf("got %v, %v", n, err)
	}
	if _, err := os.Stat(filepath.Join(dir, datadir.RaftFile)); err != nil {
		t.Error(err)
	}
}

// What is written into deleted files is acknowledged and lost: the replica must end.
func TestDeletedFolderEndsTheReplica(t *testing.T) {
	for name, remove := range map[string]func(dir string) error{
		"the folder": os.RemoveAll,
		"the log":    func(dir string) error { return os.Remove(filepath.Join(dir, datadir.RaftFile)) },
		"another log": func(dir string) error {
			return datadir.WriteFileSynced(filepath.Join(dir, datadir.RaftFile), nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, client := startCounting(t, 3, 0, nil)
			c.agree()
			victim := c.follower()
			if err := remove(c.cfgs[victim].DataDir); err != nil {
				t.Fatal(err)
			}
			c.ended(victim)
			if s := c.nodes[victim].Status(); s.State != StateFailed ||
				!strings.Contains(s.Reason, "deleted or replaced while the node ran") {
				t.Errorf("status: %s: %s", s.State, s.Reason)
			}
			c.add(client, "counter", 3)
			c.stop(victim)
			c.wipe(victim)
			c.comeBack(victim, client)
		})
	}
}

// A checkpoint that finds the data folder missing stops the replica without waiting for the periodic check.
func TestCheckpointLooksAtTheGround(t *testing.T) {
	// The set-up takes a few rounds. It must begin no checkpoint, which would write to the folder during its removal.
	const every = 20
	c, _ := startCounting(t, 1, 0, func(cfg *Config) { cfg.CheckpointEvery = every })
	r := c.nodes[0].current()
	r.watcher.Close() // only the checkpointer checks the folder now
	if err := os.RemoveAll(filepath.Join(c.cfgs[0].DataDir, datadir.CheckpointsDir)); err != nil {
		t.Fatal(err)
	}
	for range every + 1 {
		if err := c.postOnce(c.cfgs[0].Peers[0].HTTP, "/v1/canisters/counter/update/add", []byte{1}); err != nil {
			break // it has ended
		}
	}
	c.ended(0)
	if s := c.nodes[0].Status(); s.State != StateFailed ||
		!strings.Contains(s.Reason, datadir.CheckpointsDir+": it was deleted") {
		t.Errorf("status: %s: %s", s.State, s.Reason)
	}
}

// No replica of a new cluster stays in the joining state, with or without client messages.
func TestNewClusterHasNothingToJoin(t *testing.T) {
	for _, n := range []int{1, 3} {
		c := startCluster(t, n, nil)
		c.eventually("nobody is joining", func() bool {
			for _, n := range c.nodes {
				if n.Status().Joining {
					return false
				}
			}
			return true
		})
		if s := c.nodes[c.leader()].Status(); s.Round > 1 || s.PID != os.Getpid() {
			t.Errorf("got round %d, pid %d", s.Round, s.PID)
		}
	}
}

// noCheckpoints is an environment whose machine cannot be captured until healed is closed.
type noCheckpoints struct {
	Ground
	healed chan struct{}
}

func (g noCheckpoints) Open(stop func(error)) (*Parts, error) {
	p, err := g.Ground.Open(stop)
	if err == nil {
		p.Machine = uncaptured{p.Machine, g.healed}
	}
	return p, err
}

type uncaptured struct {
	Machine
	healed chan struct{}
}

func (m uncaptured) Snapshot() (raft.FSMSnapshot, error) {
	select {
	case <-m.healed:
		return m.Machine.Snapshot()
	default:
		return nil, nodetest.ErrBroken
	}
}

// Failing checkpoints are reported until one succeeds. The record of the failures stays.
func TestFailedCheckpointsAreTold(t *testing.T) {
	c := newCluster(t, 1, smallLogs)
	c.shareCompiled(0)
	n, healed := newNode(c.cfgs[0].WithDefaults()), make(chan struct{})
	n, err := n.start(n.openDir, n.listen, func() error {
		n.env = noCheckpoints{n.env, healed}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	c.nodes[0] = n
	client := c.client()
	c.install(client, "counter")
	c.add(client, "counter", 6)
	c.eventually("a failure", func() bool { return n.Status().Checkpoints.Failed > 0 })
	if s := n.Status(); s.State != StateRunning ||
		!strings.Contains(s.Checkpoints.Failure, nodetest.ErrBroken.Error()) || s.CheckpointsTaken != 0 {
		t.Errorf("status: %+v", s)
	}
	close(healed)
	c.add(client, "counter", 12)
	c.eventually("a checkpoint", func() bool { return n.Status().CheckpointsTaken > 0 })
	if s := n.Status(); s.Checkpoints.Failure != "" || s.Checkpoints.Failed == 0 {
		t.Errorf("checkpoints: %+v", s.Checkpoints)
	}
}

// A replica received a checkpoint and still has an older one of its own. If the newer is corrupt, starting from the
// older would lose acknowledged entries, whether or not its log has entries after the checkpoint.
func TestNothingIsForgottenWithAnInstalledCheckpoint(t *testing.T) {
	for _, follows := range []bool{true, false} {
		for _, place := range []string{"manifest", "table", "*.pages"} {
			t.Run(fmt.Sprintf("%s, entries follow %v", place, follows), func(t *testing.T) {
				c, client := startCounting(t, 3, 12, smallLogs)
				c.agree()
				victim := c.follower()
				c.addUntil(client, "counter", func() bool { return c.nodes[victim].Status().Checkpoints.Count > 0 })
				dir, last := c.cfgs[victim].DataDir, c.nodes[victim].Status().Raft.Last
				c.stop(victim)
				c.add(client, "counter", 30)
				c.addUntil(client, "counter", func() bool { return c.cutBehind(last) })
				c.cfgs[victim].CheckpointEvery = 1 << 20 // it takes none of its own
				c.start(victim)
				c.eventually("a checkpoint installed", func() bool { return c.nodes[victim].Status().Installed > 0 })
				c.add(client, "counter", 1)
				c.agree()
				installed := c.nodes[victim].current().installedAt.Load()
				c.stop(victim)
				if !follows {
					emptyLog(t, dir)
				}
				kept, err := filepath.Glob(filepath.Join(dir, datadir.CheckpointsDir, "checkpoint-*"))
				if err != nil || len(kept) < 2 {
					t.Fatalf("checkpoints %q, %v: an older one must be there", kept, err)
				}
				files, err := filepath.Glob(filepath.Join(dir, datadir.CheckpointsDir,
					fmt.Sprintf("checkpoint-%d-*", installed), place))
				if err != nil || len(files) == 0 {
					t.Fatal(files, err)
				}
				for _, name := range files {
					flipByte(t, name)
				}
				c.comeBack(victim, client)
				c.eventually("the replica has joined", func() bool { return !c.nodes[victim].Status().Joining })
				if s := c.nodes[victim].Status(); s.State != StateRunning || s.SetAside == "" {
					t.Errorf("status: %s, set aside %q", s.State, s.SetAside)
				}
			})
		}
	}
}

// emptyLog deletes all entries of a stopped node's log, as when nothing has come since a checkpoint was installed.
func emptyLog(t *testing.T, dir string) {
	t.Helper()
	disk, err := logstore.Open(filepath.Join(dir, datadir.RaftFile), logstore.WAL)
	if err != nil {
		t.Fatal(err)
	}
	first, err := disk.FirstIndex()
	last, lastErr := disk.LastIndex()
	if err := errors.Join(err, lastErr, disk.DeleteRange(first, last), disk.Close()); err != nil {
		t.Fatal(err)
	}
}

// flipByte changes a byte in the middle of a file's first page.
func flipByte(t *testing.T, name string) {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	b[min(len(b), 4096)/2] ^= 1
	if err := errors.Join(os.Chmod(name, 0o644), os.WriteFile(name, b, 0o644)); err != nil {
		t.Fatal(err)
	}
}

// A replica whose stored vote is corrupt or lost does not vote until it has received the state. A single replica
// refuses to start.
func TestDamagedVoteIsSetAside(t *testing.T) {
	damages := map[string]func(conf *bbolt.Bucket) error{
		"its checksum does not match": func(conf *bbolt.Bucket) error {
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
				if err == nil || !strings.Contains(err.Error(), want) ||
					!strings.Contains(err.Error(), "put a valid copy of the data folder in its place") {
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

// damageStable corrupts a stopped node's stable store.
func damageStable(t *testing.T, dir string, change func(conf *bbolt.Bucket) error) {
	t.Helper()
	path := filepath.Join(dir, datadir.RaftFile)
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.Update(func(tx *bbolt.Tx) error { return change(tx.Bucket([]byte("conf"))) }); err != nil {
		t.Fatal(err)
	}
}
