package session

import "testing"

// If the fixtures may differ, an upgrade's test ignores all that follows from them. So an unrelated one must not count.
func TestFixturesDifferOnlyIfOneWasReplaced(t *testing.T) {
	old := Fixtures{Chains: []uint64{1, 2}}
	for name, c := range map[string]struct {
		chains []uint64
		want   bool
	}{
		"equal":    {chains: []uint64{2, 1}},
		"added":    {chains: []uint64{1, 2, 3}},
		"removed":  {chains: []uint64{1}},
		"replaced": {chains: []uint64{1, 3}, want: true},
	} {
		if got := old.MayDiffer(Fixtures{Chains: c.chains}); got != c.want {
			t.Errorf("%s: MayDiffer is %v", name, got)
		}
	}
}
