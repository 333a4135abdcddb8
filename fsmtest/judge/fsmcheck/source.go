package fsmcheck

import (
	"github.com/lockstep-raft/lockstep/fsmtest/internal/faultpool"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
)

// source supplies the jobs of a search that are of one sort, such as judging the recorded logs or injecting faults.
// Package schedule decides which source is next. The search's lock guards a source's counters, and is held during
// isReady and next.
type source interface {
	// isReady reports whether next may have a job.
	isReady() bool
	// next returns a job, and its cost in steps of the search's budget. ok is false if there is none after all.
	next() (j job, steps int, ok bool)
	// run does a job that next has returned.
	run(*judge, job) error
	// caveats returns clauses for the verdict that say what the source has left out. All workers have ended.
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
