package preflight

import (
	"bytes"
	"fmt"
	"math"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

// The fuel that saving and loading take. They are fitted to the states of TestEstimateOfFuel.
const (
	fuelPerObject      = 15_000
	fuelPerPointerByte = 120
	fuelPerValue       = 1400
	bytesPerFuel       = 2
)

// The ceilings of a state's size.
const (
	// maxBytes fits into a module's 4 GiB twice, with the tables of saving and loading.
	maxBytes = 1536 << 20
	// Modules of releases up to 0.9.0 save into one growing buffer, and leave its earlier sizes behind. That fills the
	// memory at 7 to 9 times the state.
	maxOldModuleBytes = 450 << 20
	// maxOldRulesBytes is the cap on writes to stable memory before rule set 8.
	maxOldRulesBytes = 512 << 20
)

// sizedProgram is what decides whether an upgrade succeeds.
type sizedProgram struct {
	name   string
	heap   gostate.Census
	limits canister.Limits
	// isOld is set for a module that does not save its state in parts.
	isOld        bool
	clusterRules fsm.Rules
}

// savesInParts reports whether a Go package's module has the function of package guest that writes the parts. Go keeps
// the names of all functions for its stack traces.
func savesInParts(module []byte) bool {
	binary, _ := canister.ReadModule(module, math.MaxInt32) // it may be gzipped; its installation has checked it
	return bytes.Contains(binary, []byte("/guest.putSaved"))
}

func (p *sizedProgram) fuel() uint64 {
	h := &p.heap
	return (h.PointerObjects+h.PlainObjects)*fuelPerObject + h.PointerBytes*fuelPerPointerByte +
		h.PlainValues*fuelPerValue + h.Bytes/bytesPerFuel
}

func (p *sizedProgram) maxBytes() uint64 {
	ceiling := min(maxBytes*(p.limits.MemoryBytes>>16)>>16, p.limits.StableBytes)
	if p.isOld {
		ceiling = min(ceiling, maxOldModuleBytes)
	}
	if p.clusterRules < fsm.Rules8 {
		ceiling = min(ceiling, maxOldRulesBytes)
	}
	return ceiling
}

// warnings describes each ceiling of which the program has reached half.
func (p *sizedProgram) warnings() (texts []string) {
	if fuel, limit := p.fuel(), p.limits.InstallFuel; fuel >= limit/2 {
		texts = append(texts, fmt.Sprintf("an upgrade may need about %.1f of its %.1f billion units of InstallFuel: "+
			"raise that with cluster limits --program %s InstallFuel=%d",
			float64(fuel)/1e9, float64(limit)/1e9, p.name, 4*max(limit, fuel/1e9*1e9)))
	}

	if size, ceiling := p.heap.Bytes, p.maxBytes(); size >= ceiling/2 {
		advice := "delete data, or split the program, before it gets there"
		switch {
		case p.clusterRules < fsm.Rules8:
			advice = "run this release on all replicas, and then upgrade the program with it"
		case ceiling == maxOldModuleBytes:
			advice = "build it with this release and upgrade it now, so that it can keep more"
		case ceiling < maxBytes:
			advice = "raise its MemoryBytes and StableBytes with cluster limits"
		}
		texts = append(texts, fmt.Sprintf("its heap has %d MiB, and an upgrade can keep about %d MiB: %s",
			size>>20, ceiling>>20, advice))
	}
	return texts
}
