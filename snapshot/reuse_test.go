package snapshot

import (
	"bytes"
	"errors"
	"syscall"
	"testing"
)

// refuseLinks is the memFS.refuse of a file system without hard links.
func refuseLinks(op, _ string) error {
	if op == "link" {
		return syscall.EPERM
	}
	return nil
}

func TestTransferWithoutLinks(t *testing.T) {
	p := newTransferPair(t, 1, false)
	p.follower.fs.(*memFS).refuse = refuseLinks
	transfer := p.begin(t)
	delta, r := deltaFor(t, p.newest, transfer)
	if r.Pages != p.missing {
		t.Errorf("%d pages sent, %d are missing", r.Pages, p.missing)
	}
	p.finish(t, transfer, delta)
}

// The peer's writes would time out during a long copy, in every attempt.
func TestTransferReadsTheDeltaBeforeItCopies(t *testing.T) {
	p := smallPair(t, false)
	transfer := p.begin(t)
	defer transfer.Close()
	delta, _ := deltaFor(t, p.newest, transfer)
	stream := bytes.NewReader(delta)

	var unread []int // at each refused link
	p.follower.fs.(*memFS).refuse = func(op, path string) error {
		if op == "link" {
			unread = append(unread, stream.Len())
		}
		return refuseLinks(op, path)
	}
	if err := transfer.Receive(stream, admitAll, nil); err != nil {
		t.Fatal(err)
	}
	if len(unread) == 0 || unread[0] > 0 {
		t.Errorf("unread bytes at each copy: %v, want zeros", unread)
	}
}

// storeDueForMerge returns a store whose next merge reuses a base file of several batches, and its newest checkpoint.
func storeDueForMerge(t *testing.T, mem *memFS) (s *Store, id string, m *model) {
	s = openTestStore(t, Config{FS: mem, Dir: "/store", MergeOverlays: 2})
	m = newModel()
	for page := range uint64(2 * batchPages) {
		m.memory("a", 2*batchPages).set(page, page+1)
	}
	for index := uint64(1); index <= 3; index++ {
		m.round++
		m.memories["a"].set(index, 0)
		id = writeState(t, s, index, m.state())
	}
	return s, id, m
}

func TestMergeWithoutLinks(t *testing.T) {
	mem := newMemFS()
	s, id, m := storeDueForMerge(t, mem)
	mem.refuse = refuseLinks
	if r, err := s.Merge(); err != nil || r.Files != 2 {
		t.Fatalf("merge: %+v, %v; want 2 files merged", r, err)
	}
	checkNewest(t, s, id, m)

	// The merge has removed the originals, so the copies must be durable.
	last := map[*inode]operation{}
	for _, o := range mem.journal {
		last[o.on] = o
	}
	for _, o := range last {
		if o.kind == "write" {
			t.Errorf("no sync follows %q", o.text)
		}
	}
}

func TestCloseAbortsACopy(t *testing.T) {
	mem := newMemFS()
	s, _, _ := storeDueForMerge(t, mem)
	mem.refuse = func(op, path string) error {
		if op == "link" {
			s.closed.Store(true)
		}
		if op == "write" && s.closed.Load() {
			t.Errorf("%s is written after the store was closed", path)
		}
		return refuseLinks(op, path)
	}
	if _, err := s.Merge(); !errors.Is(err, ErrClosed) {
		t.Errorf("merge: %v, want ErrClosed", err)
	}
}
