package plan

import (
	"slices"
	"testing"
)

func TestGeneratedCorruptPageFollowsARestart(t *testing.T) {
	for name, tc := range map[string]struct {
		shape Shape
		want  bool
	}{
		"simulated":    {Shape{}, true},
		"real":         {Shape{Layer: Real, Dense: 6}, true},
		"two replicas": {Shape{Replicas: 2}, false},
		"other kinds":  {Shape{Kinds: []Kind{Restart, Kill}}, false},
	} {
		plans := 0
		for seed := range uint64(60) {
			p := Generate(seed, tc.shape)
			i := slices.IndexFunc(p.Faults, func(f Fault) bool { return f.Kind == CorruptPage })
			if i < 0 {
				continue
			}

			plans++
			restarted := slices.ContainsFunc(p.Faults[:i], func(f Fault) bool {
				return f.Kind == Restart && slices.Equal(f.Nodes.Nodes, p.Faults[i].Nodes.Nodes)
			})
			if !restarted || p.Allow != (Allow{}) || !slices.Contains(p.Drawn.Kinds, CorruptPage) {
				t.Errorf("%s, seed %d:\n%s", name, seed, p)
			}
		}
		if (plans > 0) != tc.want {
			t.Errorf("%s: %d plans have the fault", name, plans)
		}
	}
}
