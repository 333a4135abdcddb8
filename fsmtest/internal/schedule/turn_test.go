package schedule

import (
	"maps"
	"strings"
	"testing"
	"time"
)

// fakeSearch runs jobs of one size on a fake clock.
type fakeSearch struct {
	limits Limits
	state  State
	// jobs has the number of jobs that each source can supply.
	jobs map[Source]int
	// jobTime is the time of each job, which counts as ten steps, or tries ten faults.
	jobTime   time.Duration
	losesLogs bool
}

const endless = 1 << 20

// turns returns a letter for the source of each job: given, mixed, walks, large states, faults, suspects.
func (f fakeSearch) turns() string {
	s := Schedule{Limits: f.limits, Began: start}
	now, st, left := start, f.state, maps.Clone(f.jobs)

	var turns strings.Builder
	for turns.Len() < 1000 {
		st.Ready = map[Source]bool{}
		for source, n := range left {
			st.Ready[source] = n > 0
		}
		source, ok := s.Next(now, st)
		if !ok {
			break
		}
		left[source]--
		turns.WriteByte(" gmwlfs"[source])

		if source == Suspects {
			source = Generated
		}
		s.Begin(now, source, 10)
		now = now.Add(f.jobTime)
		s.End(now, source)
		for i := 0; source == Faults && i < 10; i++ {
			s.NoteFault()
		}

		st.HasLikelyViolation = false
		if f.losesLogs {
			st.Lost++
		} else {
			st.Judged++
		}
	}
	return turns.String()
}

