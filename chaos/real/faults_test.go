package real

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

func TestEveryKindHasAnInjector(t *testing.T) {
	for _, k := range plan.Kinds(plan.Real) {
		if injectors[k] == nil {
			t.Errorf("%s has no injector", k)
		}
	}
}
