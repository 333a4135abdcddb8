package memstore

import "sync/atomic"

// slotTables are the metadata tables of an arena's slots.
type slotTables struct {
	slots  uint32
	gens   []uint32   // how often the slot was freed; atomic
	hashed []uint32   // generation whose hash is in hashes, 0 for none, hashBusy while one is written; atomic
	hashes [][32]byte // valid while hashed says so
}

const hashBusy = ^uint32(0)

// slabBytes is the unit of arena management: a huge page.
const slabBytes = chunkPages * PageSize

func (b *slotTables) gen(slot uint32) uint32 { return atomic.LoadUint32(&b.gens[slot]) + 1 }

// bump advances a slot's generation, which invalidates its existing handles.
func (b *slotTables) bump(slot uint32) { atomic.AddUint32(&b.gens[slot], 1) }

// setGen raises a free slot's generation.
func (b *slotTables) setGen(slot, gen uint32) { atomic.StoreUint32(&b.gens[slot], gen-1) }
