package fsmtest

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// register is a model: "r" reads it, "x" writes an x.
type register struct{ value byte }

func (m *register) Do(operation []byte) any {
	if operation[0] != 'r' {
		m.value = operation[0]
		return nil
	}
	return int(m.value)
}

// fits tries every order of the calls, with and without those whose outcome is unknown.
func fits(calls []*request, m register) bool {
	if !slices.ContainsFunc(calls, func(c *request) bool { return c.answer != nil }) {
		return true
	}
	for i, c := range calls {
		if slices.ContainsFunc(calls, func(other *request) bool { return other.ended < c.began }) {
			continue
		}
		next := m
		if answer := new(image.Rule).Reply(next.Do(c.operation)); c.answer != nil && answer.Sum != c.answer.Sum {
			continue
		}
		if fits(slices.Delete(slices.Clone(calls), i, i+1), next) {
			return true
		}
	}
	return false
}

// history generates up to six calls that overlap. Most answers are those of one order, and some are not.
func history(r *rand.Rand) []*request {
	calls := make([]*request, 2+r.IntN(5))
	var moments []int
	for i := range calls {
		moments = append(moments, i, i)
	}
	r.Shuffle(len(moments), func(i, j int) { moments[i], moments[j] = moments[j], moments[i] })
	var m register
	for at, i := range moments {
		switch c := calls[i]; {
		case c == nil:
			calls[i] = &request{operation: []byte{"rrab"[r.IntN(4)]}, began: at, ended: never}
		case r.IntN(5) > 0: // or there is no answer
			c.ended, c.answer = at, new(image.Rule).Reply(m.Do(c.operation))
			if c.operation[0] == 'r' && r.IntN(4) == 0 {
				c.answer = new(image.Rule).Reply(int("\x00ab"[r.IntN(3)]))
			}
		}
	}
	slices.SortFunc(calls, func(a, b *request) int { return a.began - b.began })
	return calls
}

// TestMisfitsAgreesWithAllOrders compares the search with one that tries everything.
func TestMisfitsAgreesWithAllOrders(t *testing.T) {
	rn := &runner{Options: Options{Client: &Client{Model: func() Model { return new(register) }}}}
	r, wrong := rand.New(rand.NewPCG(1, 2)), 0
	const histories = 5000
	for range histories {
		calls := history(r)
		got, decided := rn.checkLinearizable(calls)
		want := fits(calls, register{})
		if (got == nil) != want || !decided {
			for _, c := range calls {
				t.Logf("%s from %d to %d: %v", c.operation, c.began, c.ended, c.answer)
			}
			t.Fatalf("there is an order: %v, and %+v was found not to fit", want, got)
		}
		if got != nil {
			wrong++
		}
	}
	if wrong < histories/20 || wrong > histories/2 {
		t.Errorf("%d of %d histories have no order", wrong, histories)
	}
}

// The read is wrong, but only a search through all subsets of the writes could show it.
func TestAnExhaustedSearchIsUndecided(t *testing.T) {
	rn := &runner{Options: Options{Client: &Client{Model: func() Model { return new(register) }}}}
	var calls []*request
	for i := range 16 {
		calls = append(calls, &request{operation: []byte{'a' + byte(i)}, began: i, ended: never})
	}
	calls = append(calls, &request{operation: []byte("r"), began: 20, ended: 21, answer: new(image.Rule).Reply(int('z'))})
	wrong, decided := rn.checkLinearizable(calls)
	if got := tallyCalls(calls, decided); wrong != nil || got.Undecided != 1 || got.Answers != 0 {
		t.Errorf("misfit %+v, tally %+v: want an undecided cluster", wrong, got)
	}
}

// dice is a model whose state is a generator: "r" reads the next number, and any other operation skips one.
type dice struct{ numbers *rand.Rand }

func (m *dice) Do(operation []byte) any {
	if n := m.numbers.Uint64(); operation[0] == 'r' {
		return n
	}
	return nil
}

// taggedRegister is a model that reuses a type with a local field.
type taggedRegister struct {
	register `lockstep:"-"`
}

// The write has no response, so the search drops it if the model's hash stays the same.
func TestAllStateOfAModelCounts(t *testing.T) {
	for name, model := range map[string]func() Model{
		"PCG":          func() Model { return &dice{rand.New(rand.NewPCG(1, 2))} },
		"ChaCha8":      func() Model { return &dice{rand.New(rand.NewChaCha8([32]byte{}))} },
		"tagged field": func() Model { return new(taggedRegister) },
	} {
		t.Run(name, func(t *testing.T) {
			rn := &runner{Options: Options{Client: &Client{Model: model}}}
			server := model()
			server.Do([]byte("a"))
			calls := []*request{
				{operation: []byte("a"), began: 0, ended: never},
				{operation: []byte("r"), began: 1, ended: 2, answer: rn.rule.Reply(server.Do([]byte("r")))},
			}

			if wrong, decided := rn.checkLinearizable(calls); wrong != nil || !decided {
				t.Errorf("a valid history has the mismatch %+v; decided: %t", wrong, decided)
			}
			rn.Client.validate(t)
		})
	}
}
