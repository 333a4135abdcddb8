package chaosrun

import "testing"

func TestParallelRunsFitTheMemory(t *testing.T) {
	for memory, want := range map[int64]int{256 << 30: 64, 4 << 30: 4, 512 << 20: 1} {
		if got := parallelWithin(64, memory); got != want {
			t.Errorf("%d runs on 64 CPUs with %d MiB, want %d", got, memory>>20, want)
		}
	}
}
