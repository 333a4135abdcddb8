package schedule

import "time"

const (
	// overtime is how long Limits.FinishRecorded may extend a search.
	overtime = 10 * time.Minute
	// firstMixTime is how long the search after a module's waits for its first mix. One call may hang for as long.
	firstMixTime = 10 * time.Second
)

// Progress is what a search has achieved, as far as its deadlines depend on that.
type Progress struct {
	// Judged counts the logs that have met their checks, and Lost those that could not.
	Judged, Lost int
	// HasMixed is set once a log with new terms, gaps and changes of members has been judged.
	HasMixed bool
	// HasTooFewKinds is set while the search would be undecided for a lack of kinds of command.
	HasTooFewKinds bool
	// FieldDiffTime is the time that all jobs have taken to confirm and shrink the rows of the table of fields.
	FieldDiffTime time.Duration
}

// IsPastDeadline reports whether the time for the jobs of a source is over. Faults have HasTimeForFaults instead.
func (s *Schedule) IsPastDeadline(now time.Time, source Source, p Progress) bool {
	switch ended := p.Judged + p.Lost; {
	case s.Duration == 0, ended == 0, source == Faults:
		return false
	case source == Given && ended == s.endedBeforeRecording: // so far, only stale and generated logs have ended
		return false
	case source == Generated && float64(s.timeOf(now, Generated)) < minGeneratedShare*float64(s.Duration):
		return false
	}
	return now.Sub(s.Began) > s.deadline(now, source, p)+s.extension(now, source, p)
}

// deadline returns how long after Began a source may run, before its refund.
func (s *Schedule) deadline(now time.Time, source Source, p Progress) time.Duration {
	switch {
	case s.AfterModule && !p.HasMixed: // this search is short, and a busy host must not make it useless
		return s.Duration + firstMixTime
	case source == Given && s.FinishRecorded:
		return s.Duration + s.recordingTime + overtime
	case source == Given: // neither walks nor the wait for the recording take the time of given logs
		return s.Duration + s.recordingTime + min(s.timeOf(now, Generated), s.Duration)
	case source == Grown: // that job begins late, and has shown nothing until it ends
		return max(s.Duration, s.givenTime, s.recordingTime) + s.Duration/2
	case s.FinishRecorded, s.recordingTime > 0: // the others get a third even if given logs have used up the time
		return max(s.Duration, s.givenTime+s.Duration/3)
	}
	return s.Duration
}

// extension returns the time that other work has taken, and that a source gets back.
func (s *Schedule) extension(now time.Time, source Source, p Progress) time.Duration {
	// Once the table is pasted, the same search must not get much further than this one.
	refund := min(s.perJob(p.FieldDiffTime), s.Duration)

	// On a large machine, large states would take the whole second half.
	if source == Generated {
		refund += min(s.timeOf(now, Grown), s.Duration/2)
	}

	// Faults must not take the time that a search needs for a verdict.
	if source == Given || source == Grown || p.HasTooFewKinds {
		refund += s.timeOf(now, Faults)
	}
	return refund
}
