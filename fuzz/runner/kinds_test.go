package runner

import (
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

func TestEitherGuessAtKindsSuffices(t *testing.T) {
	d := &dispatch{all: make([]metadata.Branch, 5), centers: []int{0, 1, 2, 3, 4}}
	d.Branches, d.Widest = d.all[:3], d.all[3:]
	a := &App{Canister: &Canister{}, Last: &Release{}}

	for _, c := range []struct {
		succeeded []int
		kinds     int
		tooFew    bool
	}{
		{succeeded: []int{0}, kinds: 3, tooFew: true},
		{succeeded: []int{0, 3}, kinds: 2},
		{succeeded: []int{0, 1, 3}, kinds: 3},
	} {
		total := &Stats{Centers: make([]Counts, 5)}
		for _, center := range c.succeeded {
			total.Centers[center].Succeeded = 1
		}
		n := &NamedCounts{branchesRecorded: true}
		a.useBranches(&Method{dispatch: d}, n, total, false)
		if len(n.Commands) != c.kinds || n.missesMostKinds() != c.tooFew {
			t.Errorf("%+v: got %d kinds, too few: %t", c, len(n.Commands), n.missesMostKinds())
		}
	}
}
