package campaign

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Result is a merged campaign.
type Result struct {
	Judgement verdict.Verdict `json:"judgement"`
	Sentence  string          `json:"sentence"`
	// Doubts are the reasons why the campaign cannot pass, whatever its runs found.
	Doubts []string `json:"doubts"`
	// Identity is that of the first shard that has read its program.
	Identity
	Tally
	// Missing are the rare paths that no run reached, and Idle the faults that never had an effect.
	Missing []history.MarkName `json:"missing"`
	Idle    []string           `json:"idle"`
	// Statements and Unreached are the joint coverage of native searches. NotGenerated is set if all shards have it.
	Statements   *runner.StatementCoverage `json:"statements,omitempty"`
	Unreached    []runner.Place            `json:"unreached,omitempty"`
	NotGenerated string                    `json:"not_generated,omitempty"`
	// Next is the value of --seeds with which all shards go on without skipping a seed, or "".
	Next string `json:"next,omitempty"`
	// Report is the path of the page, after WritePage.
	Report string `json:"report,omitempty"`

	// folders are in the order of their shards. The Identity is that of first, which is nil if there are none.
	folders []Folder
	first   *Folder
	// absent are the indexes of the missing shards.
	absent []uint64
}

// maxListed bounds the doubts of a Result, and each list within one.
const maxListed = 20

// Merge judges the shards whose folders are in or below paths. What cannot be read becomes a doubt.
func Merge(paths []string) *Result {
	f := finder{seen: map[string]int{}, doubts: []string{}}
	for _, path := range paths {
		f.searchArgument(path)
	}
	return f.merge()
}

// MergeOne is like Merge for a campaign of one shard, whose reports are in dir. It changes the paths in s.
func MergeOne(dir string, s *Summary) *Result {
	f := finder{doubts: []string{}}
	f.add(dir, s)
	return f.merge()
}

func (f *finder) merge() *Result {
	slices.SortStableFunc(f.folders, func(a, b Folder) int { return cmp.Compare(a.Shard.Index, b.Shard.Index) })
	r := &Result{Doubts: f.doubts, folders: f.folders, Missing: []history.MarkName{}, Idle: []string{},
		Marks: map[history.MarkName]uint64{}, Struck: map[string]uint64{}, Causes: []*Cause{}}
	if len(r.folders) == 0 {
		r.doubt("no %s was found: give each shard --shard I/N and a folder of its own with --out", summaryFile)
		r.Judgement, r.Sentence = verdict.Undecided, "Nothing is known about the campaign."
		return r
	}
	r.first = &r.folders[max(0, slices.IndexFunc(r.folders, func(f Folder) bool { return f.Program != "" }))]
	r.Identity = r.first.Identity
	same := r.compare()
	r.count()
	for i := range r.folders {
		r.add(&r.folders[i].Tally)
		if why := r.folders[i].unfinished(); why != "" {
			r.doubt("shard %s %s", r.folders[i].Shard, why)
		}
	}
	if same {
		r.Next = r.next()
		r.joinCoverage()
	}
	r.conclude()
	return r
}

// joinCoverage counts a block as reached if any shard has reached it. The shards must have the same program.
func (r *Result) joinCoverage() {
	if !slices.ContainsFunc(r.folders, func(f Folder) bool { return f.NotGenerated == "" }) {
		r.NotGenerated = r.first.NotGenerated
	}

	var joined []runner.Block
	for _, f := range r.folders {
		if len(joined) == 0 {
			joined = slices.Clone(f.Blocks)
		}
		if slices.EqualFunc(joined, f.Blocks, func(a, b runner.Block) bool { return a.Place == b.Place }) {
			for i, b := range f.Blocks {
				joined[i].Reached = joined[i].Reached || b.Reached
			}
		}
	}
	r.Statements, r.Unreached = runner.SumBlocks(joined)
}

func (r *Result) doubt(format string, args ...any) {
	r.Doubts = append(r.Doubts, fmt.Sprintf(format, args...))
}

