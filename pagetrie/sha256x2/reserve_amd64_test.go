//go:build amd64 && linux && !purego && !race

package sha256x2

import (
	"reflect"
	"runtime/debug"
	"slices"
	"testing"
)

// grows says whether f moves the stack when it is called below so many frames.
//
//go:noinline
func grows(frames int, f func()) bool {
	if frames > 0 {
		return grows(frames-1, f)
	}
	before := uintptr(reflect.ValueOf(&frames).UnsafePointer())
	f()
	return before != uintptr(reflect.ValueOf(&frames).UnsafePointer())
}

// growth lists the depths at which f moves the stack of a new goroutine.
func growth(f func()) (depths []int) {
	moved := make(chan bool)
	for frames := range 500 {
		go func() { moved <- grows(frames, f) }()
		if <-moved {
			depths = append(depths, frames)
		}
	}
	return depths
}

// TestRuntimeSeesNoProcessor: a simulated run is the same on all CPU models only if stacks and heap grow alike on them.
func TestRuntimeSeesNoProcessor(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection changes the size of new stacks
	var x, y [Size]byte
	var sums [Lanes + 1][Size]byte
	text := Pad(make([]byte, 200))
	texts := slices.Repeat([][]byte{text}, len(sums))

	for name, f := range map[string]func(){
		"Sum":                func() { Sum(text) },
		"SumSuffix":          func() { SumSuffix(text, x[:]) },
		"SumSuffix2":         func() { SumSuffix2(text, text, x[:]) },
		"SumPadded":          func() { SumPadded(&x, text) },
		"SumPadded2":         func() { SumPadded2(&x, &y, text, text) },
		"SumSuffixAll of 3":  func() { SumSuffixAll(sums[:], texts[:3], x[:]) },
		"SumSuffixAll of 17": func() { SumSuffixAll(sums[:], texts, x[:]) },
		"SumPaddedAll of 3":  func() { SumPaddedAll(sums[:], texts[:3]) },
		"SumPaddedAll of 17": func() { SumPaddedAll(sums[:], texts) },
	} {
		want := growth(f)
		for _, k := range kernels {
			t.Run(name+"/"+k.name, func(t *testing.T) {
				k.use(t)
				if got := growth(f); len(got) == 0 || !slices.Equal(got, want) {
					t.Errorf("the stack grows at %d depths, and at %d with the default kernel", len(got), len(want))
				}
				if n := testing.AllocsPerRun(10, f); n != 0 {
					t.Errorf("%v allocations", n)
				}
			})
		}
	}
}
