package state

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// saveWhole is like Save, but joins the parts.
func saveWhole(start *Baseline, now Moment) ([]byte, error) {
	parts, err := Save(start, now)
	return slices.Concat(parts...), err
}

// The parts must have the bytes of a single buffer, wherever they end.
func TestOutputEqualsOneBuffer(t *testing.T) {
	sizes := []int{0, 1, 127, 128, headroom, minPart, sharedSize - 1, sharedSize, maxPart + 1}
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		var o output
		var want []byte
		for range 20 {
			var text []byte
			start := o.beginText()
			for range random.IntN(4) {
				data := bytes.Repeat([]byte{byte(random.Uint32())}, sizes[random.IntN(len(sizes))])
				text = append(text, data...)
				if random.IntN(2) == 0 {
					o.appendShared(data)
				} else {
					o.appendCopy(data)
					clear(data)
				}
			}
			o.endText(start)
			want = appendText(want, string(text))
		}

		if got := slices.Concat(o.take()...); !bytes.Equal(got, want) {
			t.Fatalf("seed %d: the %d bytes differ from the %d of one buffer", seed, len(got), len(want))
		}
	}
}

type archive struct {
	Notes  map[int]string
	Files  [][]byte
	Texts  []string
	Arrays map[int][sharedSize]byte
}

func TestSaveOfALargeStateLeavesLittleGarbage(t *testing.T) {
	a := &archive{Notes: map[int]string{}, Arrays: map[int][sharedSize]byte{1: {1}, 2: {2}}}
	for i := range 4000 {
		a.Notes[i] = strings.Repeat("n", 4000) + strconv.Itoa(i)
	}
	for i := range 8 {
		a.Files = append(a.Files, bytes.Repeat([]byte{byte(i + 1)}, 1<<20))
		a.Texts = append(a.Texts, strings.Repeat(strconv.Itoa(i), 1<<20))
	}
	start := starting(own, func() any { return new(archive) })()
	start.Settle()
	start.root = a

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	parts, err := Save(start, Moment{})
	runtime.ReadMemStats(&after)
	if err != nil {
		t.Fatal(err)
	}

	// Only the notes are copied.
	if got, most := after.TotalAlloc-before.TotalAlloc, uint64(20<<20); got > most {
		t.Errorf("Save allocated %d bytes, want at most %d", got, most)
	}
	if got := load(t, slices.Concat(parts...), func() *archive { return new(archive) }); !reflect.DeepEqual(got, a) {
		t.Error("the loaded state differs")
	}
}
