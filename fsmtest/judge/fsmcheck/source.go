package fsmcheck

import (
	"github.com/lockstep-raft/lockstep/fsmtest/internal/faultpool"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
)

// source supplies one sort of job. Package schedule decides whose turn it is. The search's lock guards a source's
// counters, and is held during isReady and next.
type source interface {
	// isReady reports whether next may have a job.
	isReady() bool
	// next returns a job, and the steps that it counts as.
	next() (j job, steps int, ok bool)
	// run does a job that next has returned.
	run(*judge, job) error
	// caveats says what the source has left out. All jobs have ended.
	caveats() []string
}

// sources has the sources of a search, by their types and by their names in the schedule.
type sources struct {
	given     *givenLogs
	mixes     *mixes
	generated *generatedLogs
	grown     *largeStates
	faults    *faults

	all map[schedule.Source]source
}

func newSources(s *search) sources {
	given := &givenLogs{search: s, awaitsRecording: s.options.Recording != nil}
	mixes := &mixes{search: s}
	generated := &generatedLogs{search: s}
	grown := &largeStates{search: s}
	faults := &faults{search: s, pool: faultpool.New(s.options.Seed),
		journals: map[string]bool{}, cutFiles: map[string]bool{}}

	return sources{given: given, mixes: mixes, generated: generated, grown: grown, faults: faults,
		all: map[schedule.Source]source{
			schedule.Given:     given,
			schedule.Mixed:     mixes,
			schedule.Generated: generated,
			schedule.Grown:     grown,
			schedule.Faults:    faults,
			schedule.Suspects:  suspectLogs{generated},
		}}
}

// caveatsOf returns the caveats of some sources.
func (s sources) caveatsOf(names ...schedule.Source) (caveats []string) {
	for _, name := range names {
		caveats = append(caveats, s.all[name].caveats()...)
	}
	return caveats
}
