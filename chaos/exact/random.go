//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"slices"
)

// The program's random bytes come from splitmix64, whose state is a word on the clock's page. Each use adds gamma to
// it, and mix turns it into eight bytes. The vDSO's getrandom does this inside the program, since a stop for each use
// would be far slower. Before Linux 6.11 the vDSO lacks that function; the system call is then intercepted and answered
// from the same word.
const (
	// randomWord is the address of the state word.
	randomWord = clockPage + 16
	// gamma is the increment of splitmix64.
	gamma = 0x9e3779b97f4a7c15
)

func (c *clock) seedRandom(seed uint64) {
	binary.LittleEndian.PutUint64(c.page[randomWord-clockPage:], mix(seed+gamma))
}

// fillRandom fills data with the same random bytes that getrandomCode would produce.
func (c *clock) fillRandom(data []byte) {
	word := c.page[randomWord-clockPage:]
	for len(data) > 0 {
		z := binary.LittleEndian.Uint64(word)
		binary.LittleEndian.PutUint64(word, z+gamma)
		data = data[copy(data, binary.LittleEndian.AppendUint64(nil, mix(z))):]
	}
}

// getrandomCode returns the machine code that replaces the vDSO's getrandom. When the program asks it for the size of
// its per-thread state, it reports a small nonzero size, because the program would take zero to mean that the function
// is missing.
func getrandomCode() []byte {
	word := func(code []byte, n uint64) []byte { return binary.LittleEndian.AppendUint64(code, n) }
	fold := func(by byte) []byte {
		// mov rcx, rax; shr rcx, by; xor rax, rcx
		return []byte{0x48, 0x89, 0xc1, 0x48, 0xc1, 0xe9, by, 0x48, 0x31, 0xc8}
	}
	times := func(n uint64) []byte {
		return append(word([]byte{0x48, 0xb9}, n), 0x48, 0x0f, 0xaf, 0xc1) // movabs rcx, n; imul rax, rcx
	}

	// next is the body of the loop: it computes mix of the state word, and stores the eight bytes if they fit.
	next := slices.Concat(
		word([]byte{0x48, 0xb8}, gamma),      //   movabs rax, gamma
		[]byte{0xf0, 0x49, 0x0f, 0xc1, 0x02}, //    lock xadd [r10], rax
		fold(30), times(0xbf58476d1ce4e5b9), fold(27), times(0x94d049bb133111eb), fold(31),
		[]byte{
			0x49, 0x83, 0xf9, 0x08, //              cmp r9, 8
			0x72, 13, //                            jb tail
			0x48, 0x89, 0x07, //                    mov [rdi], rax
			0x48, 0x83, 0xc7, 0x08, //              add rdi, 8
			0x49, 0x83, 0xe9, 0x08, //              sub r9, 8
		})
	next = append(next, 0xeb, byte(-(len(next) + 2 + 5))) // jmp begin

	// A state length of -1, in r8, is the request for the size.
	code := []byte{
		0x49, 0x83, 0xf8, 0xff, //                  cmp r8, -1
		0x75, 23, //                                jne fill
		0xc7, 0x01, 64, 0, 0, 0, //                 mov dword [rcx], 64: bytes of state
		0xc7, 0x41, 4, 3, 0, 0, 0, //               mov dword [rcx+4], PROT_READ|PROT_WRITE
		0xc7, 0x41, 8, 0x22, 0, 0, 0, //            mov dword [rcx+8], MAP_PRIVATE|MAP_ANONYMOUS
		0x31, 0xc0, 0xc3, //                        xor eax, eax; ret
		0x49, 0x89, 0xf1, //                  fill: mov r9, rsi
	}
	code = append(word(append(code, 0x49, 0xba), randomWord),
		0x4d, 0x85, 0xc9, //                 begin: test r9, r9
		0x74, byte(len(next)+14)) //                jz out
	code = append(code, next...)
	return append(code,
		0x88, 0x07, //                        tail: mov [rdi], al
		0x48, 0xc1, 0xe8, 0x08, //                  shr rax, 8
		0x48, 0xff, 0xc7, //                        inc rdi
		0x49, 0xff, 0xc9, //                        dec r9
		0x75, 0xf2, //                              jnz tail
		0x48, 0x89, 0xf0, 0xc3) //             out: mov rax, rsi; ret
}
