package plural

import "testing"

func TestPlurals(t *testing.T) {
	for _, c := range [][2]string{
		{Of(0, "run"), "0 runs"},
		{Of(1, "run"), "1 run"},
		{Of(uint64(1200), "run"), "1200 runs"},
		{Of(2, "retry"), "2 retries"},
		{Of(2, "key"), "2 keys"},
		{Irregular(1, "round was", "rounds were"), "1 round was"},
		{Irregular(2, "round was", "rounds were"), "2 rounds were"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}
