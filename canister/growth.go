//go:build cgo

package canister

import (
	"fmt"
	"math"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// A program that is refused more memory usually traps without saying why. From growthRules on, the trap's text names
// the limit if the same execution's last attempt to grow was refused.
const growthRules Rules = 3

// forgetRefusals starts an execution. The flags are not in the state, so an earlier execution must not leave them set.
func (in *instance) forgetRefusals() error {
	in.stable.refused = false
	if in.config.Rules < growthRules {
		return nil
	}
	return in.lastGrow.write([]Global{{}})
}

// explainTrap returns the text of a trap, behind the limit that refused growth if there is one.
func (in *instance) explainTrap(text string) string {
	const format = "growth was refused at the limit %s of %d: %s"
	switch p := in.module.Program; {
	case in.config.Rules < growthRules:
		return text
	case uint32(in.lastGrow.read()[0].Lo) == math.MaxUint32 && p.MemoryMax == p.Config.MemoryPages: // not its own maximum
		text = fmt.Sprintf(format, "MemoryBytes", in.config.Limits.MemoryBytes, text)
	case in.stable.refused:
		text = fmt.Sprintf(format, "StableBytes", in.config.Limits.StableBytes, text)
	default:
		return text
	}
	return systemapi.CleanText(text, systemapi.MaxTrapText)
}
