package check

import (
	"math/rand/v2"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

func randomCall(r *rand.Rand, rounds uint64) call {
	return call{class: []history.Class{history.Update, history.Query}[r.IntN(2)], round: 1 + r.Uint64N(rounds)}
}

func TestGuidedModelAgreesWithModel(t *testing.T) {
	r, verdicts := rand.New(rand.NewPCG(1, 0)), map[bool]int{}
	for range 2000 {
		ops := make([]porcupine.Operation, 1+r.IntN(6))
		for i := range ops {
			at := r.Int64N(20)
			ops[i] = porcupine.Operation{Input: randomCall(r, 3), Call: at, Return: at + 1 + r.Int64N(20)}
		}
		want := porcupine.CheckOperations(Model(), ops)
		if verdicts[want]++; porcupine.CheckOperations(GuidedModel(ops), ops) != want {
			t.Fatalf("the guided model does not say %v for %v", want, ops)
		}
	}
	if verdicts[true] < 100 || verdicts[false] < 100 {
		t.Errorf("too few cases of one verdict: %v", verdicts)
	}
}

// Model takes longer than anyone waits for this many concurrent calls.
func TestGuidedModelDoesNotBacktrack(t *testing.T) {
	r, ops := rand.New(rand.NewPCG(1, 0)), make([]porcupine.Operation, 120)
	for i := range ops {
		ops[i] = porcupine.Operation{Input: randomCall(r, 10), Call: int64(i), Return: 1000}
	}
	model, steps := GuidedModel(ops), 0
	step := model.Step
	model.Step = func(s, input, output any) (bool, any) {
		if steps++; steps > len(ops)*len(ops) {
			return false, s
		}
		return step(s, input, output)
	}
	if !porcupine.CheckOperations(model, ops) {
		t.Errorf("no order after %d steps", steps)
	}
}
