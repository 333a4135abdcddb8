//go:build cgo

package memstore

import (
	"slices"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// below calls f under so many frames.
//
//go:noinline
func below(frames int, f func()) {
	if frames == 0 {
		f()
		return
	}
	below(frames-1, f)
}

// A scan of more than scanVector ranges takes several system calls. Go may move the stack between two of them, at some depths of the caller.
func TestScanAtEveryDepthOfTheStack(t *testing.T) {
	needPagemap(t)
	const pages = 3 * scanVector
	mem, err := unix.Mmap(-1, 0, pages*PageSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(mem)
	_ = unix.Madvise(mem, unix.MADV_NOHUGEPAGE) // a kernel without huge pages refuses
	var want []PageRun
	for i := uint32(0); i < pages; i += 2 {
		mem[i*PageSize], want = 1, append(want, PageRun{i, i + 1})
	}
	m := &Memory{base: uintptr(unsafe.Pointer(&mem[0]))}
	for frames := 0; frames < 2000; frames += 2 {
		var got []PageRun
		done := make(chan struct{})
		go below(frames, func() {
			got, err = populated(m, nil, PageRun{0, pages})
			close(done)
		})
		if <-done; err != nil || !slices.Equal(got, want) {
			t.Fatalf("under %d frames: %d of %d written pages were found, %v", frames, len(got), len(want), err)
		}
	}
}
