package program

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// On arm64, the bundled Cranelift miscompiles a br_table of about 256,000 targets, and Wasmtime's fix refuses more than
// 65,520 (GHSA-mghf-wjfp-p5xm). docs/internals/decisions.md relies on the limit of work to stay below both numbers.
func TestLargeBranchTableIsRefused(t *testing.T) {
	withTable := func(targets int) []byte {
		table := appendU32([]byte{opI32Const, 0, opBrTable}, uint32(targets-1)) // the count leaves out the default
		return withCode(slices.Concat(table, make([]byte, targets))...)
	}

	for _, rules := range []uint64{1, exactWork, moreWork} {
		config := testConfig()
		config.Rules = rules
		if _, err := Prepare(withTable(62_000), config); err != nil {
			t.Errorf("rule set %d, 62,000 targets: %v", rules, err)
		}

		_, err := Prepare(withTable(62_500), config)
		if _, ok := errors.AsType[*Refusal](err); !ok || !strings.Contains(err.Error(), "too much work") {
			t.Errorf("rule set %d, 62,500 targets: got %v, want a refusal for too much work", rules, err)
		}
	}
}
