package campaign

import (
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func TestUpdatesAreJudgedOverAllShards(t *testing.T) {
	merge := func(needsUpdates bool, succeeded ...[2]uint64) *Result {
		dir := t.TempDir()
		for i, counts := range succeeded {
			s := passed(uint64(i+1), Range{First: 1, Last: 6})
			s.NeedsUpdates = needsUpdates
			s.Updates = check.Successes{{Method: "app.hold", Name: "Hold", Calls: 3, Succeeded: counts[0]},
				{Method: "app.open", Name: "Open", Calls: 3, Succeeded: counts[1]}}
			s.Queries = check.Successes{{Method: "app.get", Name: "Get", Calls: 3}}
			store(t, filepath.Join(dir, s.Shard.String()), s)
		}
		return Merge([]string{dir})
	}

	expect(t, merge(true, [2]uint64{1, 0}, [2]uint64{0, 1}), verdict.Agreed, "AGREED")
	expect(t, merge(true, [2]uint64{0, 0}, [2]uint64{0, 1}), verdict.Undecided, "UNDECIDED: the update Hold never")
	expect(t, merge(false, [2]uint64{0, 0}, [2]uint64{0, 0}), verdict.Agreed, "never      succeeded: Hold, Open\n")
}

func TestNoUpdateIsAShortfall(t *testing.T) {
	if why := (Reach{Queries: check.Successes{{Method: "app.get", Calls: 1, Succeeded: 1}}}).Shortfall(); why == "" {
		t.Error("a run of queries passes --fail-on never-succeeded")
	}
}
