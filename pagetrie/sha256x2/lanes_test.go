package sha256x2

import (
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"testing"
)

// checkAll compares SumSuffixAll and SumPaddedAll with crypto/sha256.
func checkAll(t *testing.T, messages [][]byte, suffix []byte) {
	t.Helper()

	// One more sum than messages shows a write for a spare lane.
	want := make([][Size]byte, len(messages)+1)
	var padded [][]byte
	var lengths []int
	for i, m := range messages {
		text := slices.Concat(m, suffix)
		want[i] = sha256.Sum256(text)
		padded = append(padded, Pad(text))
		lengths = append(lengths, len(m))
	}

	got := make([][Size]byte, len(want))
	SumSuffixAll(got, messages, suffix)
	if !slices.Equal(got, want) {
		t.Fatalf("SumSuffixAll of %v bytes, suffix of %d: %x, want %x", lengths, len(suffix), got, want)
	}

	clear(got)
	SumPaddedAll(got, padded)
	if !slices.Equal(got, want) {
		t.Fatalf("SumPaddedAll of %v bytes, each with %d more: %x, want %x", lengths, len(suffix), got, want)
	}
}

// TestAllWithEveryCount fills every number of lanes, with suffixes whose padding takes one block and two.
func TestAllWithEveryCount(t *testing.T) {
	data := randomBytes(9, 40*4097)
	for _, length := range []int{0, 1, 64, 100, 128, 4096} {
		var messages [][]byte
		for i := range 2*Lanes + 4 {
			for _, suffix := range []int{0, 55, 56, MaxSuffix} {
				checkAll(t, messages, data[:suffix])
			}
			messages = append(messages, data[i*4097:][:length]) // each has another alignment
		}
	}
}

func TestAllWithMixedLengths(t *testing.T) {
	r := rand.New(rand.NewPCG(10, 10))
	data := randomBytes(10, 2*longestCall)
	for range 300 {
		unit := []int{1, blockSize}[r.IntN(2)]
		messages := make([][]byte, r.IntN(40))
		for i := range messages {
			messages[i] = data[r.IntN(1000):][:r.IntN(1300/unit)*unit]
		}
		checkAll(t, messages, data[:r.IntN(MaxSuffix+1)])
	}

	const long = longestCall + blockSize
	checkAll(t, [][]byte{data[:long], data[1:][:long], data[2:][:long]}, nil)
}

func TestAllRefusesBadArguments(t *testing.T) {
	block := Pad(nil)
	three := [][]byte{block, block, block}
	sums := make([][Size]byte, 4)
	for name, f := range map[string]func(){
		"long suffix":            func() { SumSuffixAll(sums, three, make([]byte, MaxSuffix+1)) },
		"too few sums":           func() { SumSuffixAll(sums[:2], three, nil) },
		"too few sums, padded":   func() { SumPaddedAll(sums[:2], three) },
		"empty message":          func() { SumPaddedAll(sums, append(three, nil)) },
		"message is not a block": func() { SumPaddedAll(sums, append(three, block[:63])) },
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("no panic")
				}
			}()
			f()
		})
	}
}
