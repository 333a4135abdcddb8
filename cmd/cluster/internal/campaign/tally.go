package campaign

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// Tally is the stored form of a check.Batch, with the failures. In a fuzz campaign a run is one shard's search, the
// marks are the methods with their successful calls, and Steps replaces Rounds and Calls.
type Tally struct {
	// Runs counts the runs by their judgements. Untested counts those of the undecided runs that only tested too
	// little.
	Runs     verdict.Counts              `json:"runs"`
	Untested uint64                      `json:"untested"`
	Rounds   uint64                      `json:"rounds,omitempty"`
	Calls    uint64                      `json:"calls,omitempty"`
	Steps    uint64                      `json:"steps,omitempty"`
	Marks    map[history.MarkName]uint64 `json:"marks"`
	Struck   map[string]uint64           `json:"struck"`
	Causes   []*Cause                    `json:"causes"`
	// Successes counts the calls of the user's methods in a chaos campaign.
	Successes check.Successes `json:"successes,omitempty"`
	Reach
}

// Cause is a group of runs that failed, or were undecided, for the same reason.
type Cause struct {
	Name      string          `json:"name"`
	Judgement verdict.Verdict `json:"judgement"`
	Runs      uint64          `json:"runs"`
	// Examples are the runs with the lowest seeds.
	Examples []Example `json:"examples"`
}

// Example is one run of a Cause.
type Example struct {
	Seed     uint64 `json:"seed"`
	Sentence string `json:"sentence"`
	// IsSearch is set for the search of a chaos campaign. Seed is then the search's own, and none of the campaign's.
	IsSearch bool `json:"is_search,omitempty"`
	// Again is the command that repeats the run. In a Summary, it still lacks "--replay" and the Sequence, if there
	// is one.
	Again string `json:"again"`
	// Report is the run's page, and Sequence is the file that a search saved. Either may be "". In a Summary, they are
	// relative to its folder.
	Report   string `json:"report,omitempty"`
	Sequence string `json:"sequence,omitempty"`
}

// Title names the run.
func (e Example) Title() string {
	if e.IsSearch {
		return "the search"
	}
	return fmt.Sprint("seed ", e.Seed)
}

// endedBeforeSeeds reports whether all runs are searches that found a violation, so that no seed ran.
func (t *Tally) endedBeforeSeeds() bool {
	isSeed := func(e Example) bool { return !e.IsSearch }
	hasSeed := slices.ContainsFunc(t.Causes, func(c *Cause) bool { return slices.ContainsFunc(c.Examples, isSeed) })
	return len(t.Causes) > 0 && !hasSeed && t.Runs.Total() == t.Runs.Of(verdict.Violation)
}

// Limits on a Tally. Further causes are counted together, under the name otherCauses.
const (
	maxCauses   = 100
	maxExamples = 3
	maxName     = 200
	maxSentence = 1000
	otherCauses = "other causes"
)

// SetBatch copies the counts of b, and shares its maps.
func (t *Tally) SetBatch(b *check.Batch) {
	t.Runs, t.Untested, t.Rounds, t.Calls, t.Marks, t.Struck = b.Runs, b.Untested, b.Rounds, b.Calls, b.Marks, b.Struck
	t.Successes = b.Successes
}

func (t *Tally) batch() *check.Batch {
	return &check.Batch{Runs: t.Runs, Untested: t.Untested, Rounds: t.Rounds, Calls: t.Calls, Marks: t.Marks,
		Struck: t.Struck, Successes: t.Successes}
}

// AddFailure counts a run under its cause, and reports whether that is a new one.
func (t *Tally) AddFailure(cause string, j verdict.Verdict, e Example) bool {
	e.Sentence = textfile.Shorten(e.Sentence, maxSentence)
	known := len(t.Causes)
	t.addCause(&Cause{Name: textfile.Shorten(cause, maxName), Judgement: j, Runs: 1, Examples: []Example{e}})
	return len(t.Causes) > known
}

func (t *Tally) addCause(c *Cause) {
	find := func(name string) int {
		return slices.IndexFunc(t.Causes, func(k *Cause) bool { return k.Name == name && k.Judgement == c.Judgement })
	}
	name := c.Name
	if find(name) < 0 && len(t.Causes) >= maxCauses {
		name = otherCauses
	}
	if find(name) < 0 {
		t.Causes = append(t.Causes, &Cause{Name: name, Judgement: c.Judgement})
	}
	k := t.Causes[find(name)]
	k.Runs, k.Examples = k.Runs+c.Runs, append(k.Examples, c.Examples...)
	slices.SortStableFunc(k.Examples, func(a, b Example) int { return cmp.Compare(a.Seed, b.Seed) })
	k.Examples = k.Examples[:min(len(k.Examples), maxExamples)]
}

// add adds another tally. The maps of t must not be nil.
func (t *Tally) add(other *Tally) {
	for j, n := range other.Runs {
		t.Runs[j] += n
	}
	t.Untested, t.Steps = t.Untested+other.Untested, t.Steps+other.Steps
	t.Rounds, t.Calls = t.Rounds+other.Rounds, t.Calls+other.Calls
	t.Successes = t.Successes.Plus(other.Successes)
	t.Reach = t.Reach.Plus(other.Reach)
	for m, n := range other.Marks {
		t.Marks[m] += n
	}
	for kind, n := range other.Struck {
		t.Struck[kind] += n
	}
	for _, c := range other.Causes {
		t.addCause(c)
	}
}

// Paths lists the rare code paths of a campaign.
type Paths struct {
	// Reachable are reported if no run reached them. Required are those of them that a long campaign must reach.
	Reachable []history.MarkName `json:"reachable"`
	Required  []history.MarkName `json:"required"`
}

// PathsOf returns the rare paths of a layer. own says that the user's program runs, which cannot be required to run
// out of fuel, or to have queries.
func PathsOf(layer string, own bool) Paths {
	all := check.Reachable(layer)
	return Paths{Reachable: all, Required: slices.DeleteFunc(slices.Clone(all), func(m history.MarkName) bool {
		return own && (m == history.MarkOutOfFuel || m == history.MarkStaleRead)
	})}
}

// Missed returns the required paths that b did not reach, or nil if it has too few runs to be held to them.
func (p Paths) Missed(b *check.Batch) []history.MarkName {
	if len(p.Required) == 0 || b.Runs.Total() < check.ManySeeds {
		return nil
	}
	return b.Missing(p.Required)
}

// Judge returns the judgement of a batch or a campaign. doubted says that something other than its runs' verdicts
// keeps it from passing.
func (p Paths) Judge(b *check.Batch, doubted bool) verdict.Verdict {
	// Conclude would require all paths of a layer. Without planned runs it requires none, and p.Required takes over.
	return b.Conclude("", 0, doubted || p.Missed(b) != nil)
}
