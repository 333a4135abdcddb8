//go:build cgo

package memstore

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// changePage changes one byte of a file's page in place.
func changePage(t *testing.T, file *os.File, page int) {
	t.Helper()
	_, err := file.WriteAt([]byte{0xee}, int64(page)*PageSize+100)
	noError(t, err)
}

func wantCorruptPage(t *testing.T, err error, page int) {
	t.Helper()
	place := fmt.Sprintf("at offset %d of", page*PageSize)
	if !errors.As(err, new(*pagetrie.Unreadable)) || !strings.Contains(err.Error(), place) {
		t.Errorf("got %v, want corruption of page %d", err, page)
	}
}

func scrubAll(s *Store) (total PageCount, err error) {
	for read, err := range s.Scrub() {
		if err != nil {
			return total, err
		}
		total += read
	}
	return total, nil
}

func TestPageThatChangesAfterItsVerification(t *testing.T) {
	const page = 300
	finders := map[string]func(halfFiled) error{
		"audit": func(h halfFiled) error { return h.Audit(0, h.size) },
		"commit": func(h halfFiled) error {
			if err := h.Begin(); err != nil {
				return err
			}
			for i := range 400 { // enough for parallel hashing
				h.engine.mem[i*PageSize]++
			}
			_, err := h.Commit(h.size)
			return err
		},
	}

	for _, tracker := range Trackers() {
		for name, find := range finders {
			t.Run(string(tracker)+"/"+name, func(t *testing.T) {
				h := newHalfFiled(t, tracker, 1024)
				noError(t, h.Audit(0, h.size))
				before := h.Version()

				changePage(t, h.file, page)
				wantCorruptPage(t, find(h), page)
				if h.Version() != before || h.Begin() == nil {
					t.Error("the memory has a new version, or is still usable")
				}
			})
		}
	}
}

// A file's page that the version has replaced is not verified any more. A memory must stop mapping it, also if the
// replacement has the same bytes, as after a write that a later message has undone.
func TestReplacedPageIsNoLongerMapped(t *testing.T) {
	const page = 300
	for _, tracker := range Trackers() {
		for _, how := range []string{"advance", "attach"} {
			t.Run(string(tracker)+"/"+how, func(t *testing.T) {
				h := newHalfFiled(t, tracker, 1024)
				next := Version{Size: h.size, Pages: h.version.Pages.Insert(page, add(t, h.store, 1))}
				m := h.Memory
				if how == "advance" {
					if a, ok := atWork(h.tracker).(*adaptive); ok {
						a.limits.armPage = 0 // the next message arms it
						writePages(t, h.engine, m, 1, 0)
					}
					noError(t, m.Advance(next))
				} else {
					noError(t, m.Detach())
					var err error
					m, err = Attach(MemoryConfig{Store: h.store, Tracker: tracker, Base: h.base,
						Reserved: h.size.Bytes(), Size: h.size.Bytes(), Version: next, Like: h.Memory})
					noError(t, err)
					defer m.Detach()
				}

				changePage(t, h.file, page)
				noError(t, m.Begin())
				if !bytes.Equal(m.page(page), testPage(1)) {
					t.Error("the memory shows the change of the file")
				}
				noError(t, m.Rollback(m.size))
			})
		}
	}
}

func TestVerifyAndScrubNameTheCorruptPage(t *testing.T) {
	for _, page := range []int{0, 15, 16, scrubPages - 1, scrubPages, 103} {
		for _, truncate := range []bool{false, true} {
			h := newHalfFiled(t, TrackerCompare, 208)
			handles := []pagetrie.Value{0, add(t, h.store, 2)}
			for _, handle := range h.version.Pages.All() {
				handles = append(handles, handle)
			}
			read, err := scrubAll(h.store)
			if err := errors.Join(err, h.store.Verify(handles...)); err != nil || read != 104 {
				t.Fatalf("valid file: read %d pages, error %v", read, err)
			}

			if truncate {
				noError(t, h.file.Truncate(int64(page)*PageSize))
			} else {
				changePage(t, h.file, page)
			}
			wantCorruptPage(t, h.store.Verify(handles...), page)
			_, err = scrubAll(h.store)
			wantCorruptPage(t, err, page)
			_, err = h.store.Copy(h.version)
			wantCorruptPage(t, err, page)
		}
	}
}

func TestScrubIgnoresFreedPages(t *testing.T) {
	h := newHalfFiled(t, TrackerCompare, 1024)
	pin := h.store.Pin()
	writePages(t, h.engine, h.Memory, 7, 300)
	changePage(t, h.file, 300)

	_, err := scrubAll(h.store)
	wantCorruptPage(t, err, 300) // a query could still read it

	pin.Release()
	_, err = scrubAll(h.store)
	noError(t, errors.Join(err, h.Audit(0, h.size)))
}

func TestScrubEndsWithItsFiles(t *testing.T) {
	for name, end := range map[string]func(halfFiled){
		"dropped": func(h halfFiled) { h.store.Drop(h.version) },
		"closed":  func(h halfFiled) { noError(t, h.store.Close()) },
	} {
		h := newHalfFiled(t, TrackerCompare, 1024)
		noError(t, h.Detach())
		steps := 0
		for _, err := range h.store.Scrub() {
			steps++
			if err != nil || steps > 1 {
				t.Fatalf("%s: step %d, error %v", name, steps, err)
			}
			end(h)
		}
		if steps == 0 {
			t.Errorf("%s: nothing was read", name)
		}
	}
}

func TestScrubOfAnUnreadableSector(t *testing.T) {
	h := newHalfFiled(t, TrackerCompare, 32)
	bad, err := os.Open("/proc/self/mem") // reading address 0 fails with EIO
	if err != nil {
		t.Skip(err)
	}
	b := h.store.fileOf(h.first)
	noError(t, b.file.Close())
	b.file = bad

	_, err = scrubAll(h.store)
	wantCorruptPage(t, err, 0)
}
