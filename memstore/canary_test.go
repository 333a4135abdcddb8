//go:build cgo

package memstore

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// rewrite truncates the file at a page, and writes the lost bytes again.
func (h halfFiled) rewrite(t *testing.T, page int64) {
	t.Helper()
	content, err := os.ReadFile(h.file.Name())
	noError(t, errors.Join(err, h.file.Truncate(page*PageSize)))
	_, err = h.file.WriteAt(content[page*PageSize:], page*PageSize)
	noError(t, err)
}

func wantTruncation(t *testing.T, h halfFiled, err error) {
	t.Helper()
	if !errors.As(err, new(*pagetrie.Unreadable)) || !strings.Contains(err.Error(), "overwritten "+h.file.Name()) {
		t.Errorf("got %v, want the truncation of %s", err, h.file.Name())
	}
}

// A write to page 300 is committed, and then undone by the kernel. Nothing may build on the old bytes.
func TestFileThatIsWrittenAgain(t *testing.T) {
	const page = 300
	message := func(h halfFiled, writes bool, end func(PageCount) error) error {
		if err := h.Begin(); err != nil {
			return err
		}
		if writes {
			h.engine.mem[page*PageSize+1]++
		}
		return end(h.size)
	}
	commit := func(h halfFiled) func(PageCount) error {
		return func(size PageCount) error { _, err := h.Commit(size); return err }
	}
	finders := map[string]func(halfFiled) error{
		"commit":       func(h halfFiled) error { return message(h, true, commit(h)) },
		"empty commit": func(h halfFiled) error { return message(h, false, commit(h)) },
		"rollback":     func(h halfFiled) error { return message(h, false, h.Rollback) },
		"audit":        func(h halfFiled) error { return h.Audit(0, h.size) },
		"scrub":        func(h halfFiled) error { _, err := scrubAll(h.store); return err },
		"check":        func(h halfFiled) error { return h.store.CheckFiles() },
	}

	for _, tracker := range Trackers() {
		for name, find := range finders {
			t.Run(string(tracker)+"/"+name, func(t *testing.T) {
				h := newHalfFiled(t, tracker, 1024)
				writePages(t, h.engine, h.Memory, 7, page)
				before := h.Version()

				h.rewrite(t, page-100)
				wantTruncation(t, h, find(h))
				if h.Version() != before {
					t.Error("the memory has a new version")
				}
			})
		}
	}
}

// interruptedMechanism calls interrupt when a commit has begun, before it collects the dirty pages.
type interruptedMechanism struct {
	Mechanism
	interrupt func()
}

func (m interruptedMechanism) Collect(runs []PageRun) ([]PageRun, error) {
	m.interrupt()
	return m.Mechanism.Collect(runs)
}

func TestFileThatIsWrittenAgainDuringACommit(t *testing.T) {
	for _, tracker := range []Tracker{TrackerCompare, TrackerCow} { // the second then finds no candidate
		h := newHalfFiled(t, tracker, 1024)
		h.tracker = interruptedMechanism{Mechanism: h.tracker, interrupt: func() { h.rewrite(t, 0) }}
		noError(t, h.Begin())
		h.engine.mem[300*PageSize]++

		_, err := h.Commit(h.size)
		wantTruncation(t, h, err)
	}
}

// These leave the written pages in place, so they must not stop a replica.
func TestHarmlessChangesOfAFile(t *testing.T) {
	for name, change := range map[string]func(*os.File) error{
		"its bytes in place": func(f *os.File) error {
			content, _ := os.ReadFile(f.Name())
			_, err := f.WriteAt(content, 0)
			return err
		},
		"a longer file, and its old length": func(f *os.File) error {
			return errors.Join(f.Truncate(600*PageSize), f.Truncate(512*PageSize))
		},
		"another file under its name": func(f *os.File) error {
			return errors.Join(os.Remove(f.Name()), os.WriteFile(f.Name(), nil, 0o644))
		},
	} {
		h := newHalfFiled(t, Fastest(), 1024)
		writePages(t, h.engine, h.Memory, 7, 511)
		noError(t, change(h.file))

		writePages(t, h.engine, h.Memory, 8, 0)
		if err := errors.Join(h.store.CheckFiles(), h.Audit(0, h.size)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A file that is still short may be whole in a moment, so it must not be reported to PageArea.Damaged.
func TestShortFileIsNotBlamed(t *testing.T) {
	h := newHalfFiled(t, TrackerCompare, 1024)
	h.store.fileOf(h.first).onCorruption = func(PageCount) error { return errors.New("quarantined") }
	noError(t, h.file.Truncate(0))

	_, err := scrubAll(h.store)
	wantTruncation(t, h, err)
	wantTruncation(t, h, h.store.Verify(h.first))
}

// BenchmarkCanaries measures the checks of one commit, for a memory with the most files that a merge leaves.
func BenchmarkCanaries(b *testing.B) {
	for name, files := range map[string]int{"one file": 1, "57 files": 57} {
		b.Run(name, func(b *testing.B) {
			m := &Memory{layout: &layout{}, extents: files}
			for range files {
				file, err := os.CreateTemp(b.TempDir(), "")
				if err != nil {
					b.Fatal(err)
				}
				mapped := &backing{file: file, pages: 1}
				if err := errors.Join(file.Truncate(PageSize), mapped.plantCanary()); err != nil {
					b.Fatal(err)
				}
				defer mapped.close()
				m.layout.files = append(m.layout.files, mapped)
			}

			for b.Loop() {
				for range 2 { // before the commit, and after it
					if err := m.checkFiles(); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
