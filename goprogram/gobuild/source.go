package gobuild

import (
	"errors"
	"go/types"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
	"github.com/lockstep-raft/lockstep/goprogram/internal/upgrade"
)

// source is a loaded package with its dependencies, and the diagnostics about it so far.
//
// It selects the program and runs the steps of the analysis in order. Each step has its own type, which takes only what
// it needs from the source: see doc.go.
type source struct {
	*gosource.Code
	diagnostics
	settings *settings
	effects  *effects.Program
	// classifier is a value, so that a copy of the source records its oneofs separately.
	classifier typeClassifier

	// fsm is the raft.FSM that is built as the program. It is nil for an ordinary package.
	fsm *raftfsm.Machine
	// adapter is the text of the file that addAdapter has added to the root package. It is nil if fsm is.
	adapter []byte

	// typeErrors has the errors in a source for the host, which is read before it is compiled.
	typeErrors []types.Error
}

// newSource returns the source of the listed packages, none of which is parsed yet.
func newSource(all []*gosource.Listed, s *settings) *source {
	code := gosource.NewCode(all)
	return &source{Code: code, diagnostics: diagnostics{fset: code.Fset}, settings: s, effects: effects.New(code),
		classifier: typeClassifier{Code: code}}
}

// analyze returns the package's program and its Candid interface, or all refusals.
func (s *source) analyze() (p *program, did string, err error) {
	var analysis *upgrade.Analysis
	p = s.findProgram()

	// describe comes first, since it removes the methods that no message can call.
	if p != nil {
		did = newDescriber(s).describe(p)
		newProgramFinder(s).findPeriods(p)
		newLinter(s).lint(p, s.lintedCode(p))

		// The remaining warnings are about upgrades. They are dropped for a raft.FSM, which its own Raft upgrades
		// through snapshots.
		if s.fsm != nil {
			defer func(kept []string) { s.warnings = kept }(s.warnings)
		}
		analysis = s.checkState(p)
		newCommandFinder(s).findCommands(p)
	}

	if len(s.refusals) > 0 {
		return nil, "", errors.New("the package cannot run in a replica:\n" + strings.Join(s.refusals, "\n"))
	}
	p.upgrades, err = analysis.Finish()
	return p, did, err
}
