package runner

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// FSMUpgrade is the native judge's verdict on the upgrade of a raft.FSM through its own snapshots and logs.
type FSMUpgrade struct {
	Canister string `json:"canister"`
	// From names the old version.
	From    string          `json:"from"`
	Verdict verdict.Verdict `json:"verdict"`
	// Clauses names the machine and its old version, and gives the reason for the verdict.
	Clauses Summary `json:"-"`
	// Summary is the joined text of Clauses. AddFSMUpgrades sets it.
	Summary string `json:"summary"`
	Steps   uint64 `json:"steps"`
	// Obstacle says why a search could not test the upgrade, or is "".
	Obstacle string `json:"-"`
}

// AddFSMUpgrades puts the verdicts on upgrades into the summary of r, or else at the head of its notes. It must be
// called once, after all judges have added their failures.
func (r *Result) AddFSMUpgrades(upgrades []FSMUpgrade) {
	r.FSMUpgrades = upgrades
	var undecided Summary
	for i, u := range upgrades {
		upgrades[i].Summary = u.Clauses.String()
		if u.Verdict == verdict.Undecided {
			undecided = undecided.And(u.Clauses)
		}
	}

	// An undecided upgrade makes the whole result undecided, unless that is a violation.
	if undecided != nil && r.Verdict != verdict.Violation {
		if r.Verdict == verdict.Undecided {
			undecided = undecided.And(r.Clauses)
		} else {
			r.addNote(wording.Format("note: apart from the upgrade, %s", r.Wording()))
		}
		r.Conclude(verdict.Undecided, undecided)
	}

	// A result that held has every upgrade in its summary. Any other needs notes for those with another verdict.
	var notes []string
	for _, u := range upgrades {
		if r.Verdict != verdict.Held && u.Verdict != r.Verdict {
			notes = append(notes, "note: "+u.Summary)
		}
	}
	r.Notes = append(notes, r.Notes...)

	if len(upgrades) > 0 {
		r.extendPass(r.upgradeSentences())
	}
}

// upgradeSentences returns the summaries of FSMUpgrades, each as a sentence.
func (r *Result) upgradeSentences() (s Summary) {
	for _, u := range r.FSMUpgrades {
		first := u.Clauses[0].Text.String()
		s = s.Then("%s", strings.ToUpper(first[:1])+first[1:]).And(u.Clauses[1:])
	}
	return s
}

// WithoutOld returns a new target in which the named canister has no old release.
func (t *Target) WithoutOld(name string) (*Target, error) {
	cfg := t.Config
	cfg.Canisters = slices.Clone(cfg.Canisters)
	for i := range cfg.Canisters {
		if k := &cfg.Canisters[i]; k.Name == name {
			k.DropOld()
		}
	}
	return NewTarget(cfg)
}

// DropOld makes k begin with the version under test, which gets the argument that its upgrade would have had.
func (k *Canister) DropOld() {
	if k.UpgradeArg != nil {
		k.Arg = k.UpgradeArg
	}
	k.UpgradeArg = nil
	k.Old = nil
	k.OldIsOptional = false
}
