//go:build wasip1

// The program of ../map.mo. An upgrade moves the map through stable memory.
package main

import "encoding/binary"

const (
	valueBytes  = 256
	recordBytes = 4 + valueBytes
)

var (
	values = map[uint32][]byte{}
	puts   uint32
)

func main() {}

//go:wasmexport canister_update_put
func put() {
	key, x := arguments()
	value := make([]byte, valueBytes)
	for i := range value {
		x = x*1664525 + 1013904223
		value[i] = byte(x >> 24)
	}
	values[key] = value
	puts++
	reply(puts)
}

//go:wasmexport canister_query_sum
func sum() {
	first, count := arguments()
	var total uint32
	for i := range count {
		for _, b := range values[first+i] {
			total = total*31 + uint32(b)
		}
	}
	reply(total)
}

//go:wasmexport canister_pre_upgrade
func save() {
	stableGrow(uint32(8+len(values)*recordBytes)/65536 + 1)
	write(0, puts)
	write(4, uint32(len(values)))
	offset := uint32(8)
	for key, value := range values {
		write(offset, key)
		stableWrite(offset+4, &value[0], valueBytes)
		offset += recordBytes
	}
}

//go:wasmexport canister_post_upgrade
func load() {
	puts = read(0)
	for i := range read(4) {
		value := make([]byte, valueBytes)
		stableRead(&value[0], 12+i*recordBytes, valueBytes)
		values[read(8+i*recordBytes)] = value
	}
}

// arguments reads the Candid arguments (nat32, nat32).
func arguments() (uint32, uint32) {
	var b [8]byte
	msgArgDataCopy(&b[0], 8, 8)
	return binary.LittleEndian.Uint32(b[:]), binary.LittleEndian.Uint32(b[4:])
}

func reply(n uint32) {
	msgReplyDataAppend(string(binary.LittleEndian.AppendUint32([]byte("DIDL\x00\x01\x79"), n)))
	msgReply()
}

func write(offset, n uint32) { stableWrite(offset, &binary.LittleEndian.AppendUint32(nil, n)[0], 4) }

func read(offset uint32) uint32 {
	var b [4]byte
	stableRead(&b[0], offset, 4)
	return binary.LittleEndian.Uint32(b[:])
}

//go:wasmimport ic0 msg_arg_data_copy
func msgArgDataCopy(to *byte, offset, size uint32)

//go:wasmimport ic0 msg_reply_data_append
func msgReplyDataAppend(data string)

//go:wasmimport ic0 msg_reply
func msgReply()

//go:wasmimport ic0 stable_grow
func stableGrow(pages uint32) int32

//go:wasmimport ic0 stable_write
func stableWrite(offset uint32, from *byte, size uint32)

//go:wasmimport ic0 stable_read
func stableRead(to *byte, offset, size uint32)
