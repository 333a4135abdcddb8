package fsm

import (
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// storePages splits data into pages, adds them to the store, and returns them as a memory version. Pages that are all
// zero are left out, as in a canister's memory.
func storePages(pages *memstore.Store, data []byte) (memstore.Version, error) {
	var page, zero [memstore.PageSize]byte
	var edit pagetrie.Map
	builder := edit.Edit()
	count := 0
	for ; count*memstore.PageSize < len(data); count++ {
		n := copy(page[:], data[count*memstore.PageSize:])
		clear(page[n:])
		if page == zero {
			continue
		}
		handle, err := pages.Add(page[:])
		if err != nil {
			return memstore.Version{}, err
		}
		builder.Insert(uint64(count), handle)
	}
	size := (memstore.PageCount(count) + pagesPerWasmPage - 1) / pagesPerWasmPage * pagesPerWasmPage
	return memstore.Version{Size: size, Pages: builder.Map()}, nil
}

const pagesPerWasmPage = memstore.WasmPageSize / memstore.PageSize

// loadPages returns the first size bytes of v. It is the inverse of storePages.
func loadPages(pages *memstore.Store, v memstore.Version, size uint64) []byte {
	var handles []pagetrie.Value
	for _, handle := range v.Pages.All() {
		handles = append(handles, handle)
	}
	if err := pages.Verify(handles...); err != nil {
		panic(err) // as Store.Page does
	}

	data := make([]byte, uint64(v.Size)*memstore.PageSize)
	for key, handle := range v.Pages.All() {
		copy(data[key*memstore.PageSize:], pages.Page(handle))
	}
	return data[:size]
}
