package link

import "testing"

func TestProvisionalIdentity(t *testing.T) {
	origin, foreign := Identity{8: 2}, Identity{8: 4}
	first, second := origin.Complete(Identity{2}), origin.Complete(Identity{4})
	restored, pending := Hello{Identity: origin, Holding: HoldsRounds}, Hello{Identity: first.Provisional()}
	settled := Hello{Identity: first, Settled: true}
	const admitted, later, never = "admitted", "later", "never"
	for name, c := range map[string]struct {
		own, dialer Hello
		want        string
	}{
		"same backup":               {restored, restored, admitted},
		"other backup":              {restored, Hello{Identity: foreign}, never},
		"restored late":             {restored, settled, admitted},
		"old cluster":               {restored, Hello{Identity: foreign.Complete(Identity{}), Settled: true}, never},
		"old cluster, no identity":  {restored, Hello{Holding: HoldsRounds}, never},
		"new replica":               {restored, Hello{}, later},
		"late member as candidate":  {settled, restored, later},
		"holder of the first entry": {settled, pending, admitted},
		"rehearsal":                 {settled, Hello{Identity: second, Settled: true}, never},
	} {
		c.own.From, c.dialer.From = "a", "b"
		c.own.Rules, c.dialer.Rules = OldestRules, OldestRules
		known, got := NewAcquaintances(c.own, func(Mismatch) {}), admitted
		if known.Judge(&c.dialer) != "" {
			got = never
		} else if known.Admit(&c.dialer) != "" {
			got = later
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
