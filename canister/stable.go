package canister

import (
	"bytes"
	"maps"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// maxStableWrites is the number of stable memory pages that one execution may write: 512 MiB. The pages stay in the
// heap until the execution ends.
const maxStableWrites = 512 << 20 / memstore.PageSize

// maxUpgradeWrites takes its place for the hooks of an upgrade together, from largeUpgradeRules on: 2 GiB.
const maxUpgradeWrites = 2 << 30 / memstore.PageSize

// stableMemory is an execution's view of stable memory: a committed version, overlaid with the pages that the execution
// has written. Its cost is proportional to the pages touched.
type stableMemory struct {
	store   *memstore.Store
	limit   uint64           // maximum size, in 64 KiB pages
	base    memstore.Version // the committed contents when the execution began
	pages   uint64           // current size, in 64 KiB pages
	written map[memstore.PageIndex]*stablePage
	refused bool // the last Grow of this execution failed
	large   bool // maxUpgradeWrites applies
}

type stablePage [memstore.PageSize]byte

var zeroPage stablePage

func newStableMemory(c Config) *stableMemory {
	return &stableMemory{store: c.Store, limit: c.Limits.StableBytes / memstore.WasmPageSize}
}

// begin resets s to a version, discarding any pending writes.
func (s *stableMemory) begin(v memstore.Version) {
	*s = stableMemory{store: s.store, limit: s.limit, base: v, pages: uint64(v.Size / perWasmPage)}
}

// takeOver moves the version and pending writes of from into s.
func (s *stableMemory) takeOver(from *stableMemory) {
	s.base, s.pages, s.written, s.large = from.base, from.pages, from.written, from.large
	from.begin(from.base)
}

// Pages returns the current size, in 64 KiB pages.
func (s *stableMemory) Pages() uint64 { return s.pages }

// Grow adds the given number of 64 KiB pages. It returns false if that would exceed the limit on stable memory.
func (s *stableMemory) Grow(pages uint64) bool {
	if s.refused = s.pages > s.limit || pages > s.limit-s.pages; s.refused {
		return false
	}
	s.pages += pages
	return true
}

// page returns the current contents of a page.
func (s *stableMemory) page(i memstore.PageIndex) []byte {
	if p := s.written[i]; p != nil {
		return p[:]
	}
	return s.before(i)
}

// before returns the contents of a page at the start of the execution.
func (s *stableMemory) before(i memstore.PageIndex) []byte {
	if h, ok := s.base.Pages.Get(uint64(i)); ok {
		return s.store.Page(h)
	}
	return zeroPage[:]
}

// Read copies bytes out of stable memory.
func (s *stableMemory) Read(dst []byte, offset uint64) {
	for len(dst) > 0 {
		page := s.page(memstore.ByteOffset(offset).Page())
		n := copy(dst, page[offset%memstore.PageSize:])
		dst, offset = dst[n:], offset+uint64(n)
	}
}

// Write copies bytes into stable memory.
func (s *stableMemory) Write(offset uint64, src []byte) error {
	if s.written == nil {
		s.written = make(map[memstore.PageIndex]*stablePage)
	}
	for len(src) > 0 {
		i := memstore.ByteOffset(offset).Page()
		p := s.written[i]
		if p == nil {
			switch n := len(s.written); {
			case n == maxStableWrites && !s.large:
				return systemapi.Trap("more than 512 MiB of stable memory written in one execution")
			case n == maxUpgradeWrites:
				return systemapi.Trap("more than 2 GiB of stable memory written in one upgrade")
			}
			p = new(stablePage)
			copy(p[:], s.before(i))
			s.written[i] = p
		}
		n := copy(p[offset%memstore.PageSize:], src)
		src, offset = src[n:], offset+uint64(n)
	}
	return nil
}

// Written counts the pages that the execution has written.
func (s *stableMemory) Written() uint64 { return uint64(len(s.written)) }

// commit stores the pending writes and returns the new version of the stable memory. It tells the store that the
// replaced pages can be freed, except those that the versions in shared still use.
func (s *stableMemory) commit(shared memstore.Shared) (memstore.Version, error) {
	next := memstore.Version{Size: memstore.PageCount(s.pages) * perWasmPage, Pages: s.base.Pages}
	if len(s.written) == 0 {
		s.begin(next)
		return next, nil
	}
	edit := next.Pages.Edit()
	var replaced []pagetrie.Value // for each dirty page; 0 if it was absent
	for _, i := range slices.Sorted(maps.Keys(s.written)) {
		page := s.written[i][:]
		if bytes.Equal(page, s.before(i)) {
			continue
		}
		old, _ := s.base.Pages.Get(uint64(i))
		replaced = append(replaced, old)
		if bytes.Equal(page, zeroPage[:]) {
			edit.Remove(uint64(i))
			continue
		}
		h, err := s.store.Add(page)
		if err != nil {
			return memstore.Version{}, err
		}
		edit.Insert(uint64(i), h)
	}

	// A written page began as a copy of the page that it replaces. If that was corrupt, its new hash would hide it.
	if err := s.store.Verify(replaced...); err != nil {
		return memstore.Version{}, err
	}
	if len(replaced) > 0 {
		next.Pages = edit.Map()
		s.store.SupersedeShared(s.base, next, shared)
	}
	s.begin(next)
	return next, nil
}
