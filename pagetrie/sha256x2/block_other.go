//go:build !amd64 || purego

package sha256x2

// Without the assembly, crypto/sha256 computes every sum and the block functions are never called.
const accelerated, wide = false, false

const vectorLanes = 0

func reserve() {}

func blocks2(_, _ *[8]uint32, _, _ *byte, _ int) { panic("sha256x2: no SHA instructions") }

func blocks2Wide(_, _ *[8]uint32, _, _ *byte, _ int) { panic("sha256x2: no AVX-512") }

func blocks1(_ *[8]uint32, _ *byte, _ int) { panic("sha256x2: no SHA instructions") }

func blocks16(_ *laneState, _ *[Lanes]*byte, _ int) { panic("sha256x2: no AVX-512") }

func blocks8(_ *laneState, _ *[Lanes]*byte, _ int) { panic("sha256x2: no AVX2") }
