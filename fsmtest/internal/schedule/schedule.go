package schedule

import (
	"cmp"
	"time"
)

// Source is a source of jobs.
type Source int

const (
	// Given logs are recorded or saved.
	Given Source = iota + 1
	// Mixed logs are pieces of given ones.
	Mixed
	// Generated logs come from walks.
	Generated
	// Grown is the one job of large states.
	Grown
	// Faults are kills and failing writes, on logs that have met the other checks.
	Faults
	// Suspects are generated logs that may show a defect, and are judged beyond the budget. Their jobs count as Generated.
	Suspects
)

// Limits describe a search.
type Limits struct {
	// Steps ends the search after so many judged entries, and Duration after that time. 0 means no limit.
	Steps    uint64
	Duration time.Duration
	// Jobs is the number of jobs that run at a time.
	Jobs int
	// IsReplay is set if only the given logs are judged.
	IsReplay bool
	// FinishRecorded lets given logs outlast Duration.
	FinishRecorded bool
	// AfterModule is set if the given logs come from a module's search.
	AfterModule bool
}

// Schedule has what each source has used of a search's budget.
type Schedule struct {
	Limits
	// Began is the time from which Duration counts.
	Began time.Time

	accounts [Faults + 1]account
	// recordingTime is how long after Began a recording has delivered its logs, or 0.
	recordingTime time.Duration
	// endedBeforeRecording counts the logs that had ended by then.
	endedBeforeRecording int
	// givenTime is how long after Began a given log last ran.
	givenTime time.Duration
}

// account is what one source has used.
type account struct {
	jobs  int
	steps uint64
	// running counts the source's current jobs. elapsed sums up the times of all its jobs until that count last changed.
	running int
	elapsed time.Duration
	changed time.Time
}

func (a *account) time(now time.Time) time.Duration {
	return a.elapsed + time.Duration(a.running)*now.Sub(a.changed)
}

func (a *account) addRunning(now time.Time, n int) {
	a.elapsed = a.time(now)
	a.changed = now
	a.running += n
}

// Begin enters the start of a job that counts as so many steps. End must follow.
func (s *Schedule) Begin(now time.Time, source Source, steps int) {
	s.accounts[source].jobs++
	s.accounts[source].addRunning(now, 1)
	s.AddSteps(source, steps)
}

// End enters the end of a job.
func (s *Schedule) End(now time.Time, source Source) { s.accounts[source].addRunning(now, -1) }

// AddSteps corrects the steps of a job that has begun. n may be negative.
func (s *Schedule) AddSteps(source Source, n int) { s.accounts[source].steps += uint64(n) }

// JobsBegun counts the jobs that some sources have begun.
func (s *Schedule) JobsBegun(sources ...Source) (n int) {
	for _, source := range sources {
		n += s.accounts[source].jobs
	}
	return n
}

// NoteRecording enters that a recording has delivered its logs, after so many others have ended.
func (s *Schedule) NoteRecording(now time.Time, ended int) {
	s.recordingTime = now.Sub(s.Began)
	s.endedBeforeRecording = ended
}

// NoteGiven enters that a given log is still being judged.
func (s *Schedule) NoteGiven(now time.Time) { s.givenTime = now.Sub(s.Began) }

// Spent returns the share of the search that is over, from 0 to 1. It is 0 for a search without a limit.
func (s *Schedule) Spent(now time.Time) (share float64) {
	if s.Steps > 0 {
		share = float64(s.spentSteps()) / float64(s.Steps)
	}
	if s.Duration > 0 {
		share = max(share, float64(now.Sub(s.Began))/float64(s.Duration))
	}
	return min(share, 1)
}

// spentSteps returns the steps that count against Limits.Steps. Large states and faults come on top.
func (s *Schedule) spentSteps() uint64 {
	return s.accounts[Given].steps + s.accounts[Mixed].steps + s.accounts[Generated].steps
}

// timeOf returns the time by which a source has advanced the search.
func (s *Schedule) timeOf(now time.Time, source Source) time.Duration {
	return s.perJob(s.accounts[source].time(now))
}

func (s *Schedule) perJob(d time.Duration) time.Duration { return d / time.Duration(max(1, s.Jobs)) }

// shareOf returns the part of the budget that a source has used. With Limits.Steps, it ignores the time. A search
// without any limit shares its time as one of a day would.
func (s *Schedule) shareOf(now time.Time, source Source) float64 {
	if s.Steps > 0 {
		return float64(s.accounts[source].steps) / float64(s.Steps)
	}
	return float64(s.timeOf(now, source)) / float64(cmp.Or(s.Duration, 24*time.Hour))
}
