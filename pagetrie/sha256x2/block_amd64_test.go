//go:build amd64 && linux && !purego

package sha256x2

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// kernel is one way to hash.
type kernel struct {
	name              string
	runs              bool // this CPU has its instructions
	accelerated, wide bool
	lanes             int
}

var kernels = []kernel{
	{name: "crypto", runs: true},
	{name: "AVX2", runs: hasAVX2, lanes: 8},
	{name: "AVX-512", runs: hasAVX512, lanes: 16},
	{name: "SHA", runs: hasSHA, accelerated: true},
	{name: "SHA with AVX-512", runs: hasSHA && hasAVX512, accelerated: true, wide: true},
}

// use selects k until the test ends, or skips the test if the CPU cannot run k.
func (k kernel) use(t testing.TB) {
	if !k.runs {
		t.Skip("the processor lacks the instructions")
	}
	before := kernel{accelerated: accelerated, wide: wide, lanes: vectorLanes}
	t.Cleanup(before.set)
	k.set()
}

func (k kernel) set() {
	accelerated = k.accelerated
	wide = k.wide
	vectorLanes = k.lanes
}

// TestKernels runs the tests with every kernel that the CPU can run.
func TestKernels(t *testing.T) {
	for _, k := range kernels {
		t.Run(k.name, func(t *testing.T) {
			k.use(t)
			t.Run("lengths", TestLengths)
			t.Run("pages", TestPages)
			t.Run("alignments", TestAlignments)
			t.Run("random", TestRandom)
			t.Run("every count", TestAllWithEveryCount)
			t.Run("mixed lengths", TestAllWithMixedLengths)
			t.Run("edges of mappings", testEdgesOfMappings)
		})
	}
}

// testEdgesOfMappings hashes messages that begin or end at an inaccessible page. A kernel that reads outside a message
// crashes the test.
func testEdgesOfMappings(t *testing.T) {
	const page = 4096
	area, err := syscall.Mmap(-1, 0, (2*Lanes+1)*page, syscall.PROT_NONE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Munmap(area)

	var pages, padded [][]byte
	var want [][Size]byte
	for i := range Lanes {
		p := area[(2*i+1)*page:][:page:page]
		if err := syscall.Mprotect(p, syscall.PROT_READ|syscall.PROT_WRITE); err != nil {
			t.Fatal(err)
		}
		copy(p, randomBytes(uint64(i), page))
		pages = append(pages, p)

		// The lengths differ, so that lanes end while others go on.
		length := 100 + 150*(i%5)
		message := p[page-PaddedLen(length):][:length]
		want = append(want, sha256.Sum256(message))
		padded = append(padded, Pad(message))
	}

	for n := 1; n <= Lanes; n++ {
		checkAll(t, pages[:n], []byte("tag"))

		sums := make([][Size]byte, n)
		SumPaddedAll(sums, padded[:n])
		if !slices.Equal(sums, want[:n]) {
			t.Fatalf("SumPaddedAll of %d messages: %x, want %x", n, sums, want[:n])
		}
	}
}

// TestDetect compares the detected instruction sets with those that Linux reports.
func TestDetect(t *testing.T) {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		t.Skip(err)
	}
	flags := strings.Fields(string(info))
	has := func(flag string) bool { return slices.Contains(flags, flag) }

	got := [...]bool{hasSHA, hasAVX2, hasAVX512}
	want := [...]bool{has("sha_ni") && has("avx"), has("avx2"), has("avx512f") && has("avx512bw") && has("avx512vl")}
	if got != want {
		t.Errorf("SHA, AVX2 and AVX-512: %v, want %v", got, want)
	}
}

// BenchmarkPages hashes batches of 4 KiB pages with every kernel that the CPU can run.
func BenchmarkPages(b *testing.B) {
	for _, k := range kernels {
		for _, n := range []int{3, Lanes} {
			b.Run(fmt.Sprintf("%s/pages=%d", k.name, n), func(b *testing.B) {
				k.use(b)
				pages := slices.Collect(slices.Chunk(randomBytes(8, n*4096), 4096))
				sums := make([][Size]byte, n)
				for b.Loop() {
					SumSuffixAll(sums, pages, nil)
				}
				if sums[n-1] != sha256.Sum256(pages[n-1]) {
					b.Fatal("wrong digest")
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(n*b.N), "ns/page")
			})
		}
	}
}
