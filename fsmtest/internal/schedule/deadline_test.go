package schedule

import (
	"testing"
	"time"
)

var start = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

func at(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }

// Each search has 60 seconds. A source may run up to its last second, and is late one second after that.
func TestDeadlines(t *testing.T) {
	const never = 1 << 20
	for name, c := range map[string]struct {
		limits Limits
		source Source
		// used has the seconds that the jobs of each source have taken.
		used map[Source]int
		// recording is the second at which one has delivered, and lastGiven the last in which a given log ran.
		recording, lastGiven int
		progress             Progress
		hasNoEndedLog        bool
		want                 int
	}{
		"a mix":                    {source: Mixed, want: 60},
		"the first log":            {source: Mixed, hasNoEndedLog: true, want: never},
		"a fault":                  {source: Faults, want: never},
		"walks with half the time": {source: Generated, used: map[Source]int{Generated: 30}, want: 60},
		"walks with less":          {source: Generated, used: map[Source]int{Generated: 29}, want: never},
		"walks of two jobs": {limits: Limits{Jobs: 2}, source: Generated, used: map[Source]int{Generated: 58},
			want: never},
		"walks after large states": {source: Generated, used: map[Source]int{Generated: 30, Grown: 45}, want: 90},

		"a given log after walks":       {source: Given, used: map[Source]int{Generated: 20}, want: 80},
		"a given log after long walks":  {source: Given, used: map[Source]int{Generated: 200}, want: 120},
		"a given log after a recording": {source: Given, recording: 100, want: 160},
		"the first recorded log":        {source: Given, recording: 100, hasNoEndedLog: true, want: never},
		"a given log that must finish":  {limits: Limits{FinishRecorded: true}, source: Given, want: 660},
		"a mix after all given logs": {limits: Limits{FinishRecorded: true}, source: Mixed, lastGiven: 300,
			want: 320},
		"a mix after a recording": {source: Mixed, recording: 100, lastGiven: 110, want: 130},

		"large states":                  {source: Grown, want: 90},
		"large states after given logs": {source: Grown, lastGiven: 100, want: 130},

		"the first mix after a module": {limits: Limits{AfterModule: true}, source: Mixed, want: 70},
		"a later mix after a module": {limits: Limits{AfterModule: true}, source: Mixed,
			progress: Progress{HasMixed: true}, want: 60},

		"a mix after faults":       {source: Mixed, used: map[Source]int{Faults: 15}, want: 60},
		"a given log after faults": {source: Given, used: map[Source]int{Faults: 15}, want: 75},
		"a mix that a pass needs": {source: Mixed, used: map[Source]int{Faults: 15},
			progress: Progress{HasTooFewKinds: true}, want: 75},
		"a mix after a table":      {source: Mixed, progress: Progress{FieldDiffTime: 25 * time.Second}, want: 85},
		"a mix after a long table": {source: Mixed, progress: Progress{FieldDiffTime: time.Hour}, want: 120},
	} {
		t.Run(name, func(t *testing.T) {
			s := Schedule{Limits: c.limits, Began: start}
			s.Duration = time.Minute
			for source, seconds := range c.used {
				s.Begin(start, source, 1)
				s.End(at(seconds), source)
			}
			s.NoteGiven(at(c.lastGiven))

			// Three stale logs end during a recording.
			p := c.progress
			if c.recording > 0 {
				p.Judged = 3
				s.NoteRecording(at(c.recording), p.Judged)
			}
			if !c.hasNoEndedLog {
				p.Judged++
			}

			got := 0
			for got < never && !s.IsPastDeadline(at(got+1), c.source, p) {
				got++
			}
			if got != c.want {
				t.Errorf("the last second is %d, want %d", got, c.want)
			}
		})
	}
}

func TestARunningJobUsesTime(t *testing.T) {
	s := Schedule{Duration: time.Minute, Began: start}
	s.Begin(at(10), Faults, 1)
	if !s.HasTimeForFaults(at(24)) || s.HasTimeForFaults(at(25)) {
		t.Error("faults do not end after a quarter of the time")
	}
}
