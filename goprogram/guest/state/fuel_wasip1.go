package state

//go:wasmimport ic0 performance_counter
func performanceCounter(kind uint32) uint64

func init() {
	usedFuel = func() uint64 { return performanceCounter(0) }
}
