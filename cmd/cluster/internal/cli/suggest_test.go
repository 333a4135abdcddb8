package cli

import "testing"

func TestDistance(t *testing.T) {
	for _, tc := range []struct {
		a, b string
		want int
	}{{"nodes", "nodes", 0}, {"nods", "nodes", 1}, {"ndoes", "nodes", 1}, {"tiem", "time", 1}, {"", "seed", 4}, {"seeds", "speed", 2}, {"plan", "data", 4}} {
		if got := distance(tc.a, tc.b); got != tc.want {
			t.Errorf("%s to %s: %d, want %d", tc.a, tc.b, got, tc.want)
		}
		if got := distance(tc.b, tc.a); got != tc.want {
			t.Errorf("%s to %s: %d, want %d", tc.b, tc.a, got, tc.want)
		}
	}
}
