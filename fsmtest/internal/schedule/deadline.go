package schedule

import "time"

// Limits.Duration is not a hard end. Each source of jobs has a deadline of its own, which is later if the search would
// otherwise judge too little to give a verdict.

const (
	// overtime is how long Limits.FinishRecorded may extend a search, and how long the faults that it owes may.
	overtime = 10 * time.Minute
	// firstMixTime is how long a native run may outlast Duration to judge its first mix. A single call may hang for
	// that long.
	firstMixTime = 10 * time.Second
)

// Progress is what a search has achieved, as far as its deadlines depend on that.
type Progress struct {
	// Judged counts the logs whose checks have finished.
	Judged int
	// Lost counts the logs that could not be judged, as after a crash or a hang.
	Lost int
	// HasMixed is set once a log with new terms, gaps and changes of members has been judged.
	HasMixed bool
	// HasTooFewKinds is set while so few kinds of command have succeeded that the search would be undecided.
	HasTooFewKinds bool
	// FieldDiffTime is the time that all jobs together have spent on confirming and shrinking field differences, the
	// findings in the table of fields.
	FieldDiffTime time.Duration
}

// IsPastDeadline reports whether the time for the jobs of a source is over. It is always false for Faults, which have
// HasTimeForFaults instead.
func (s *Schedule) IsPastDeadline(now time.Time, source Source, p Progress) bool {
	switch ended := p.Judged + p.Lost; {
	case s.Duration == 0, ended == 0, source == Faults:
		return false
	case source == Given && ended == s.endedBeforeRecording: // no log has ended since the recording arrived
		return false
	case source == Generated && float64(s.timeOf(now, Generated)) < minGeneratedShare*float64(s.Duration):
		return false
	}
	return now.Sub(s.Began) > s.deadline(now, source, p)+s.extension(now, source, p)
}

// deadline returns how long after Began a source may run, without its extension.
func (s *Schedule) deadline(now time.Time, source Source, p Progress) time.Duration {
	switch {
	case s.AfterModule && !p.HasMixed: // a native run is short, and a busy host must not make it useless
		return s.Duration + firstMixTime
	case source == Given && s.FinishRecorded:
		return s.Duration + s.recordingTime + overtime
	case source == Given: // neither walks nor the wait for the recording take the time of given logs
		return s.Duration + s.recordingTime + min(s.timeOf(now, Generated), s.Duration)
	case source == Grown: // that job begins late, and has shown nothing until it ends
		return max(s.Duration, s.givenTime, s.recordingTime) + s.Duration/2
	// The other sources get a third of Duration even if the given logs have used up the time.
	case s.FinishRecorded, s.recordingTime > 0:
		return max(s.Duration, s.givenTime+s.Duration/3)
	}
	return s.Duration
}

// extension returns the time that other work has taken from a source, and by which the source's deadline moves.
func (s *Schedule) extension(now time.Time, source Source, p Progress) time.Duration {
	// Once the user has accepted the field differences, the same search spends no time on them. It must not get much
	// further than this search did, or it would fail with new fields.
	extra := min(s.perJob(p.FieldDiffTime), s.Duration)

	// On a large machine, large states would take the whole second half of the search.
	if source == Generated {
		extra += min(s.timeOf(now, Grown), s.Duration/2)
	}

	// Faults must not take the time that a search needs for a verdict.
	if source == Given || source == Grown || p.HasTooFewKinds {
		extra += s.timeOf(now, Faults)
	}
	return extra
}