// compare adds a doubt for each way in which the shards differ, and reports whether there is none.
func (r *Result) compare() (same bool) {
	before := len(r.Doubts)
	for _, part := range []struct {
		name string
		of   func(*Folder) string
	}{
		{"builds", func(f *Folder) string { return f.Build }},
		{"programs or input files", func(f *Folder) string { return cmp.Or(f.Program, r.Program) }},
		{"flags", func(f *Folder) string { return f.Command }},
		{"seeds", func(f *Folder) string { return f.seedsText() }},
		{"numbers of shards", func(f *Folder) string { return strconv.FormatUint(f.Shard.Count, 10) }},
	} {
		want := part.of(r.first)
		if i := slices.IndexFunc(r.folders, func(f Folder) bool { return part.of(&f) != want }); i >= 0 {
			r.doubt("the shards have different %s: %s in %s, but %s in %s", part.name, want, cli.QuoteArg(r.first.Dir),
				part.of(&r.folders[i]), cli.QuoteArg(r.folders[i].Dir))
		}
	}
	return len(r.Doubts) == before
}

func (id *Identity) seedsText() string {
	if id.Seeds == nil {
		return "none"
	}
	return id.Seeds.String()
}

// count adds doubts for shards that are missing, or there more than once.
func (r *Result) count() {
	dirs := map[Shard][]string{}
	for _, f := range r.folders {
		dirs[f.Shard] = append(dirs[f.Shard], cli.QuoteArg(f.Dir))
	}
	var names []string
	for s := (Shard{Index: 1, Count: r.first.Shard.Count}); s.Index <= s.Count; s.Index++ {
		if n := len(dirs[s]); n == 0 {
			r.absent, names = append(r.absent, s.Index), append(names, s.String())
		} else if n > 1 {
			r.doubt("shard %s is there %d times: %s", s, n, list(dirs[s]))
		}
	}
	if len(names) == 1 {
		r.doubt("shard %s is missing", names[0])
	} else if len(names) > 1 {
		r.doubt("shards %s are missing", list(names))
	}
}

// list joins the first names, and counts the others.
func list[T ~string](names []T) string {
	if len(names) > maxListed {
		return fmt.Sprintf("%s and %d more", join(names[:maxListed]), len(names)-maxListed)
	}
	return join(names)
}

func join[T ~string](names []T) string {
	var words []string
	for _, name := range names {
		words = append(words, string(name))
	}
	return strings.Join(words, ", ")
}

// unfinished says how the shard fell short of its work, or returns "" if it did not.
func (s *Summary) unfinished() string {
	planned := uint64(1)
	if s.Seeds != nil {
		planned = s.Shard.Len(*s.Seeds)
	}
	switch {
	case s.State == Running:
		return "did not finish: it was killed, or is still running"
	case s.State == Interrupted:
		return "was interrupted"
	case s.State == Failed:
		return "failed: " + s.Error
	case s.State == OutOfTime && s.Seeds != nil && s.Seeds.Open && s.Runs.Total() > 0:
	case s.State == OutOfTime:
		return fmt.Sprintf("used up its budget after %d of %d seeds", s.Runs.Total(), planned)
	case s.Runs.Total() == planned+1 && s.Runs.Of(verdict.Violation) > 0 &&
		s.Seeds != nil: // the search after the seeds failed
	case s.endedBeforeSeeds():
	case s.Runs.Total() != planned:
		return fmt.Sprintf("has %d runs, and should have %d", s.Runs.Total(), planned)
	}
	return ""
}

// next returns the rest of the range from the lowest seed that has not run, or "" if all have.
func (r *Result) next() string {
	if r.Seeds == nil {
		return ""
	}
	var seeds []uint64
	for _, index := range r.absent {
		seeds = append(seeds, Shard{Index: index, Count: r.first.Shard.Count}.First(*r.Seeds))
	}
	for _, f := range r.folders {
		if seeds = append(seeds, f.Next); f.Runs.Total() == 0 {
			seeds = append(seeds, f.Shard.First(*r.Seeds))
		}
	}
	if seeds = slices.DeleteFunc(seeds, func(seed uint64) bool { return seed == 0 }); len(seeds) == 0 {
		return ""
	}
	return r.Seeds.From(slices.Min(seeds)).String()
}

