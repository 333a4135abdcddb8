//go:build linux && amd64

package exact

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"syscall"
)

// The host decides which pages of a program are resident. It reclaims file pages at any time, maps as many pages around
// a faulting page as its page cache holds, and forms huge pages if it has free ones. A program that asks for the
// resident pages does more or less work, and even one more allocation moves a garbage collection.
//
// So in a sealed run all pages look resident, and there are no huge pages. Scans for written or copied pages go to the
// kernel: only the program changes their result. See mincore(2), PAGEMAP_SCAN(2const) and PR_SET_THP_DISABLE(2const).

// pagemapScan is the request PAGEMAP_SCAN of ioctl. The other constants are its categories of pages.
const (
	pagemapScan   = 0xc0606610
	pageIsPresent = 1 << 3
	pageIsSwapped = 1 << 4
)

// scanRequest is struct pm_scan_arg.
type scanRequest struct {
	Size, Flags, Start, End, WalkEnd uint64
	Regions, MaxRegions, MaxPages    uint64
	Inverted, AllOf, AnyOf, Returned uint64
}

// scanRegion is struct page_region.
type scanRegion struct{ Start, End, Categories uint64 }

// setMemoryMerge is the option PR_SET_MEMORY_MERGE of prctl.
const setMemoryMerge = 67

// disablePageMerging turns transparent huge pages and samepage merging (KSM) off for the program and its descendants.
// With either, the host decides which pages are private and which map the zero page.
func (m *image) disablePageMerging() error {
	_, _ = m.in.call(syscall.SYS_PRCTL, setMemoryMerge, 0, 0, 0, 0) // a kernel without the option has nothing to undo

	const setTHPDisable = 41
	if _, err := m.in.call(syscall.SYS_PRCTL, setTHPDisable, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("disable huge pages (prctl): %w", err)
	}
	return nil
}

// answerResidency reports whether the thread's system call is mincore or PAGEMAP_SCAN, and answers it if it asks for
// resident pages. These calls take no virtual time.
func (t *thread) answerResidency() bool {
	switch {
	case t.call() == syscall.SYS_MINCORE:
		t.answerMincore()
	case t.call() == syscall.SYS_IOCTL && uint32(t.argument(1)) == pagemapScan:
		t.answerScan()
	default:
		return false
	}
	return true
}

// answerMincore answers mincore with a vector in which every page is resident.
func (t *thread) answerMincore() {
	const batch = 1 << 20 // pages; the length comes from the program, and may be absurd
	to, pages := t.argument(2), (t.argument(1)+pageSize-1)/pageSize
	resident := bytes.Repeat([]byte{1}, int(min(pages, batch)))
	for done := uint64(0); done < pages; done += batch {
		if !writeMemory(t.proc.id, to+done, resident[:min(pages-done, batch)]) {
			t.fail(syscall.EFAULT)
			return
		}
	}
	t.answer(0)
}

// answerScan answers a PAGEMAP_SCAN for resident pages with its whole range.
func (t *thread) answerScan() {
	var q scanRequest
	at, data := t.argument(2), make([]byte, binary.Size(q))
	if !readMemory(t.proc.id, at, data) {
		return // the kernel reports the bad address
	}
	_, _ = binary.Decode(data, binary.LittleEndian, &q) // data has the size of q
	if !q.selectsResident() || q.MaxRegions == 0 || q.Start >= q.End {
		return
	}

	q.WalkEnd = q.End
	if q.MaxPages != 0 && q.MaxPages < (q.End-q.Start)/pageSize {
		q.WalkEnd = q.Start + q.MaxPages*pageSize
	}
	region := scanRegion{Start: q.Start, End: q.WalkEnd, Categories: q.Returned & pageIsPresent}
	if !t.proc.writeStruct(q.Regions, region) || !t.proc.writeStruct(at, q) {
		t.fail(syscall.EFAULT)
		return
	}
	t.answer(1)
}

// selectsResident reports whether the scan selects all resident pages, and changes nothing.
func (q *scanRequest) selectsResident() bool {
	all := q.AllOf == pageIsPresent && q.AnyOf == 0
	either := q.AllOf == 0 && q.AnyOf&^pageIsSwapped == pageIsPresent
	return (all || either) && q.Inverted == 0 && q.Flags == 0
}

// writeStruct writes a struct of integers to the process's memory, and reports whether it could.
func (p *process) writeStruct(at uint64, value any) bool {
	data, err := binary.Append(nil, binary.LittleEndian, value)
	return err == nil && writeMemory(p.id, at, data)
}
