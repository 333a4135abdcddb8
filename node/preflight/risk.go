package preflight

import (
	"fmt"
	"slices"
)

// Risk names a reason to refuse an upgrade. The user accepts it by that name.
type Risk string

const (
	// BrokenInvariants lets an upgrade stay although it breaks an invariant.
	BrokenInvariants Risk = "broken-invariants"
	// BrokenClients is that deployed clients read or send wrong values without an error.
	BrokenClients Risk = "broken-clients"
	// IgnoredArg is that the saved state overrides a value that the upgrade's argument changes.
	IgnoredArg Risk = "ignored-arg"
	// LowMemory is that the upgrade may need more memory than a replica has.
	LowMemory Risk = "low-memory"
	// LostHeap is that no hook saves the state of a module in another language.
	LostHeap Risk = "lost-heap"
)

// Risks returns all risks.
func Risks() []Risk { return []Risk{BrokenInvariants, BrokenClients, IgnoredArg, LowMemory, LostHeap} }

// Flag returns the arguments of a command that accept r.
func (r Risk) Flag() string { return "--accept " + string(r) }

// Finding is a risk that an upgrade runs.
type Finding struct {
	Risk Risk `json:"risk"`
	// Problems has a sentence for each instance.
	Problems []string `json:"problems"`
	// Fix says how to avoid the risk.
	Fix string `json:"fix"`
}

// Report has the results of the checks.
type Report struct {
	// Findings refuse the upgrade.
	Findings []Finding
	// Warnings do not. They include the problems of an accepted BrokenClients or LowMemory. The other risks are not
	// checked once they are accepted.
	Warnings []string
}

// Add adds f to the findings, or to the warnings if its risk is accepted. It ignores a finding without problems.
func (r *Report) Add(f Finding, accepted []Risk) {
	switch {
	case len(f.Problems) == 0:
	case slices.Contains(accepted, f.Risk):
		r.Warnings = append(r.Warnings, f.Problems...)
	default:
		r.Findings = append(r.Findings, f)
	}
}

// Lines returns the findings for the user: each one's problems, its fix, and the flag that accepts it.
func Lines(findings []Finding) (lines []string) {
	for _, f := range findings {
		lines = append(lines, f.Problems...)
		lines = append(lines, f.Fix,
			fmt.Sprintf("To upgrade anyway, add %s (over HTTP, accept=%s).", f.Risk.Flag(), f.Risk))
	}
	return lines
}
