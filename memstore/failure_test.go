//go:build cgo

package memstore

import (
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// TestTooManyMappings writes every second page of a memory, which needs more mappings than the kernel allows. Trackers
// that protect single pages must fall back to another tracker without losing a write.
func TestTooManyMappings(t *testing.T) {
	longtest.Require(t, "exhausts limits of the host")
	if mostMappings() > 200_000 {
		t.Skip("vm.max_map_count is large")
	}
	for _, name := range []Tracker{TrackerNaive, TrackerPrefetch} {
		for _, end := range []string{"commit", "rollback"} {
			t.Run(string(name)+"/"+end, func(t *testing.T) {
				s := openStore(t)
				size := int(mostMappings()+2000) / 16 * 16 * PageSize
				e, err := newEngine(size, size)
				if err != nil {
					t.Fatal(err)
				}
				defer e.close()
				var limit error
				tracker := name.Telling(func(err error) { limit = err })
				m, err := Attach(MemoryConfig{Store: s, Tracker: tracker, Base: addrOf(e.mem), Reserved: uint64(size), Size: uint64(size)})
				if err != nil {
					t.Fatal(err)
				}
				defer m.Detach()
				scatter(t, m, e, 1, end == "commit")
				if limit == nil {
					t.Error("nothing was told of the limit")
				}
				scatter(t, m, e, 2, true)
			})
		}
	}
}

// scatter runs a message that writes x to every second page.
func scatter(t *testing.T, m *Memory, e *engine, x byte, keep bool) {
	t.Helper()
	if err := m.Begin(); err != nil {
		t.Fatal(err)
	}
	for at := 0; at < e.size; at += 2 * PageSize {
		e.mem[at] = x
	}
	if !keep {
		if err := m.Rollback(e.pages()); err != nil {
			t.Fatal(err)
		}
		if e.mem[0] != 0 || m.Version().Pages.Len() != 0 {
			t.Error("something is left of a message that was undone")
		}
		return
	}
	c, err := m.Commit(e.pages())
	if err != nil {
		t.Fatal(err)
	}
	if want := e.size / PageSize / 2; len(c.Changed) != want {
		t.Errorf("%d pages changed, want %d", len(c.Changed), want)
	}
}
