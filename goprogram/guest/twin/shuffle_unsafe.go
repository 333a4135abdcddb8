//go:build wasip1

package twin

import "unsafe"

// Each replica's maps have other hash seeds, so the entries of a large map differ in their neighbours too, and not only
// in which comes first. The seed itself cannot change while a map has entries. But an iterator may hold a table that
// the map has outgrown: it then takes only the order of keys from that table, and looks each one up in the map. So a
// range that is given such a table, with the keys shuffled, still sees all deletions and assignments.

// mapIterator is the beginning of a maps.Iter.
type mapIterator struct {
	_     [4]unsafe.Pointer
	_     [3]uint64
	_     uint8
	_     int
	table *mapTable
}

// mapTable is a maps.table.
type mapTable struct {
	_, capacity, _ uint16
	// localDepth is 0 for a table that has all of a map's keys.
	localDepth uint8
	// index is the table's place in the directory, or outgrown.
	index      int
	groups     unsafe.Pointer
	lengthMask uint64
}

const outgrown = -1

// mapDescriptor is the beginning of an abi.MapType. An abi.Type begins with its size.
type mapDescriptor struct {
	_     [48]byte
	_, _  unsafe.Pointer
	group *struct{ size uintptr }
}

// groupControls are the bytes with which a group begins. emptySlot is that of a slot without an entry.
type groupControls = [SmallMap]byte

const emptySlot = 0x80

//go:linkname newarray runtime.newarray
func newarray(elem unsafe.Pointer, n int) unsafe.Pointer

//go:linkname typedmemmove runtime.typedmemmove
func typedmemmove(t, to, from unsafe.Pointer)

const (
	// maxShuffled is the number of groups whose slots the capacity of a table can count.
	maxShuffled = 4096
	// shuffleBudget limits the entries that one message shuffles, since a loop may begin a range for each entry.
	shuffleBudget = 8 * maxShuffled
)

// shuffles reports whether a variant of MapOrder stands for other hash seeds.
func shuffles(variant uint8) bool { return variant%4 == 1 }

// shuffle puts a list into an order that follows from seed. It draws none of the program's random numbers.
func shuffle[T any](list []T, seed uint64) {
	for i := len(list) - 1; i > 0; i-- {
		j := mix(seed, uint64(i)) % uint64(i+1)
		list[i], list[j] = list[j], list[i]
	}
}

// mapSlot is the place of an entry.
type mapSlot struct {
	group unsafe.Pointer
	index int
}

// shuffleRange changes the order of a range that has just begun. The map must have a directory.
//
// Beyond the limits above, only the beginning of the range is varied. That may miss a dependence on neighbours.
func shuffleRange(iterator *mapIterator, t *mapDescriptor, m *mapHeader, variant uint8) {
	if m.used > maxShuffled || message.shuffled+m.used > shuffleBudget {
		return
	}
	message.shuffled += m.used

	slots := m.slots(t)
	shuffle(slots, mix(uint64(m.seed), uint64(variant)))

	// Each entry gets a copy of its group in which all other slots are empty. Versions of Go arrange slots differently.
	length := 1
	for length < len(slots) {
		length *= 2
	}
	groups := newarray(unsafe.Pointer(t.group), length)
	for i := range length {
		group := unsafe.Add(groups, uintptr(i)*t.group.size)
		var controls groupControls
		for slot := range controls {
			controls[slot] = emptySlot
		}
		if i < len(slots) {
			from := slots[i]
			typedmemmove(unsafe.Pointer(t.group), group, from.group)
			controls[from.index] = (*groupControls)(from.group)[from.index]
		}
		*(*groupControls)(group) = controls
	}

	iterator.table = &mapTable{capacity: uint16(length * SmallMap), index: outgrown, groups: groups,
		lengthMask: uint64(length - 1)}
}

// slots returns the places of all entries of a map that has a directory.
func (m *mapHeader) slots(t *mapDescriptor) []mapSlot {
	slots := make([]mapSlot, 0, m.used)
	for i, table := range unsafe.Slice((**mapTable)(m.directory), m.directoryLength) {
		if table.index != i { // a table may fill several places
			continue
		}
		for g := range uintptr(table.lengthMask + 1) {
			group := unsafe.Add(table.groups, g*t.group.size)
			for index, control := range (*groupControls)(group) {
				if control&emptySlot == 0 {
					slots = append(slots, mapSlot{group, index})
				}
			}
		}
	}
	return slots
}
