//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"syscall"
	"testing"
)

// judge runs a filter as the system does, for a call with one argument.
func judge(t *testing.T, program []byte, call uint32, first uint64) uint32 {
	data := binary.LittleEndian.AppendUint32(nil, call)
	data = binary.LittleEndian.AppendUint32(data, 0xc000003e) // amd64
	data = binary.LittleEndian.AppendUint64(data, 0)
	data = append(binary.LittleEndian.AppendUint64(data, first), make([]byte, 5*8)...)
	value := uint32(0)
	for at := 0; at < len(program); at += 8 {
		k := binary.LittleEndian.Uint32(program[at+4:])
		switch binary.LittleEndian.Uint16(program[at:]) {
		case bpfLoad:
			value = binary.LittleEndian.Uint32(data[k:])
		case bpfJumpIfEqual:
			jump := program[at+3]
			if value == k {
				jump = program[at+2]
			}
			at += 8 * int(jump)
		case bpfReturn:
			return k
		}
	}
	t.Fatal("the filter has no end")
	return 0
}

// TestFilterLeavesWishesForAddressesAlone: the race detector needs memory where Go wishes to have it.
func TestFilterLeavesWishesForAddressesAlone(t *testing.T) {
	for _, c := range []struct {
		places bool
		call   uint32
		first  uint64
		want   uint32
	}{
		{true, syscall.SYS_MMAP, 0, retTrace},
		{true, syscall.SYS_MMAP, 0xc0 << 32, retAllow},
		{true, syscall.SYS_MMAP, 4096, retAllow},
		{false, syscall.SYS_MMAP, 0, retAllow},
		{true, syscall.SYS_FUTEX, 0, retTrace},
		{true, syscall.SYS_WRITE, 0, retAllow},
		{true, syscall.SYS_SENDTO, 0, retAllow},
	} {
		if got := judge(t, filter(c.places, false, false), c.call, c.first); got != c.want {
			t.Errorf("places %v, call %d of %x: %x, want %x", c.places, c.call, c.first, got, c.want)
		}
	}
}