func TestTurns(t *testing.T) {
	for name, c := range map[string]struct {
		search fakeSearch
		want   string
	}{
		"a replay ends with faults": {want: "gggffffff", search: fakeSearch{limits: Limits{IsReplay: true},
			jobs: map[Source]int{Given: 3, Faults: endless}}},
		"mixes follow the given logs": {want: "ggmmm", search: fakeSearch{limits: Limits{Steps: 50},
			jobs: map[Source]int{Given: 2, Mixed: endless}}},
		"after a module, they alternate": {want: "gmgmm",
			search: fakeSearch{limits: Limits{Steps: 50, AfterModule: true},
				jobs: map[Source]int{Given: 2, Mixed: endless}}},
		"large states wait for half of the search": {want: "gmmlmmm", search: fakeSearch{limits: Limits{Steps: 60},
			jobs: map[Source]int{Given: 1, Mixed: endless, Grown: 1}}},
		"large states wait for the given logs": {want: "gggglmm", search: fakeSearch{limits: Limits{Steps: 60},
			jobs: map[Source]int{Given: 4, Mixed: endless, Grown: 1}}},
		"large states wait for a recording": {want: "mmm", search: fakeSearch{limits: Limits{Steps: 30},
			state: State{AwaitsRecording: true}, jobs: map[Source]int{Mixed: endless, Grown: 1}}},
		"so do owed faults": {want: "mf", search: fakeSearch{limits: Limits{Duration: time.Minute}, jobTime: time.Hour,
			state: State{AwaitsRecording: true}, jobs: map[Source]int{Mixed: endless, Faults: endless}}},
		"a likely violation comes first": {want: "wg", search: fakeSearch{limits: Limits{Steps: 20},
			state: State{HasLikelyViolation: true}, jobs: map[Source]int{Given: 1}}},
		"suspects come after the budget": {want: "mmss", search: fakeSearch{limits: Limits{Steps: 20},
			jobs: map[Source]int{Mixed: endless, Suspects: 2}}},
		"so do the kinds that a pass needs": {want: "wwww", search: fakeSearch{limits: Limits{Steps: 10},
			state: State{NeedsKinds: true}, jobs: map[Source]int{Generated: 4}}},
		"a hopeless search ends": {want: strings.Repeat("m", minLostToGiveUp), search: fakeSearch{losesLogs: true,
			jobs: map[Source]int{Mixed: endless, Suspects: 1}}},
		"but not before its given logs": {want: strings.Repeat("g", 20), search: fakeSearch{losesLogs: true,
			jobs: map[Source]int{Given: 20, Mixed: endless}}},
	} {
		if got := c.search.turns(); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// The budget of each search suffices for 100 jobs.
func TestShares(t *testing.T) {
	type between struct{ least, most int }
	for name, c := range map[string]struct {
		jobs map[Source]int
		want map[string]between
	}{
		"walks come on top of many given logs": {jobs: map[Source]int{Given: endless, Mixed: endless, Generated: endless},
			want: map[string]between{"g": {100, 101}, "w": {50, 51}, "m": {0, 0}}},
		"walks get most of the rest": {jobs: map[Source]int{Given: 5, Mixed: endless, Generated: endless},
			want: map[string]between{"g": {5, 5}, "w": {70, 86}, "m": {10, 24}}},
	} {
		for _, limits := range []Limits{{Steps: 1000}, {Duration: 100 * time.Second}} {
			turns := fakeSearch{limits: limits, jobs: c.jobs, jobTime: time.Second}.turns()
			for letter, want := range c.want {
				if n := strings.Count(turns, letter); n < want.least || n > want.most {
					t.Errorf("%s, with %+v: got %d of %s, want %v: %s", name, limits, n, letter, want, turns)
				}
			}
		}
	}
}

func TestFaultsGetAQuarterOfTheTime(t *testing.T) {
	turns := fakeSearch{limits: Limits{Duration: 100 * time.Second}, jobTime: time.Second,
		jobs: map[Source]int{Mixed: endless, Faults: endless}}.turns()
	if strings.Count(turns, "f") != 25 || strings.Contains(turns, "ff") {
		t.Errorf("got %s, want 25 faults between the mixes", turns)
	}
}

func TestASlowHostStillTriesItsFaults(t *testing.T) {
	const halfMinute = 30 * time.Second
	for name, c := range map[string]struct {
		limits  Limits
		jobTime time.Duration
		want    string
	}{
		"a quick host owes none":     {Limits{Duration: halfMinute}, time.Second, "mfmmmfmmmfmmmfmmmfmmmfmmmfmmmfm"},
		"they follow the mixes":      {Limits{Duration: halfMinute}, 10 * time.Second, "mfmmfffff"},
		"a short search owes few":    {Limits{Duration: 10 * time.Second}, 10 * time.Second, "mff"},
		"a limit of steps owes none": {Limits{Duration: halfMinute, Steps: 20}, 10 * time.Second, "fmm"},
		"overtime has an end":        {Limits{Duration: halfMinute, Jobs: 8}, 6 * time.Minute, "mfff"},
	} {
		f := fakeSearch{limits: c.limits, jobTime: c.jobTime, jobs: map[Source]int{Mixed: endless, Faults: endless}}
		if got := f.turns(); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAJobOfOwedFaultsIsNotCutShort(t *testing.T) {
	s := Schedule{Duration: time.Second, Began: start}
	s.Begin(at(0), Faults, 1)
	s.End(at(5), Faults)
	s.Next(at(5), State{Ready: map[Source]bool{Faults: true}})

	tried := 0
	for ; s.HasTimeForFaults(at(6)) && tried < 10; tried++ {
		s.NoteFault()
	}
	if tried != 2 {
		t.Errorf("a search of a second has tried %d faults, want 2", tried)
	}
}

func TestALimitOfStepsIgnoresTheClock(t *testing.T) {
	f := fakeSearch{limits: Limits{Steps: 1000},
		jobs: map[Source]int{Given: 9, Mixed: endless, Generated: endless, Grown: 1, Faults: endless}}
	quick := f.turns()
	f.jobTime = time.Hour
	if slow := f.turns(); slow != quick {
		t.Errorf("a slow host changes the turns:\n%s\n%s", quick, slow)
	}
}
