//go:build cgo

package canister

import (
	"fmt"
	"math"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// A program that cannot grow its memory usually traps without saying why. Since rule set growthRules, the trap's text
// names the limit if the execution's last attempt to grow failed.
const growthRules Rules = 3

// forgetRefusals clears the flags that record a failed attempt to grow. They are not replicated, so they must not carry
// over from an earlier execution.
func (in *instance) forgetRefusals() error {
	in.stable.refused = false
	if in.config.Rules < growthRules {
		return nil
	}
	return in.lastGrow.write([]Global{{}})
}

// explainTrap returns a trap's text. If a limit kept a memory from growing, it prefixes the name of that limit.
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
