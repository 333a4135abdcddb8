package program

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// walkUnder returns the results of a walk that do not depend on the rule set. Under pricedLoads, it skips nothing.
func walkUnder(rules uint64, globals int, code []byte) string {
	m := &module{rules: rules, globals: make([]global, globals), memory: new(memory)}
	r := &reader{data: code, end: len(code)}
	s := m.walk(r, body{localCount: 40}, FuncType{}, nil)
	return fmt.Sprint(s.weight, s.work.units(), r.err)
}

func TestSkippingAgreesWithTheDecoder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	number := func(b []byte) []byte { return appendS64(b, random.Int64()>>random.IntN(64)>>(8*random.IntN(8))) }

	valid := 0
	for range 20_000 {
		code := []byte{opI32Const, 1, opIf, blockVoid}
		for range random.IntN(12) {
			op := byte(opDrop + random.IntN(0x36))
			if random.IntN(4) == 0 {
				op = byte(opI32Eqz + random.IntN(0x100-opI32Eqz))
			}
			code = append(code, op)
			if simpleOps[op].aligns == 1 {
				code = append(code, byte(random.IntN(0x42)))
			}
			if simpleOps[op].numbers == 1 {
				code = number(code)
			}
		}
		code = append(code, opEnd, opEnd)

		globals := []int{3, 200}[random.IntN(2)]
		got, want := walkUnder(pricedLoads+1, globals, code), walkUnder(pricedLoads, globals, code)
		if got != want {
			t.Fatalf("%x: got %s, want %s", code, got, want)
		}
		if got[0] != '0' {
			valid++
		}
	}
	if valid < 2000 {
		t.Errorf("only %d bodies were valid", valid)
	}
}

func TestPricedLoadsAreNotSkipped(t *testing.T) {
	code := slices.Concat([]byte{opI32Load, 0, 0}, slices.Repeat([]byte{opNop}, 8), []byte{opEnd})
	m := &module{rules: pricedLoads}
	if s := m.walk(&reader{data: code, end: len(code)}, body{}, FuncType{}, nil); len(s.edits) != 1 {
		t.Errorf("got %d edits, want one for the load", len(s.edits))
	}
}

func TestSkippingStopsAtTheLimitOfWork(t *testing.T) {
	code := append(slices.Repeat([]byte{opI32Eqz}, maxFunctionWork+100), opEnd)
	if got, want := walkUnder(pricedLoads+1, 0, code), walkUnder(pricedLoads, 0, code); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
