//go:build cgo

package memstore_test

import (
	"fmt"
	"reflect"
	"syscall"

	"github.com/lockstep-raft/lockstep/memstore"
)

// One message is committed, and the next is rolled back.
func Example() {
	store, err := memstore.OpenStore(memstore.StoreConfig{})
	check(err)
	defer store.Close()

	// A Wasm engine would reserve this address range.
	const pages, size = 16, 16 * memstore.PageSize
	linear, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	check(err)
	defer syscall.Munmap(linear)
	memory, err := memstore.Attach(memstore.MemoryConfig{
		Store: store, Tracker: memstore.TrackerAuto,
		Base: reflect.ValueOf(linear).Pointer(), Reserved: size, Size: size,
	})
	check(err)
	defer memory.Detach()
	word := linear[3*memstore.PageSize:][:4]

	check(memory.Begin())
	copy(word, "kept")
	commit, err := memory.Commit(pages)
	check(err)
	fmt.Println("dirty pages:", commit.Changed)

	check(memory.Begin())
	copy(word, "lost")
	check(memory.Rollback(pages))
	fmt.Println("after the rollback:", string(word))
	// Output:
	// dirty pages: [3]
	// after the rollback: kept
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
