//go:build amd64 && !purego && !race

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
	if !accelerated {
		t.Skip("the processor has no SHA instructions")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection changes the size of new stacks
	var x, y [Size]byte
	text := Pad(make([]byte, 200))
	for name, f := range map[string]func(){
		"Sum":        func() { Sum(text) },
		"SumSuffix":  func() { SumSuffix(text, x[:]) },
		"SumSuffix2": func() { SumSuffix2(text, text, x[:]) },
		"SumPadded":  func() { SumPadded(&x, text) },
		"SumPadded2": func() { SumPadded2(&x, &y, text, text) },
	} {
		with, allocations := growth(f), testing.AllocsPerRun(10, f)
		accelerated = false
		without := growth(f)
		allocations += testing.AllocsPerRun(10, f)
		accelerated = true
		if len(with) == 0 || !slices.Equal(with, without) || allocations != 0 {
			t.Errorf("%s: the stack grows at %d depths with SHA instructions, at %d without; %v allocations", name, len(with), len(without), allocations)
		}
	}
}
