//go:build amd64 && !purego

package sha256x2

var hasSHA, hasAVX2, hasAVX512 = detect()

// accelerated selects the SHA instructions.
var accelerated = hasSHA

// wide selects blocks2Wide, which relieves the SHA unit of Intel's CPUs. On AMD's Zen 4 it takes a third longer than
// blocks2.
var wide = hasSHA && hasAVX512 && intel()

// vectorLanes selects the vector kernel: 16 for blocks16, 8 for blocks8, and 0 for none.
var vectorLanes = chooseLanes()

func chooseLanes() int {
	switch {
	case hasSHA: // reaches its full speed with two messages
		return 0
	case hasAVX512:
		return 16
	case hasAVX2:
		return 8
	}
	return 0
}

func intel() bool {
	const genu = 'G' | 'e'<<8 | 'n'<<16 | 'u'<<24 // the vendor string is "GenuineIntel"
	_, ebx, _, _ := cpuid(0, 0)
	return ebx == genu
}

// detect reports which instruction sets the kernels can use. The CPU must have the instructions, and the operating
// system must save their registers (Intel 64 manual, volume 1, sections 14.3 and 15.2; volume 2, CPUID).
func detect() (sha, avx2, avx512 bool) {
	const (
		ssse3, sse41, osxsave, avx = 1 << 9, 1 << 19, 1 << 27, 1 << 28 // leaf 1, ECX
		leaf1                      = ssse3 | sse41 | osxsave | avx
		avx2bit, avx512f, shani    = 1 << 5, 1 << 16, 1 << 29 // leaf 7, EBX
		avx512bw, avx512vl         = 1 << 30, 1 << 31
		leaf7                      = avx512f | avx512bw | avx512vl
		xmm, ymm                   = 1 << 1, 1 << 2 // XCR0
		zmm                        = 1<<5 | 1<<6 | 1<<7
	)
	if most, _, _, _ := cpuid(0, 0); most < 7 {
		return false, false, false
	}
	if _, _, ecx, _ := cpuid(1, 0); ecx&leaf1 != leaf1 {
		return false, false, false
	}
	kept := xgetbv()
	if kept&(xmm|ymm) != xmm|ymm {
		return false, false, false
	}

	_, ebx, _, _ := cpuid(7, 0)
	return ebx&shani != 0, ebx&avx2bit != 0, ebx&leaf7 == leaf7 && kept&zmm == zmm
}

// reserve grows the goroutine's stack to the depth that the deepest hashing path needs. Growing a stack consumes random
// numbers from the runtime, which also uses them to order select cases and timers. If growth depended on which path the
// CPU takes, a simulated run would differ between machines. Each exported function calls it once, before it chooses a
// path: a second call further down would reserve more on some paths only.
func reserve()

func cpuid(leaf, subleaf uint32) (eax, ebx, ecx, edx uint32)

// xgetbv returns the low half of XCR0.
func xgetbv() (eax uint32)

// blocks2 runs the compression function over n blocks of 64 bytes at p into a and, at the same time, over n blocks at q
// into b. Preconditions: n > 0.
//
//go:noescape
func blocks2(a, b *[8]uint32, p, q *byte, n int)

// blocks2Wide is a faster blocks2 for Intel CPUs with AVX-512.
//
//go:noescape
func blocks2Wide(a, b *[8]uint32, p, q *byte, n int)

// blocks1 is like blocks2 for one message.
//
//go:noescape
func blocks1(a *[8]uint32, p *byte, n int)

// blocks16 runs the compression function over n blocks of each of 16 messages. It needs AVX-512. Preconditions: n > 0.
//
//go:noescape
func blocks16(state *laneState, messages *[Lanes]*byte, n int)

// blocks8 is like blocks16 for the first 8 lanes. It needs AVX2.
//
//go:noescape
func blocks8(state *laneState, messages *[Lanes]*byte, n int)
