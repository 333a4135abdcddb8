//go:build linux && amd64

package exact

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

// scanPages returns the pages of memory that a PAGEMAP_SCAN selects, as ranges of page numbers.
func scanPages(memory []byte, q scanRequest) (ranges string, err error) {
	pagemap, err := os.Open("/proc/self/pagemap")
	if err != nil {
		return "", err
	}
	defer pagemap.Close()

	start := uint64(uintptr(unsafe.Pointer(&memory[0])))
	q.Size, q.Start, q.End = uint64(unsafe.Sizeof(q)), start, start+uint64(len(memory))
	q.Regions, q.MaxRegions = uint64(uintptr(unsafe.Pointer(&scanned))), uint64(len(scanned))
	n, _, e := syscall.Syscall(syscall.SYS_IOCTL, pagemap.Fd(), pagemapScan, uintptr(unsafe.Pointer(&q)))
	if e != 0 {
		return "", e
	}
	for _, r := range scanned[:n] {
		ranges += fmt.Sprintf("[%d,%d)", (r.Start-start)/pageSize, (r.End-start)/pageSize)
	}
	return ranges, nil
}

// scanned is global because the kernel gets its address as an integer, and a stack may move.
var scanned [8]scanRegion

// resides prints the resident and the copied pages of a mapped file, before and after it loses some as by reclaim.
func resides() {
	const pages, pageIsFile, getTHPDisable = 4, 1 << 2, 42
	file := must(os.CreateTemp("", "pages"))
	must(0, os.Remove(file.Name()))
	must(0, file.Truncate(pages*pageSize))
	memory := must(syscall.Mmap(int(file.Fd()), 0, pages*pageSize, syscall.PROT_READ|syscall.PROT_WRITE,
		syscall.MAP_PRIVATE))
	show := func() {
		var cached [pages]byte
		_, _, e := syscall.Syscall(syscall.SYS_MINCORE, uintptr(unsafe.Pointer(&memory[0])), uintptr(len(memory)),
			uintptr(unsafe.Pointer(&cached)))
		fmt.Println(cached, int(e),
			must(scanPages(memory, scanRequest{AnyOf: pageIsPresent | pageIsSwapped})),
			must(scanPages(memory, scanRequest{AllOf: pageIsPresent, MaxPages: 3})), "copied:",
			must(scanPages(memory, scanRequest{AnyOf: pageIsPresent, AllOf: pageIsFile, Inverted: pageIsFile})))
	}

	show()
	memory[0] = memory[pageSize] + memory[2*pageSize] + memory[3*pageSize] + 1
	show()
	must(0, syscall.Madvise(memory[pageSize:2*pageSize], syscall.MADV_DONTNEED))
	show()

	disabled, _, _ := syscall.RawSyscall6(syscall.SYS_PRCTL, getTHPDisable, 0, 0, 0, 0, 0)
	fmt.Println("huge pages disabled:", disabled)
}

func init() { subjects["resides"] = resides }

// The host reclaims and maps file pages as it likes, so a sealed run must not see which are resident.
func TestSealedPagesLookResident(t *testing.T) {
	needTracing(t)
	page := must(syscall.Mmap(-1, 0, pageSize, syscall.PROT_READ, syscall.MAP_PRIVATE|syscall.MAP_ANON))
	defer syscall.Munmap(page)
	_, err := scanPages(page, scanRequest{AllOf: pageIsPresent})
	facility.Require(t, err, facility.Pagemap, facility.PagemapScan)

	const resident = "[1 1 1 1] 0 [0,4) [0,3) copied: "
	want := resident + "\n" + strings.Repeat(resident+"[0,1)\n", 2) + "huge pages disabled: 1\n<nil> []\n"
	if got := sealed(t, "resides"); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}
