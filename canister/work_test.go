package canister

import (
	"fmt"
	"strings"
	"testing"
)

// TestLargeFunctions: a typical compiled main loop with many locals and blocks compiles in seconds, because most locals
// are live in one block only. Rule set 1 still refuses it. Every rule set refuses a function whose locals are live in
// all blocks.
func TestLargeFunctions(t *testing.T) {
	const locals, blocks, nested = 182, 3080, 770
	function := func(read string) []byte {
		var body strings.Builder
		for i := range blocks {
			fmt.Fprintf(&body, "(block (br_if 0 (i32.const 0)) (local.set %d (i32.const %d)) (drop (local.get %[1]d))", i%locals, i)
			if i%nested == nested-1 {
				body.WriteString(strings.Repeat(")", nested))
			}
		}
		return wat(t, "(module (func (local"+strings.Repeat(" i32", locals)+") (loop "+body.String()+read+"(br 0))))")
	}
	var all strings.Builder
	for i := range locals {
		fmt.Fprintf(&all, "(drop (local.get %d))", i)
	}
	for _, c := range []struct {
		name, read string
		rules      Rules
		refused    bool
	}{{"short lives", "", 1, true}, {"short lives", "", 2, false}, {"long lives", all.String(), 1, true}, {"long lives", all.String(), 2, true}} {
		_, err := Config{Limits: DefaultLimits(), Rules: c.rules}.Prepare(function(c.read))
		if refused := err != nil && strings.Contains(err.Error(), "too much work for the compiler"); refused != c.refused || !refused && err != nil {
			t.Errorf("%s under rule set %d: %v", c.name, c.rules, err)
		}
	}
}
