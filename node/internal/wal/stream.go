package wal

import (
	"errors"
	"slices"
	"sync"
)

const (
	firstSlot   = 4096
	slotBytes   = 64 << 10
	labelBytes  = 12
	extentBytes = slotBytes - labelBytes
	// maxGrowth bounds the slots that are added at a time, and so the delay of the append that needs them.
	maxGrowth = 32
)

// errNoExtent means that no slot holds the requested part of the stream.
var errNoExtent = errors.New("no slot holds this part of the log")

// stream maps the stream of records to the slots of a file. One goroutine at a time writes or releases; others may read
// meanwhile.
type stream struct {
	disk  disk
	salt  uint64
	slots uint64
	free  []int64 // offsets of slots, ascending

	mu      sync.RWMutex     // guards extents
	extents map[uint64]int64 // offsets of slots, by the number of their extent
}

func slotOffset(slot uint64) int64 { return firstSlot + int64(slot)*slotBytes }

// openStream finds out which extent of the stream each slot of the file holds, by reading the label at the start of
// every slot. A slot whose extent lies past the last record stays assigned to it, so that no two slots ever have the
// same extent number.
func openStream(d disk, size int64, h head) (*stream, error) {
	s := &stream{disk: d, salt: h.salt, slots: uint64(max(size-firstSlot, 0) / slotBytes), extents: map[uint64]int64{}}
	if s.slots < h.slots {
		return nil, damaged(size, "is the end of a file that had %d bytes", slotOffset(h.slots))
	}
	var label [labelBytes]byte
	for slot := range s.slots {
		at := slotOffset(slot)
		if _, err := d.ReadAt(label[:], at); err != nil {
			return nil, err
		}
		number := be.Uint64(label[:])
		if be.Uint32(label[8:]) != salted(s.salt, number) || number < h.start.extent() {
			s.free = append(s.free, at)
			continue
		}
		if _, twice := s.extents[number]; twice {
			return nil, damaged(at, "holds extent %d a second time", number)
		}
		s.extents[number] = at
	}
	return s, nil
}

// extent returns the number of the extent that holds p. Numbers start at 1, so that a zeroed label is invalid.
func (p position) extent() uint64 { return uint64(p)/extentBytes + 1 }

// locate returns the file offset of the stream position p, and the number of bytes from there to the end of its slot.
// found is false if no slot holds p.
func (s *stream) locate(p position) (offset int64, room int, found bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	slot, found := s.extents[p.extent()]
	within := int(p % extentBytes)
	return slot + labelBytes + int64(within), extentBytes - within, found
}

// holds reports whether the file has slots for all n bytes of the stream from p on.
func (s *stream) holds(p position, n uint64) bool {
	for n > 0 {
		_, room, found := s.locate(p)
		if !found {
			return false
		}
		p, n = p+position(room), n-min(n, uint64(room))
	}
	return true
}

// read returns the n bytes at p. It checks that the file holds them before it allocates.
func (s *stream) read(p position, n uint64) ([]byte, error) {
	if !s.holds(p, n) {
		return nil, errNoExtent
	}
	data := make([]byte, n)
	for rest := data; len(rest) > 0; {
		offset, room, _ := s.locate(p)
		got, err := s.disk.ReadAt(rest[:min(room, len(rest))], offset)
		if err != nil {
			return nil, err
		}
		p, rest = p+position(got), rest[got:]
	}
	return data, nil
}

func (s *stream) write(p position, data []byte) error {
	for len(data) > 0 {
		if p%extentBytes == 0 {
			if err := s.begin(p.extent()); err != nil {
				return err
			}
		}
		offset, room, _ := s.locate(p)
		n, err := s.disk.WriteAt(data[:min(room, len(data))], offset)
		if err != nil {
			return err
		}
		p, data = p+position(n), data[n:]
	}
	return nil
}

// begin assigns a slot to an extent, and writes the slot's label.
func (s *stream) begin(number uint64) error {
	slot, found := s.extents[number]
	if !found {
		if err := s.grow(); err != nil {
			return err
		}
		slot, s.free = s.free[0], s.free[1:]
		s.mu.Lock()
		s.extents[number] = slot
		s.mu.Unlock()
	}
	_, err := s.disk.WriteAt(be.AppendUint32(be.AppendUint64(nil, number), salted(s.salt, number)), slot)
	return err
}

var emptySlot [slotBytes]byte

// grow adds slots if none is free. It writes zeros: with fallocate, the first write to each block would still change
// metadata.
func (s *stream) grow() error {
	if len(s.free) > 0 {
		return nil
	}
	for range min(s.slots/4+1, maxGrowth) {
		at := slotOffset(s.slots)
		if _, err := s.disk.WriteAt(emptySlot[:], at); err != nil {
			return err
		}
		s.free, s.slots = append(s.free, at), s.slots+1
	}
	return nil
}

// release frees the slots of all extents before a position.
func (s *stream) release(before position) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for number, slot := range s.extents {
		if number < before.extent() {
			s.free = append(s.free, slot)
			delete(s.extents, number)
		}
	}
	slices.Sort(s.free)
}
