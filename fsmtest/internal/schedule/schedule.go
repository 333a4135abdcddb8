package schedule

import (
	"cmp"
	"time"
)

// Source is a source of jobs for the search of a raft.FSM. A job is usually one log with its checks.
type Source int

const (
	// Given logs were recorded from the user's tests, or saved by an earlier search.
	Given Source = iota + 1
	// Mixed logs, or mixes, combine pieces of given logs.
	Mixed
	// Generated logs come from walks, which apply generated entries in search of new code.
	Generated
	// Grown is the single job that grows large states, and judges them.
	Grown
	// Faults are kills and failing writes, injected into logs that have already been through the other checks.
	Faults
	// Suspects are generated logs that may show a defect, and are judged even after the budget is spent. Their jobs
	// count as Generated.
	Suspects
)

// Limits describe the budget of a search.
type Limits struct {
	// Steps ends the search after so many judged entries. 0 means no limit.
	Steps uint64
	// Duration ends the search after so much time. Without Steps, a search that has tried too few faults goes on.
	// 0 means no limit.
	Duration time.Duration
	// Jobs is the number of jobs that run at a time.
	Jobs int
	// IsReplay is set if only the given logs are judged.
	IsReplay bool
	// FinishRecorded lets given logs outlast Duration.
	FinishRecorded bool
	// AfterModule is set for a native run, whose given logs come from the search of the machine's module.
	AfterModule bool
}

// Schedule tracks how much of a search's budget each source has used, and decides which source runs next.
type Schedule struct {
	Limits
	// Began is the time from which Duration counts.
	Began time.Time

	accounts [Faults + 1]account
	// recordingTime is how long after Began the recording of the unit tests has delivered its logs, or 0.
	recordingTime time.Duration
	// endedBeforeRecording counts the logs that were judged or lost before the recording delivered its logs.
	endedBeforeRecording int
	// givenTime is how long after Began a given log last ran.
	givenTime time.Duration
	// triedFaults counts the calls of NoteFault.
	triedFaults int
	// owedFaultsBegan is when the other sources had ended with too few faults tried, or zero.
	owedFaultsBegan time.Time
}

// account is the part of the budget that one source has used.
type account struct {
	// jobs counts the jobs that have begun.
	jobs  int
	steps uint64
	// running counts the jobs that are running now.
	running int
	// elapsed is the sum of the running times of all jobs, up to the time changed.
	elapsed time.Duration
	// changed is the time at which running last changed.
	changed time.Time
}

// time returns the sum of the running times of the source's jobs, including the jobs that still run.
func (a *account) time(now time.Time) time.Duration {
	return a.elapsed + time.Duration(a.running)*now.Sub(a.changed)
}

func (a *account) addRunning(now time.Time, n int) {
	a.elapsed = a.time(now)
	a.changed = now
	a.running += n
}

// Begin records the start of a job that costs so many steps. End must follow.
func (s *Schedule) Begin(now time.Time, source Source, steps int) {
	s.accounts[source].jobs++
	s.accounts[source].addRunning(now, 1)
	s.AddSteps(source, steps)
}

// End records the end of a job.
func (s *Schedule) End(now time.Time, source Source) { s.accounts[source].addRunning(now, -1) }

// AddSteps corrects the steps of a job that has begun. n may be negative.
func (s *Schedule) AddSteps(source Source, n int) { s.accounts[source].steps += uint64(n) }

// JobsBegun returns the number of jobs that the sources have begun.
func (s *Schedule) JobsBegun(sources ...Source) (n int) {
	for _, source := range sources {
		n += s.accounts[source].jobs
	}
	return n
}

// NoteRecording records that the recording of the unit tests has delivered its logs. ended counts the logs that were
// judged or lost before.
func (s *Schedule) NoteRecording(now time.Time, ended int) {
	s.recordingTime = now.Sub(s.Began)
	s.endedBeforeRecording = ended
}

// NoteGiven records that a given log is still being judged.
func (s *Schedule) NoteGiven(now time.Time) { s.givenTime = now.Sub(s.Began) }

// NoteFault records that a fault was tried.
func (s *Schedule) NoteFault() { s.triedFaults++ }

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

// timeOf returns the wall time that a source has cost the search: the time of its jobs, divided by Limits.Jobs.
func (s *Schedule) timeOf(now time.Time, source Source) time.Duration {
	return s.perJob(s.accounts[source].time(now))
}

func (s *Schedule) perJob(d time.Duration) time.Duration { return d / time.Duration(max(1, s.Jobs)) }

// shareOf returns the fraction of the budget that a source has used. With Limits.Steps, it ignores the time. A search
// without any limit divides its time as if it lasted a day.
func (s *Schedule) shareOf(now time.Time, source Source) float64 {
	if s.Steps > 0 {
		return float64(s.accounts[source].steps) / float64(s.Steps)
	}
	return float64(s.timeOf(now, source)) / float64(cmp.Or(s.Duration, 24*time.Hour))
}
