//go:build linux && amd64

package exact

import (
	"bytes"
	"encoding/binary"
)

// To measure scheduling latency, Go's runtime reads the clock at every eighth change of a goroutine's state. Which
// changes those are depends on all earlier ones, so even an added log line or a stack that grows would shift virtual
// time and change the run. To keep a seed reproducible across such edits, the first freeSamples of these reads after
// each intercepted call do not advance the clock. Later ones must, because a loop around runtime.Gosched reads the
// clock nowhere else.
const (
	// freeSamples is the number of such reads per intercepted call that take no virtual time.
	freeSamples = 64
	// samplesLeft is the address of the count of free reads that remain.
	samplesLeft = clockPage + 32
	// samplingCode is the address of the code that the patched reads call.
	samplingCode = codePage + pageSize/2
)

// patchLatencySampling patches the clock reads in runtime.casgstatus to use code that does not advance the virtual
// clock for the first freeSamples reads. It leaves them alone if their machine code is not as expected.
func (p *process) patchLatencySampling() {
	table := p.functions()
	f, found := table.named("runtime.casgstatus")
	nanotime, reads := table.named("runtime.nanotime1")
	if !found || !reads {
		return
	}

	// While free reads remain, this code returns the time as it is. After that, it jumps to nanotime1.
	code := binary.LittleEndian.AppendUint64([]byte{0x48, 0xb8}, clockPage) // movabs rax, clockPage
	code = append(code,
		0xff, 0x48, samplesLeft-clockPage, // dec dword [rax+32]
		0x78, 9, //                           js usual
		0x48, 0x8b, 0x00, //                  mov rax, [rax]
		0x48, 0x89, 0x44, 0x24, 0x08, //      mov [rsp+8], rax
		0xc3,       //                              ret
		0x48, 0xb8) //                 usual: movabs rax, nanotime1
	code = append(binary.LittleEndian.AppendUint64(code, nanotime.entry), 0xff, 0xe0) // jmp rax

	_ = poke(p.id, samplingCode, code) // fails only if the process was killed

	// The call is followed by code that restores X15 and R14. The new call needs the room of the second, and nanotime1
	// keeps R14.
	restores := []byte{0x45, 0x0f, 0x57, 0xff, 0x64, 0x4c, 0x8b, 0x34, 0x25, 0xf8, 0xff, 0xff, 0xff}
	call := binary.LittleEndian.AppendUint64([]byte{0x48, 0xb8}, samplingCode) // movabs rax, samplingCode
	call = append(call, 0xff, 0xd0, 0x45, 0x0f, 0x57, 0xff, 0x90, 0x90)        // call rax; xorps xmm15, xmm15; nop; nop
	for in := range f.instructions() {
		if in.opcode == opCall && in.target() == nanotime.entry &&
			bytes.HasPrefix(f.code()[in.next-f.entry:], restores) {
			_ = poke(p.id, in.at, call)
		}
	}
}
