package chaoscmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// tally counts the runs of a batch that failed one check or showed one raft defect, and records the first such seed.
type tally struct {
	Runs  int    `json:"runs"`
	First uint64 `json:"first"`
}

// chaosFound counts the violations of a batch in two ways: by the check that first detected each, and by the known raft
// defect that caused it.
type chaosFound struct {
	checks, causes map[string]*tally
	// twice counts the runs that were repeated, and differ those whose repetition differed.
	twice, differ int
	// again is the command that repeats the lowest failing seed.
	again string
	seed  uint64
}

// unattributed is the cause shown for a violation under --plant bare-raft that no known raft defect explains.
const unattributed = "not attributed"

func (f *chaosFound) add(seed uint64, r *chaosRun, bare bool) {
	if r.Twice {
		f.twice++
	}
	if r.Differs != "" {
		f.differ++
	}
	if r.Verdict.Judgement != verdict.Violation {
		return
	}
	if f.again == "" || seed < f.seed {
		f.again, f.seed = r.Rerun, seed
	}
	if f.checks == nil {
		f.checks, f.causes = map[string]*tally{}, map[string]*tally{}
	}
	count(f.checks, r.Verdict.Leading, seed)
	for _, d := range r.Causes {
		count(f.causes, string(d), seed)
	}
	if len(r.Causes) == 0 && bare {
		count(f.causes, unattributed, seed)
	}
}

func count(in map[string]*tally, what string, seed uint64) {
	t := in[what]
	if t == nil {
		t = &tally{First: seed}
		in[what] = t
	}
	t.Runs, t.First = t.Runs+1, min(t.First, seed)
}

// print lists the checks and causes, the most frequent first.
func (f *chaosFound) print(w io.Writer) {
	if f.twice > 0 {
		fmt.Fprintf(w, "seeds that ran twice: %d, with a difference: %d\n", f.twice, f.differ)
	}
	nameWidth := 60
	if cli.NewScreen(w).Terminal {
		nameWidth = 30
	}
	for _, part := range []struct {
		title string
		of    map[string]*tally
	}{{"found by", f.checks}, {"because of", f.causes}} {
		names := slices.SortedFunc(maps.Keys(part.of), func(a, b string) int {
			return cmp.Or(-cmp.Compare(part.of[a].Runs, part.of[b].Runs), cmp.Compare(a, b))
		})
		for _, name := range names {
			fmt.Fprintf(w, "%-11s %-*s %4d of the runs, seed %d first\n", part.title, nameWidth, name,
				part.of[name].Runs, part.of[name].First)
		}
	}
	if f.again != "" {
		fmt.Fprintf(w, "again    %s\n", f.again)
	}
}
