package workload

import (
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// One in invalidShare calls of a method that takes commands has arbitrary bytes, a damaged command or an unknown kind.
const invalidShare = 20

// generatedCommand generates the argument of a method that decodes commands. It returns nil where arbitrary bytes are
// due, and for any other method.
func generatedCommand(m *command.Method, onlyValid bool, r *rand.Rand) []byte {
	if m == nil || len(m.Forms) == 0 {
		return nil
	}

	form := m.Forms[r.IntN(len(m.Forms))]
	for onlyValid && form.Other && slices.ContainsFunc(m.Forms, func(f *command.Form) bool { return !f.Other }) {
		form = m.Forms[r.IntN(len(m.Forms))]
	}
	if onlyValid || r.IntN(invalidShare) > 0 {
		for tries := 0; form.Other && tries < len(m.Forms); tries++ {
			form = m.Forms[r.IntN(len(m.Forms))]
		}
	} else if damaged := form.Damaged(); !form.Other {
		return append(damaged, nil)[r.IntN(len(damaged)+1)]
	}
	return form.Encode(useHotValues(madeUp(form.Types(), r), r))
}
