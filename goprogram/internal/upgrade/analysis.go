package upgrade

import (
	"go/types"
	"slices"
)

// Program is the part of the user's package that a cluster runs: its constructor, its state and its methods.
type Program struct {
	// New creates the state.
	New *types.Func
	// State is the type of New's first result, a pointer to a defined type.
	State types.Type
	// Methods has the updates, queries and properties.
	Methods []*types.Func
	// Ignored has the package variables that the user allows an upgrade to reset.
	Ignored map[types.Object]bool
	// Directives must have been resolved for State.
	Directives *Directives
}

// Analysis finds what would fail an upgrade of one program. [CheckState] begins it, and [Analysis.Finish] completes it.
type Analysis struct {
	*Source
	Program
	found Findings
}

// CheckState analyzes the state's types and the user's code, and warns of what would fail an upgrade.
func CheckState(s *Source, p Program) *Analysis {
	a := &Analysis{Source: s, Program: p}
	p.Directives.describe(&a.found)

	d := newDigester(s)
	a.checkFields(d)
	a.noteHooks(d)
	a.checkRenames(d)
	if a.found.HasInterfaces {
		s.checkAssertions()
		a.found.Config.Aliases = s.aliases()
	}
	a.found.NamedFunctions = a.namedFunctions(d)
	a.checkVariables(d)
	return a
}

// Finish analyzes the libraries, and returns all findings. It reads every file of every library, so a build that has
// been refused need not call it. It may warn, and refuses nothing. It must be called at most once.
func (a *Analysis) Finish() (*Findings, error) {
	if err := a.findLibraryVariables(); err != nil {
		return nil, err
	}

	config := &a.found.Config
	config.PackageNames = a.packageNames()
	config.Durations = a.durationTypes()
	config.Metrics = a.findMetrics(slices.Concat(a.found.Libraries, a.found.Variables))
	return &a.found, nil
}
