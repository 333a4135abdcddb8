//go:build wasip1

package guest

import "unsafe"

//go:wasmimport ic0 msg_arg_data_size
func msgArgDataSize() uint32

//go:wasmimport ic0 msg_arg_data_copy
func msgArgDataCopy(to *byte, offset, size uint32)

//go:wasmimport ic0 msg_reply_data_append
func msgReplyDataAppend(data *byte, size uint32)

//go:wasmimport ic0 msg_reply
func msgReply()

//go:wasmimport ic0 msg_reject
func reject(text string)

//go:wasmimport ic0 trap
func trap(text string)

//go:wasmimport ic0 time
func roundTime() int64

//go:wasmimport ic0 canister_version
func canisterVersion() uint64

//go:wasmimport ic0 performance_counter
func performanceCounter(kind uint32) uint64

//go:wasmimport ic0 stable64_size
func stablePages() uint64

//go:wasmimport ic0 stable64_grow
func stableGrow(pages uint64) int64

//go:wasmimport ic0 stable64_read
func stable64Read(to, offset, size uint64)

//go:wasmimport ic0 stable64_write
func stable64Write(offset, from, size uint64)

// stableRead returns size bytes of stable memory.
func stableRead(offset, size uint64) []byte {
	data := make([]byte, size)
	stable64Read(uint64(uintptr(unsafe.Pointer(unsafe.SliceData(data)))), offset, size)
	return data
}

func stableWrite(offset uint64, data []byte) {
	stable64Write(offset, uint64(uintptr(unsafe.Pointer(unsafe.SliceData(data)))), uint64(len(data)))
}

// argument returns the argument of the message.
func argument() []byte { return argumentOfSize(int(msgArgDataSize())) }

func argumentOfSize(size int) []byte {
	arg := make([]byte, size)
	if len(arg) > 0 {
		msgArgDataCopy(unsafe.SliceData(arg), 0, uint32(len(arg)))
	}
	return arg
}

func reply(data []byte) {
	msgReplyDataAppend(unsafe.SliceData(data), uint32(len(data)))
	msgReply()
}
