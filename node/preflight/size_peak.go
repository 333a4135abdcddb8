package preflight

import (
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
)

// The memory that a replica needs for an upgrade. They are fitted to the peaks of replicas with 100 to 620 MiB of byte
// slices or records, mapped and not.
const (
	// baseBytes is for the process, the compiler and the machine code of two modules.
	baseBytes = 200 << 20
	// The new memory has the data twice, in saved form and loaded. Like any written memory, it exists in the page
	// store, in the live instance and in the copy for queries.
	copiesOfMemory = 3
	copiesOfData   = 2 * copiesOfMemory
	// A module of 0.9.0 or earlier saves into one growing buffer. With its old memory, that makes twelve copies.
	oldModuleCopies = 11
)

// Peak estimates the bytes of memory that the replica needs to upgrade canister c of the given state. It returns 0 for
// a small memory, and for a module that is known to be no Go package.
func (m *SizeMonitor) Peak(state *fsm.MachineStatus, c fsm.CanisterStatus) uint64 {
	if c.MemoryBytes < leastBytes {
		return 0
	}

	// A count may be seconds old, and an upgrade often follows a load of data at once.
	used := pageBytes(c.PagesUsed)
	data, copies := used, uint64(copiesOfData)
	if f := m.finding(c.ID); f.status.Module == c.Module {
		if !f.isGoPackage {
			return 0
		}
		if f.isOld {
			copies = oldModuleCopies
		}
		if f.heapBytes > 0 {
			data = f.heapBytes + pageBytes(max(c.PagesUsed-f.status.PagesUsed, 0))
		}
	}

	// Mapped pages cost nothing, since the kernel can evict them. The old memory is freed after the upgrade, so only a
	// part of its copies adds to the peak.
	private := memstore.PageCount(state.Pages.Live - state.Pages.Files).Bytes()
	own := min(private, used)
	return baseBytes + copies*data + own + copiesOfMemory*(private-own)
}

func pageBytes(pages int) uint64 { return memstore.PageCount(pages).Bytes() }