// Unrepeatable is the Cause of runs that agreed, but differed when they ran again.
const Unrepeatable = "two runs differ"

// conclude sets the verdict.
func (r *Result) conclude() {
	b, paths := r.batch(), r.first.Paths
	r.Idle = append(r.Idle, b.Idle()...)
	if len(paths.Reachable) > 0 {
		r.Missing = append(r.Missing, b.Missing(paths.Reachable)...)
	}
	if missed := paths.Missed(b); missed != nil {
		r.doubt("%d or more runs must reach every rare path, and none reached %s", check.ManySeeds, list(missed))
	}
	if slices.ContainsFunc(r.Causes, func(c *Cause) bool { return c.Name == Unrepeatable }) {
		r.doubt("a seed that ran twice did not repeat exactly")
	}
	if r.Runs.Of(verdict.Agreed) == 0 && r.Runs.Total() == r.Untested && r.Untested > 0 {
		r.doubt("every run tested too little")
	}
	if why := r.Shortfall(); why != "" && r.first.NeedsUpdates && r.Runs.Of(verdict.Violation) == 0 {
		r.doubt("%s", why)
	}
	if r.Judgement = paths.Judge(b, len(r.Doubts) > 0); len(r.Doubts) > maxListed {
		r.Doubts = append(r.Doubts[:maxListed], fmt.Sprintf("and %d more", len(r.Doubts)-maxListed))
	}
	slices.SortFunc(r.Causes, func(a, b *Cause) int {
		return cmp.Or(cmp.Compare(b.Judgement.Severity(), a.Judgement.Severity()),
			cmp.Compare(b.Runs, a.Runs), cmp.Compare(a.Name, b.Name))
	})
	count := r.first.Shard.Count
	r.Sentence = fmt.Sprintf("%d of %s, ", count-uint64(len(r.absent)), display.Count(count, "shard"))
	switch {
	case r.noSeedRan():
		r.Sentence += "with a violation."
	case r.Seeds != nil:
		r.Sentence += b.Sentence([]history.MarkName{})
	default:
		r.Sentence += fmt.Sprintf("%s. Searches: %d held, %d with a violation, %d undecided.",
			display.Count(r.Steps, "step"), r.Runs.Of(verdict.Agreed), r.Runs.Of(verdict.Violation),
			r.Runs.Of(verdict.Undecided))
	}
	r.Sentence = strings.TrimSpace(r.Sentence + " " + r.notices())
}

// noSeedRan reports whether the first search of each shard has found a violation.
func (r *Result) noSeedRan() bool {
	return !slices.ContainsFunc(r.folders, func(f Folder) bool { return !f.endedBeforeSeeds() })
}

// notices joins the notices of the shards. Those that differ only in the name of their shard appear once.
func (r *Result) notices() string {
	const anyShard = "In shard I/N,"
	var texts []string
	shards := map[string][]string{}
	someSeedRan := !r.noSeedRan()
	for _, f := range r.folders {
		text := strings.ReplaceAll(f.Notice, "In shard "+f.Shard.String()+",", anyShard)
		if f.endedBeforeSeeds() && someSeedRan {
			text = anyShard + " the search found a violation before any seed ran."
		}
		if text != "" && shards[text] == nil {
			texts = append(texts, text)
		}
		shards[text] = append(shards[text], f.Shard.String())
	}

	for i, text := range texts {
		where := "In shard "
		if len(shards[text]) > 1 {
			where = "In shards "
		}
		texts[i] = strings.ReplaceAll(text, anyShard, where+list(shards[text])+",")
	}
	if more := len(texts) - maxListed; more > 0 {
		texts = append(texts[:maxListed], fmt.Sprintf("The shards' own output has %d more such notices.", more))
	}
	return strings.Join(texts, " ")
}
