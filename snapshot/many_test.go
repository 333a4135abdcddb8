package snapshot

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/layout"
)

// manyMemories fills more batches of syncs than a sink keeps open, and a part of another.
const manyMemories = 3*syncBatch + 7

// changeMany gives one page of each of many memories new contents. No two memories are equal.
func changeMany(m *model, page uint64) {
	m.round++
	for i := range uint64(manyMemories) {
		m.memory(fmt.Sprint("m", i), 16).set(page, m.round*1000+i)
	}
}

// TestManyFilesAreDurable: files are synced in batches, in the background. Once the folder has its name, a crash loses none of them.
func TestManyFilesAreDurable(t *testing.T) {
	s := newScenario()
	s.open(t)
	models := map[uint64]*model{}
	for i, bring := range []func(uint64){
		func(index uint64) { write(t, s.store, index, s.model) },
		func(index uint64) { s.receive(t, index) },
		func(index uint64) { s.transfer(t, index) },
	} {
		index, since := uint64(i+1), len(s.fs.journal)
		changeMany(s.model, 0)
		models[index] = s.model.clone()
		bring(index)
		for !strings.HasPrefix(s.fs.journal[since].to, layout.CheckpointPrefix) {
			since++
		}
		image := crash(s.fs.journal, since+1, keepNames, rand.New(rand.NewPCG(1, 1)), s.fs.root)
		if err := checkImage(t, image, index, models); err != nil {
			t.Fatalf("checkpoint %d: %v", index, err)
		}
	}
}

// scarceFS has few descriptors.
type scarceFS struct {
	FS
	open atomic.Int64
}

type scarceFile struct {
	File
	fs *scarceFS
}

func (s *scarceFS) Create(path string) (File, error) { return s.take(s.FS.Create(path)) }
func (s *scarceFS) Open(path string) (File, error)   { return s.take(s.FS.Open(path)) }

func (s *scarceFS) take(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	if s.open.Load() > 2*syncBatch+8 {
		return nil, syscall.EMFILE
	}
	s.open.Add(1)
	return scarceFile{f, s}, nil
}

func (f scarceFile) Close() error {
	f.fs.open.Add(-1)
	return f.File.Close()
}

// TestFewDescriptors: writing and merging do not need a descriptor per file. Opening does, and reports a shortage as
// such, not as corruption.
func TestFewDescriptors(t *testing.T) {
	files, m := &scarceFS{FS: newMemFS()}, newModel()
	s := openTestStore(t, Config{FS: files, Dir: "/store"})
	for page := range uint64(2) {
		changeMany(m, page)
		write(t, s, page+1, m)
	}
	r, err := s.Merge()
	if err != nil || r.Memories != manyMemories-sparePages {
		t.Fatalf("merged %d memories: %v", r.Memories, err)
	}
	if _, err := s.OpenCheckpoint(r.ID); err == nil || IsDamage(err) || !strings.Contains(err.Error(), "ulimit -n") {
		t.Errorf("opened with too few descriptors: %v", err)
	}
	if n := files.open.Load(); n != 0 {
		t.Errorf("%d files stay open", n)
	}
	c, err := OpenDirIn(files.FS, "/store/"+r.ID)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(difference(c, m), c.Close()); err != nil {
		t.Error(err)
	}
}

// TestFailedSyncOfABatch: one failed fsync fails the checkpoint, whichever batch it is in.
func TestFailedSyncOfABatch(t *testing.T) {
	m := newModel()
	changeMany(m, 0)
	for _, failing := range []int{1, 2*syncBatch + 20, manyMemories} {
		disk, syncs := newMemFS(), 0
		disk.refuse = func(op, path string) error {
			if op == "sync" && strings.HasSuffix(path, unfinishedName) {
				if syncs++; syncs == failing {
					return syscall.EIO
				}
			}
			return nil
		}
		files := &scarceFS{FS: disk}
		k := createSink(t, openTestStore(t, Config{FS: files, Dir: "/store"}), 1)
		err := errors.Join(k.WriteState(m.state()), k.Close())
		if left, _ := disk.List("/store"); !errors.Is(err, syscall.EIO) || len(left) > 0 || files.open.Load() != 0 {
			t.Errorf("fsync %d fails: error %v, folders %v, %d files open", failing, err, left, files.open.Load())
		}
	}
}

// TestEqualMemoriesAreWrittenOnce: many canisters run one module.
func TestEqualMemoriesAreWrittenOnce(t *testing.T) {
	disk, m := newMemFS(), newModel()
	for i := range 5 {
		m.memory(fmt.Sprint("module-", i), 16).set(3, 7)
	}
	write(t, openTestStore(t, Config{FS: disk, Dir: "/store"}), 1, m)
	if n := strings.Count(disk.trace(0), pageFileSuffix); n != 1 {
		t.Errorf("%d page files were written", n)
	}
	if err := checkImage(t, disk, 1, map[uint64]*model{1: m}); err != nil {
		t.Error(err)
	}
}
